apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: marathonapps.mesoscloud.io
spec:
  group: mesoscloud.io
  names:
    categories:
    - mesos
    kind: MarathonApp
    plural: marathonapps
    shortNames:
    - mapp
    singular: marathonapp
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .spec.app.id
      name: App
      type: string
    - jsonPath: .status.summary
      name: Instances
      type: string
    - jsonPath: .status.address
      name: Address
      type: string
    - jsonPath: .spec.cloudRef.name
      name: Cloud
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: An app that a cloud's Marathon keeps running. The operator creates the app in Marathon, keeps it in sync with this object, and deletes it with this object.
        properties:
          spec:
            description: The app, and the cloud that runs it.
            properties:
              app:
                description: |-
                  The app, in the format of Marathon's `POST /v2/apps`. `null` counts as left out. A field that you remove gets Marathon's
                  default again. But with Marathon up to 1.3, `cmd`, `args`, `user`, `container`, `ports`, `upgradeStrategy`,
                  `acceptedResourceRoles`, `ipAddress` and `residency` keep their last value.
                properties:
                  apps:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    nullable: true
                    type: array
                  args:
                    items:
                      type: string
                    nullable: true
                    type: array
                  cmd:
                    nullable: true
                    type: string
                  constraints:
                    items:
                      items:
                        type: string
                      type: array
                    nullable: true
                    type: array
                  container:
                    nullable: true
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  containers:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    nullable: true
                    type: array
                  cpus:
                    minimum: 0.0
                    nullable: true
                    type: number
                  dependencies:
                    items:
                      type: string
                    nullable: true
                    type: array
                  disk:
                    minimum: 0.0
                    nullable: true
                    type: number
                  env:
                    additionalProperties:
                      x-kubernetes-preserve-unknown-fields: true
                    nullable: true
                    type: object
                  fetch:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    nullable: true
                    type: array
                  groups:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    nullable: true
                    type: array
                  healthChecks:
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    nullable: true
                    type: array
                  id:
                    maxLength: 1024
                    pattern: ^/?[a-z0-9]([-a-z0-9.]*[a-z0-9])?(/[a-z0-9]([-a-z0-9.]*[a-z0-9])?)*$
                    type: string
                  instances:
                    default: 1
                    format: int32
                    minimum: 0.0
                    type: integer
                  labels:
                    additionalProperties:
                      type: string
                    nullable: true
                    type: object
                  mem:
                    minimum: 0.0
                    nullable: true
                    type: number
                  upgradeStrategy:
                    nullable: true
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  uris:
                    items:
                      type: string
                    nullable: true
                    type: array
                  user:
                    nullable: true
                    type: string
                required:
                - id
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'app.id cannot change: for Marathon a new id is a new app, so create another MarathonApp'
                  rule: self.id == oldSelf.id
                - message: 'app.id cannot end with /tasks, /versions or /restart: these paths are reserved in Marathon''s API'
                  rule: '!self.id.matches(''/(tasks|versions|restart)$'')'
                - message: 'this is a group: write a MarathonApp for each of its apps, as kubectl mesos export --from FILE does'
                  rule: has(self.cmd) || has(self.args) || has(self.container) || !(has(self.apps) || has(self.groups))
                - message: 'MarathonApps cannot be pods: write a MarathonApp for each of its containers'
                  rule: has(self.cmd) || has(self.args) || has(self.container) || !has(self.containers)
              cloudRef:
                description: The cloud whose Marathon runs the app (immutable).
                properties:
                  name:
                    description: Name of a MesosCloud in this namespace.
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: 'cloudRef cannot change: delete the MarathonApp and create one for the other cloud'
                  rule: self.name == oldSelf.name
              configFrom:
                description: |-
                  ConfigMaps and Secrets whose entries become variables of the app, as in a pod's `envFrom`. `app.env` takes precedence over
                  them, and a later source over an earlier one. When one changes, Marathon replaces the tasks. Marathon shows the values to
                  anyone who can use it. The operator needs permission to read a Secret:
                  <https://github.com/mesoscloud/operator/blob/HEAD/docs/apps.md>
                items:
                  description: EnvFromSource represents the source of a set of ConfigMaps or Secrets
                  properties:
                    configMapRef:
                      description: The ConfigMap to select from
                      properties:
                        name:
                          description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                          type: string
                        optional:
                          description: Specify whether the ConfigMap must be defined
                          type: boolean
                      required:
                      - name
                      type: object
                    prefix:
                      description: Optional text to prepend to the name of each environment variable. Must be a C_IDENTIFIER.
                      type: string
                    secretRef:
                      description: The Secret to select from
                      properties:
                        name:
                          description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                          type: string
                        optional:
                          description: Specify whether the Secret must be defined
                          type: boolean
                      required:
                      - name
                      type: object
                  type: object
                maxItems: 50
                type: array
                x-kubernetes-validations:
                - message: each entry of configFrom must name either a ConfigMap or a Secret
                  rule: self.all(source, has(source.configMapRef) != has(source.secretRef))
              deletionPolicy:
                default: Delete
                description: |-
                  What happens to the app when this object is deleted.

                  - `Delete`: Marathon deletes the app and stops its tasks.
                  - `Orphan`: it keeps running.
                enum:
                - Delete
                - Orphan
                type: string
              drift:
                default: Correct
                description: |-
                  What happens to changes that others make in Marathon.

                  - `Correct`: they are reverted.
                  - `Report`: they stay, and the status reports them.
                enum:
                - Correct
                - Report
                type: string
              service:
                description: |-
                  A Service for the app, with the name of this object and the same ports as the Service that `kubectl mesos convert`
                  generates. `service: {}` is enough. The cloud needs `spec.proxies.apps`:
                  <https://github.com/mesoscloud/operator/blob/HEAD/docs/apps-proxy.md>
                nullable: true
                properties:
                  target:
                    default: Marathon
                    description: |-
                      What the Service routes to. The operator switches only when the new target is ready, and the Service keeps its address.

                      - `Marathon`: the app's tasks.
                      - `Deployment`: the Deployment with the Service's name. The Service then outlives this object.
                    enum:
                    - Marathon
                    - Deployment
                    type: string
                type: object
            required:
            - app
            - cloudRef
            type: object
          status:
            default:
              observedGeneration: -1
            description: The state of an app, as Marathon reports it.
            nullable: true
            properties:
              address:
                description: 'Where pods reach the app''s first port, as `host:port`: at its Service, or else at its service port of the apps proxy.'
                nullable: true
                type: string
              addresses:
                description: Addresses of the app's first ten tasks, as `host:port`. `kubectl mesos apps` shows all.
                items:
                  type: string
                type: array
              conditions:
                description: |-
                  Conditions of the app: `Ready`, `Reconciling`, `Stalled` and `AddressReady`. Reasons and remedies:
                  <https://github.com/mesoscloud/operator/blob/HEAD/docs/apps.md>
                items:
                  description: Condition contains details for one aspect of the current state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition transitioned from one status to another. This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation that the condition was set based upon. For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date with respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating the reason for the condition's last transition. Producers of specific condition types may define expected values and meanings for this field, and whether the values are considered a guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              healthy:
                default: 0
                description: Running instances that are healthy, if the app has health checks.
                format: int32
                type: integer
              instances:
                default: 0
                description: Running instances.
                format: int32
                type: integer
              lastFailure:
                description: The last failure of a task since the app was last changed.
                nullable: true
                properties:
                  host:
                    default: ''
                    description: Host of the task's slave.
                    type: string
                  message:
                    default: ''
                    description: Mesos' message.
                    type: string
                  taskId:
                    default: ''
                    description: Id of the task. `kubectl mesos logs APP --previous` prints its output.
                    type: string
                  timestamp:
                    default: ''
                    description: Time of the failure, in ISO 8601.
                    type: string
                type: object
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              selector:
                default: ''
                description: A label selector that matches nothing, because instances are Mesos tasks, not pods. A HorizontalPodAutoscaler requires it.
                type: string
              staged:
                default: 0
                description: Instances that Mesos is starting.
                format: int32
                type: integer
              summary:
                default: ''
                description: Ready and desired instances, such as `2/3`.
                type: string
              version:
                default: ''
                description: Time of the app's last change in Marathon, which Marathon calls its version.
                type: string
            type: object
        required:
        - spec
        title: MarathonApp
        type: object
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.app.instances
        statusReplicasPath: .status.instances
      status: {}
