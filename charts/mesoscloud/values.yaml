# Address of the operator's image, such as registry.example/mesoscloud-operator:0.2.0. The pods of every cloud use it too.
image: ""
# Secrets with the registry's credentials, for the operator's own pods: [{name: registry}], or only their names. Clouds have
# `imagePullSecrets` in their spec.
imagePullSecrets: []

# Manages only the clouds in this namespace, which must exist, and has no permissions in others.
watchNamespace: ""

# Networks that external Mesos clusters may be in, such as 10.1.0.0/16. If the list is empty, no cloud can use an external cluster
# (`spec.external`).
externalNetworks: []

# DNS domain of the cluster. By default, the operator reads it from the settings of its pod's resolver.
clusterDomain: ""

# How many clouds with `spec.updates.policy: Automatic` a newer operator updates at the same time. By default one.
concurrentUpdates: null

# error, warn, info, debug or trace, or different levels for some modules, such as info,kube=debug.
logLevel: ""

# One replica is active, the others are on standby.
replicas: 2
resources:
  # With less CPU, the operator reacts slowly while its node is busy.
  requests: {cpu: 50m, memory: 32Mi}
  limits: {memory: 256Mi}

# Additional labels: `labels` for all objects, including the operator's pods, and `podLabels` only for these pods.
labels: {}
podLabels: {}

# Where the operator's pods run, in addition to `kubernetes.io/os: linux`.
nodeSelector: {}
tolerations: []
# By default, the pods run on nodes with amd64 or arm64, which the image is built for, and on different nodes if possible. `nodeAffinity`
# and `podAntiAffinity` replace these rules.
affinity: {}
priorityClassName: ""

# `podMonitor` and `alerts` need the Prometheus Operator. `dashboard` needs a Grafana that reads ConfigMaps labelled `grafana_dashboard`.
monitoring:
  podMonitor: false
  alerts: false
  dashboard: false
  # Additional labels of these objects. If Prometheus was installed with the chart kube-prometheus-stack, it needs `release: NAME`, with the
  # name of that release.
  labels: {}
