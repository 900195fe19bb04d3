# Who may do what with MesosClouds and MarathonApps: docs/security.md. Kubernetes' own roles view, edit and admin include these.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesoscloud-view
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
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
    {{- include "mesoscloud.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [mesoscloud.io]
    resources: [mesosclouds, marathonapps]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
  - apiGroups: [mesoscloud.io]
    resources: [marathonapps/scale]
    verbs: [get, update, patch]
---
# A MesosCloud can create any kind of pod, and an app can run as root on the slaves' nodes. So the role above is not enough: users also need
# permission to do the same without the operator.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mesoscloud-users
  labels:
    {{- include "mesoscloud.labels" . | nindent 4 }}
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
    {{- include "mesoscloud.labels" . | nindent 4 }}
spec:
  policyName: mesoscloud-users
  validationActions: [Deny]
