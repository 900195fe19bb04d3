{{/* The address of the image, which has no default that exists nowhere. */}}
{{- define "mesoscloud.image" -}}
{{- required "set the operator's image, for example --set image=registry.example/mesoscloud-operator:0.2.0" .Values.image }}
{{- end }}

{{/* Fails if the watched namespace is missing. Without a cluster, as in `helm template`, nothing is found at all. */}}
{{- define "mesoscloud.watchNamespace" -}}
{{- $name := .Values.watchNamespace }}
{{- if and (lookup "v1" "Namespace" "" "kube-system") (not (lookup "v1" "Namespace" "" $name)) }}
{{- fail (printf "namespace %s does not exist: create it before the operator manages its clouds" $name) }}
{{- end }}
{{- if eq $name .Release.Namespace }}
{{- fail (printf "the operator cannot manage clouds in its own namespace %s: users there could use its permissions" $name) }}
{{- end }}
{{- $name | quote }}
{{- end }}

{{/* Answers bad values with sentences; the schema only knows types. */}}
{{- define "mesoscloud.checks" }}
{{- range .Values.externalNetworks }}
{{- if not (regexMatch "^([0-9]{1,3}[.]){3}[0-9]{1,3}/([12]?[0-9]|3[0-2])$" .) }}
{{- fail (printf "externalNetworks has %q, which is not an IPv4 network such as 10.1.0.0/16" .) }}
{{- end }}
{{- end }}
{{- $level := "(off|error|warn|info|debug|trace)" }}
{{- if not (regexMatch (printf "(?i)^(%s(,[a-z0-9_:]+=%s)*)?$" $level $level) (.Values.logLevel | default "")) }}
{{- fail (printf "logLevel is %q: set it to error, warn, info, debug or trace, or to different levels such as info,kube=debug" .Values.logLevel) }}
{{- end }}
{{- if not (regexMatch "^([a-z0-9]([a-z0-9.-]*[a-z0-9])?)?$" (.Values.clusterDomain | default "")) }}
{{- fail (printf "clusterDomain is %q, which is not a DNS domain such as cluster.local" .Values.clusterDomain) }}
{{- end }}
{{- range $name, $labels := dict "labels" .Values.labels "podLabels" .Values.podLabels }}
{{- range $label, $_ := $labels }}
{{- if regexMatch "^(app[.]kubernetes[.]io/(name|part-of)$|rbac[.]authorization[.]k8s[.]io/)" $label }}
{{- fail (printf "%s cannot contain %s: the chart itself sets such labels" $name $label) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
