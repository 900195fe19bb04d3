# Rendered from charts/mesoscloud by charts/render.
apiVersion: v1
kind: Namespace
metadata:
  name: mesoscloud-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# Nothing else connects to the operator. It connects to the API server and to the pods of every cloud, whose addresses no policy can list.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mesoscloud-operator
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: mesoscloud-operator
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mesoscloud-operator
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
  namespace: mesoscloud-system
---
# Permissions in the namespaces of clouds: the binding below gives them in all, or only in the watched one.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesoscloud-operator
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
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
    app.kubernetes.io/part-of: mesoscloud-operator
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
# Who may do what with MesosClouds and MarathonApps: docs/security.md. Kubernetes' own roles view, edit and admin include these.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesoscloud-view
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [mesoscloud.io]
    resources: [mesosclouds, marathonapps]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesoscloud-edit
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [mesoscloud.io]
    resources: [mesosclouds, marathonapps]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
  - apiGroups: [mesoscloud.io]
    resources: [marathonapps/scale]
    verbs: [get, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mesoscloud-operator-cluster
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mesoscloud-operator-cluster
subjects:
  - kind: ServiceAccount
    name: mesoscloud-operator
    namespace: mesoscloud-system
---
# Permissions in the operator's own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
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
  namespace: "mesoscloud"
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mesoscloud-operator
subjects:
  - kind: ServiceAccount
    name: mesoscloud-operator
    namespace: mesoscloud-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mesoscloud-operator
subjects:
  - kind: ServiceAccount
    name: mesoscloud-operator
    namespace: mesoscloud-system
---
# For Prometheus: the operator's metrics at /metrics.
apiVersion: v1
kind: Service
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
  labels:
    app.kubernetes.io/name: mesoscloud-operator
    app.kubernetes.io/part-of: mesoscloud-operator
spec:
  selector:
    app.kubernetes.io/name: mesoscloud-operator
  ports:
    - name: http
      port: 9100
      targetPort: http
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
  labels:
    app.kubernetes.io/name: mesoscloud-operator
    app.kubernetes.io/version: 0.2.0
    app.kubernetes.io/part-of: mesoscloud-operator
spec:
  # One works, the others stand by: see the Lease of this name.
  replicas: 2
  selector:
    matchLabels: &selector
      app.kubernetes.io/name: mesoscloud-operator
  template:
    metadata:
      labels: *selector
    spec:
      serviceAccountName: mesoscloud-operator
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              # Those that the operator's image is built for.
              - matchExpressions: [{key: kubernetes.io/arch, operator: In, values: [amd64, arm64]}]
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *selector
      securityContext:
        # As the image's own user, or as one that the cluster gives the namespace.
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        # It finds its own image by the name of this container.
        - name: operator
          image: "mesoscloud-operator"
          args: [run, --log-format, json]
          env:
            # Its own pod says which image the sidecars should have; it also holds the Lease under this name.
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # Empty for all: an earlier installation may have had one.
            - name: MESOSCLOUD_WATCH_NAMESPACE
              value: "mesoscloud"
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
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
# A MesosCloud can create any kind of pod, and an app can run as root on the slaves' nodes. So the role above is not enough: users also need
# permission to do the same without the operator.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mesoscloud-users
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: [mesoscloud.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [mesosclouds, marathonapps]
  matchConditions:
    # Kubernetes' garbage collector changes the metadata of a cloud that is being deleted.
    - name: other-pods
      expression: "oldObject == null || object.spec != oldObject.spec"
  variables:
    - name: env
      expression: "has(object.spec.app) && has(object.spec.app.env) && object.spec.app.env != null ? object.spec.app.env : {}"
    # Longer lists could exceed CEL's cost limit, and are left to Marathon.
    - name: invalidVariables
      expression: >-
        size(variables.env) > 2000 ? [] : variables.env.filter(name, [variables.env[name]].all(value, type(value) != string &&
        !(type(value) == map && size(value) == 1 && has(value.secret) && type(value.secret) == string)))
  validations:
    - expression: >-
        ['pods', 'services'].all(resource,
        authorizer.group('').resource(resource).namespace(request.namespace).check('create').allowed())
      message: >-
        only users who may create pods and services in this namespace themselves may create or change MesosClouds and MarathonApps
    # The CRD cannot check a value that has one of two types.
    - expression: size(variables.invalidVariables) == 0
      messageExpression: >-
        'spec.app.env.' + string(variables.invalidVariables[0]) + ' must be a string or {secret: NAME}: put numbers and booleans in quotes'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mesoscloud-users
  labels:
    app.kubernetes.io/part-of: mesoscloud-operator
spec:
  policyName: mesoscloud-users
  validationActions: [Deny]
