apiVersion: v1
kind: ServiceAccount
metadata:
  name: mesoscloud-operator
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
  namespace: {{ .Release.Namespace }}
---
# Permissions in the namespaces of clouds: the binding below gives them in all, or only in the watched one.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesoscloud-operator
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
rules:
  # What it turns into clouds.
  - apiGroups: [mesoscloud.io]
    resources: [mesosclouds]
    verbs: [get, list, watch]
  # What it gives to Marathon.
  - apiGroups: [mesoscloud.io]
    resources: [marathonapps]
    verbs: [list, watch]
  # What it reports. `update` of finalizers lets its objects name the MesosCloud as their blocking owner.
  - apiGroups: [mesoscloud.io]
    resources: [mesosclouds/status, marathonapps/status]
    verbs: [patch]
  - apiGroups: [mesoscloud.io]
    resources: [mesosclouds/finalizers]
    verbs: [update]
  # ZooKeeper, masters and Marathon; the proxies; the slaves.
  - apiGroups: [apps]
    resources: [statefulsets, deployments, daemonsets]
    verbs: [get, list, watch, create, patch, delete]
  # How many members may be absent while nodes are drained.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch, delete]
  # Who may connect to whom.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch, delete]
  # Addresses, configuration, and the accounts of the proxies' agents. Reading every ConfigMap is more than it
  # needs; Kubernetes cannot narrow a watch by label in a role.
  - apiGroups: [""]
    resources: [services, configmaps, serviceaccounts]
    verbs: [get, list, watch, create, patch, delete]
  # Each agent may read its own ConfigMap. An account can only grant what it has: hence `configmaps` above.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [get, list, watch, create, patch, delete]
  # The state of members, and their replacement: by eviction if they serve, which disruption budgets can delay.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  # Disks are created by their StatefulSet. The operator enlarges them, marks them, sets their cloud as owner, and deletes
  # those of removed members: an old disk must not vote.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, watch, patch, delete]
  # Removes what the slaves of a deleted cloud have left on the nodes, and runs the steps of a takeover.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list, watch, create, patch, delete]
  # The backups of `spec.backup`.
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [get, list, watch, create, patch, delete]
  # Reports to people; and the reason why Kubernetes creates no pods for a workload.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch, list]
---
# Cluster-wide objects. It only reads them, except one policy.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesoscloud-operator-cluster
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
rules:
  # The nodes' addresses identify slaves on their node's network.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  # Whether a class can enlarge its volumes.
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get]
  # Whether a member whose node takes no pods could run on another: which nodes reach its disk.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  # Whether the address of a Service that somebody deleted is free again, so that the Service comes back there.
  - apiGroups: [networking.k8s.io]
    resources: [ipaddresses]
    verbs: [get, list, watch]
  # Which network the cluster's Services have: no external estate is there.
  - apiGroups: [networking.k8s.io]
    resources: [servicecidrs]
    verbs: [list]
  # It keeps the definitions of MesosCloud and MarathonApp from being deleted, and every cloud with them. `mesoscloud-definition` is what
  # earlier manifests had for that.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    resourceNames: [mesoscloud-keep-clouds, mesoscloud-definition]
    verbs: [create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mesoscloud-operator-cluster
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mesoscloud-operator-cluster
subjects:
  - kind: ServiceAccount
    name: mesoscloud-operator
    namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
{{- if .Values.watchNamespace }}
kind: RoleBinding
metadata:
  name: mesoscloud-operator
  namespace: {{ include "mesoscloud.watchNamespace" . }}
{{- else }}
kind: ClusterRoleBinding
metadata:
  name: mesoscloud-operator
{{- end }}
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mesoscloud-operator
subjects:
  - kind: ServiceAccount
    name: mesoscloud-operator
    namespace: {{ .Release.Namespace }}
---
# Permissions in the operator's own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mesoscloud-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
rules:
  # Its own pod says which image the sidecars should have.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  # The Lease ensures that only one operator works at a time.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [mesoscloud-operator]
    verbs: [get, list, watch, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mesoscloud-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mesoscloud-operator
subjects:
  - kind: ServiceAccount
    name: mesoscloud-operator
    namespace: {{ .Release.Namespace }}
