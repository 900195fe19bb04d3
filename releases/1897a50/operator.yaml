# `kubectl kustomize manifests/operator` of 1897a50, without the CustomResourceDefinitions.
apiVersion: v1
kind: Namespace
metadata:
  labels:
    pod-security.kubernetes.io/enforce: restricted
  name: mesoscloud-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
rules:
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - get
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - mesoscloud-operator
  resources:
  - leases
  verbs:
  - get
  - list
  - watch
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
  name: mesoscloud-edit
rules:
- apiGroups:
  - mesoscloud.io
  resources:
  - mesosclouds
  - marathonapps
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
  - deletecollection
- apiGroups:
  - mesoscloud.io
  resources:
  - marathonapps/scale
  verbs:
  - get
  - update
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesoscloud-operator
rules:
- apiGroups:
  - mesoscloud.io
  resources:
  - mesosclouds
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - mesoscloud.io
  resources:
  - marathonapps
  verbs:
  - list
  - watch
- apiGroups:
  - mesoscloud.io
  resources:
  - mesosclouds/status
  - marathonapps/status
  verbs:
  - patch
- apiGroups:
  - mesoscloud.io
  resources:
  - mesosclouds/finalizers
  verbs:
  - update
- apiGroups:
  - apps
  resources:
  - statefulsets
  - deployments
  - daemonsets
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - networking.k8s.io
  resources:
  - networkpolicies
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - services
  - configmaps
  - serviceaccounts
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - roles
  - rolebindings
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
  - delete
- apiGroups:
  - ""
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - list
  - watch
  - patch
  - delete
- apiGroups:
  - batch
  resources:
  - jobs
  verbs:
  - create
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesoscloud-operator-cluster
rules:
- apiGroups:
  - ""
  resources:
  - nodes
  verbs:
  - list
  - watch
- apiGroups:
  - storage.k8s.io
  resources:
  - storageclasses
  verbs:
  - get
- apiGroups:
  - networking.k8s.io
  resources:
  - ipaddresses
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: mesoscloud-view
rules:
- apiGroups:
  - mesoscloud.io
  resources:
  - mesosclouds
  - marathonapps
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mesoscloud-operator
  namespace: mesoscloud-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mesoscloud-operator
subjects:
- kind: ServiceAccount
  name: mesoscloud-operator
  namespace: mesoscloud-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mesoscloud-operator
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
kind: ClusterRoleBinding
metadata:
  name: mesoscloud-operator-cluster
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mesoscloud-operator-cluster
subjects:
- kind: ServiceAccount
  name: mesoscloud-operator
  namespace: mesoscloud-system
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: mesoscloud-operator
  name: mesoscloud-operator
  namespace: mesoscloud-system
spec:
  ports:
  - name: http
    port: 9100
    targetPort: http
  selector:
    app.kubernetes.io/name: mesoscloud-operator
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: mesoscloud-operator
  name: mesoscloud-operator
  namespace: mesoscloud-system
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: mesoscloud-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mesoscloud-operator
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: mesoscloud-operator
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
      - args:
        - run
        - --log-format
        - json
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        image: mesoscloud-operator:dev
        livenessProbe:
          httpGet:
            path: /livez
            port: http
          periodSeconds: 10
        name: operator
        ports:
        - containerPort: 9100
          name: http
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 2
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 50m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
      enableServiceLinks: false
      securityContext:
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: mesoscloud-operator
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mesoscloud-definition
spec:
  matchConstraints:
    resourceRules:
    - apiGroups:
      - apiextensions.k8s.io
      apiVersions:
      - '*'
      operations:
      - DELETE
      resourceNames:
      - mesosclouds.mesoscloud.io
      - marathonapps.mesoscloud.io
      resources:
      - customresourcedefinitions
  validations:
  - expression: "false"
    message: 'with its definition every MesosCloud would be deleted, and all that
      runs in it; so would every MarathonApp. It stays when the operator goes, and
      this rule goes with the operator: do not delete it again unless that is wanted.'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mesoscloud-users
spec:
  matchConditions:
  - expression: oldObject == null || object.spec != oldObject.spec
    name: other-pods
  matchConstraints:
    resourceRules:
    - apiGroups:
      - mesoscloud.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - mesosclouds
      - marathonapps
  validations:
  - expression: '[''pods'', ''services''].all(resource, authorizer.group('''').resource(resource).namespace(request.namespace).check(''create'').allowed())'
    message: a MesosCloud can become any pod and Service, and a MarathonApp runs beside
      them, so only those may create or change one who may create pods and services
      in this namespace themselves
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mesoscloud-definition
spec:
  policyName: mesoscloud-definition
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mesoscloud-users
spec:
  policyName: mesoscloud-users
  validationActions:
  - Deny
