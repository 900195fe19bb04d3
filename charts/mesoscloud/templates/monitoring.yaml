{{- $labels := merge (dict) (.Values.monitoring.labels | default dict) (.Values.labels | default dict) }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: mesoscloud-operator
  namespace: {{ .Release.Namespace }}
  {{- with $labels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: mesoscloud-operator
  podMetricsEndpoints:
    # `namespace` and `name` of its metrics are those of a cloud.
    - port: http
      honorLabels: true
---
# Proxies, guards and Marathons. A cloud's NetworkPolicies admit Prometheus only if it runs in the cloud's namespace: docs/monitoring.md.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: mesoscloud-clouds
  namespace: {{ .Release.Namespace }}
  {{- with $labels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  namespaceSelector:
    {{- if .Values.watchNamespace }}
    matchNames: [{{ .Values.watchNamespace | quote }}]
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/managed-by: mesoscloud-operator
  podTargetLabels: [app.kubernetes.io/instance, app.kubernetes.io/component]
  podMetricsEndpoints:
    - port: agent
    - port: metrics
    - port: guard
---
{{- end }}
{{- if .Values.monitoring.alerts }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: mesoscloud
  namespace: {{ .Release.Namespace }}
  {{- with $labels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- $alerts := .Files.Get "alerts.yaml" }}
  {{- with .Chart.Home }}
  {{- /* A release leads to its own documentation. */}}
  {{- $alerts = regexReplaceAll "runbook_url: .*/blob/HEAD/" $alerts (printf "runbook_url: %s/blob/v%s/" . $.Chart.Version) }}
  {{- end }}
  {{- $alerts | nindent 2 }}
---
{{- end }}
{{- if .Values.monitoring.dashboard }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: mesoscloud-dashboard
  namespace: {{ .Release.Namespace }}
  labels:
    {{- merge (dict) $labels (dict "grafana_dashboard" "1") | toYaml | nindent 4 }}
data:
  mesoscloud.json: |-
    {{- .Files.Get "dashboard.json" | nindent 4 }}
{{- end }}
