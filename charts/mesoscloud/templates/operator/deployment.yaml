{{- include "mesoscloud.checks" . -}}
{{- $affinity := .Values.affinity | default dict -}}
{{- $labels := merge (dict) (.Values.podLabels | default dict) (.Values.labels | default dict) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mesoscloud-operator
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: mesoscloud-operator
    {{- if not (hasKey (.Values.labels | default dict) "app.kubernetes.io/version") }}
    app.kubernetes.io/version: {{ .Chart.AppVersion }}
    {{- end }}
    {{- include "mesoscloud.labels" . | nindent 4 }}
spec:
  # One works, the others stand by: see the Lease of this name.
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: &selector
      app.kubernetes.io/name: mesoscloud-operator
  template:
    metadata:
      {{- if $labels }}
      labels:
        app.kubernetes.io/name: mesoscloud-operator
        {{- toYaml $labels | nindent 8 }}
      {{- else }}
      labels: *selector
      {{- end }}
    spec:
      serviceAccountName: mesoscloud-operator
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ if kindIs "string" . }}{{ quote . }}{{ else }}{{ quote .name }}{{ end }}
        {{- end }}
      {{- end }}
      nodeSelector:
        {{- merge (dict) .Values.nodeSelector (dict "kubernetes.io/os" "linux") | toYaml | nindent 8 }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      affinity:
        {{- with $affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey $affinity "nodeAffinity") }}
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              # Those that the operator's image is built for.
              - matchExpressions: [{key: kubernetes.io/arch, operator: In, values: [amd64, arm64]}]
        {{- end }}
        {{- if not (hasKey $affinity "podAntiAffinity") }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *selector
        {{- end }}
      securityContext:
        # As the image's own user, or as one that the cluster gives the namespace.
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        # It finds its own image by the name of this container.
        - name: operator
          image: {{ include "mesoscloud.image" . | quote }}
          args: [run, --log-format, json]
          env:
            # Its own pod says which image the sidecars should have; it also holds the Lease under this name.
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # Empty for all: an earlier installation may have had one.
            - name: MESOSCLOUD_WATCH_NAMESPACE
              value: {{ if .Values.watchNamespace }}{{ include "mesoscloud.watchNamespace" . }}{{ else }}""{{ end }}
            {{- with .Values.externalNetworks }}
            - name: MESOSCLOUD_EXTERNAL_NETWORKS
              value: {{ join "," . | quote }}
            {{- end }}
            {{- with .Values.clusterDomain }}
            - name: MESOSCLOUD_CLUSTER_DOMAIN
              value: {{ . | quote }}
            {{- end }}
            {{- with .Values.concurrentUpdates }}
            - name: MESOSCLOUD_CONCURRENT_UPDATES
              value: {{ . | quote }}
            {{- end }}
            {{- with .Values.logLevel }}
            - name: MESOSCLOUD_LOG
              value: {{ . | quote }}
            {{- end }}
          # Settings that outlive every installation, because none writes them. Variables above come first.
          envFrom:
            - configMapRef: {name: mesoscloud-operator, optional: true}
          ports:
            - name: http
              containerPort: 9100
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mesoscloud-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: mesoscloud-operator
