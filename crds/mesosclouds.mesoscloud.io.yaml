apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: mesosclouds.mesoscloud.io
spec:
  group: mesoscloud.io
  names:
    categories:
    - mesos
    kind: MesosCloud
    plural: mesosclouds
    shortNames:
    - mc
    singular: mesoscloud
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .status.leaders.mesos.name
      name: Leader
      type: string
    - jsonPath: .status.zookeeper.summary
      name: ZooKeeper
      type: string
    - jsonPath: .status.masters.summary
      name: Masters
      type: string
    - jsonPath: .status.marathon.summary
      name: Marathon
      type: string
    - jsonPath: .status.slaves.summary
      name: Slaves
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'A whole Mesos cloud: ZooKeeper, Mesos masters, Marathon, slaves (Mesos agents), and HAProxy in front of each service. The operator creates all of it, and keeps it running. The conditions in its status explain every problem.'
        properties:
          spec:
            description: |-
              What the cloud consists of. Every field has a default: 3 ZooKeeper servers, 3 masters, 2 Marathons, and 2 slaves on each node.

              However, the default images are from 2016 and current container runtimes may reject them, and the default slaves need Docker on each
              node. So set all images, and `slaves.engine`.
            properties:
              backup:
                description: 'Backups on a schedule, in a bucket or on a volume: <https://github.com/mesoscloud/operator/blob/HEAD/docs/backup.md>'
                nullable: true
                properties:
                  claim:
                    description: A PersistentVolumeClaim in this namespace for the archives. They are lost with the namespace, so prefer a bucket.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  keep:
                    default: 30
                    description: How many archives are kept. Older ones are deleted after a new one has been written and read back.
                    format: uint32
                    maximum: 10000.0
                    minimum: 1.0
                    type: integer
                  s3:
                    description: An S3-compatible bucket for the archives.
                    nullable: true
                    properties:
                      credentialsSecret:
                        description: A Secret in this namespace with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`.
                        maxLength: 253
                        minLength: 1
                        type: string
                      endpoint:
                        description: The address of the store if it is not Amazon's, such as `https://s3.example.com`.
                        maxLength: 300
                        nullable: true
                        type: string
                        x-kubernetes-validations:
                        - message: backup.s3.endpoint must be https://HOST or http://HOST, optionally with a port, and without the bucket
                          rule: self.matches('^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?/?$')
                      region:
                        description: The bucket's region, by default `us-east-1`.
                        maxLength: 64
                        nullable: true
                        type: string
                        x-kubernetes-validations:
                        - message: backup.s3.region must be the name of a region, such as eu-central-1
                          rule: self.matches('^[A-Za-z0-9_-]+$')
                      url:
                        description: The bucket and a path in it, such as `s3://backups/mesos`. The archives are in `NAMESPACE/CLOUD` below it.
                        maxLength: 512
                        type: string
                        x-kubernetes-validations:
                        - message: backup.s3.url must be s3://BUCKET or s3://BUCKET/PATH, with only letters, digits, '.', '_', '=' and '-' in the path
                          rule: self.matches('^s3://[a-z0-9][a-z0-9.-]+[a-z0-9](/[A-Za-z0-9_][A-Za-z0-9._=-]*)*/?$')
                    required:
                    - credentialsSecret
                    - url
                    type: object
                  schedule:
                    default: 0 3 * * *
                    description: 'When backups are made, in UTC and in the format of a CronJob: minute, hour, day of the month, month and day of the week.'
                    maxLength: 100
                    type: string
                    x-kubernetes-validations:
                    - message: backup.schedule must be minute, hour, day of the month, month and day of the week, such as "0 3 * * *", or a name such as @daily
                      rule: self.matches('^(@(hourly|daily|midnight|weekly|monthly|yearly|annually)|([*?]|([0-5]?[0-9])(-([0-5]?[0-9]))?)(/[1-9][0-9]?)?(,([*?]|([0-5]?[0-9])(-([0-5]?[0-9]))?)(/[1-9][0-9]?)?)* +([*?]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?(,([*?]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?)* +([*?]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?(,([*?]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?)* +([*?]|(0?[1-9]|1[0-2]|(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec))(-(0?[1-9]|1[0-2]|(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)))?)(/[1-9][0-9]?)?(,([*?]|(0?[1-9]|1[0-2]|(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec))(-(0?[1-9]|1[0-2]|(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)))?)(/[1-9][0-9]?)?)* +([*?]|(0?[0-6]|(?i:sun|mon|tue|wed|thu|fri|sat))(-(0?[0-6]|(?i:sun|mon|tue|wed|thu|fri|sat)))?)(/[1-9][0-9]?)?(,([*?]|(0?[0-6]|(?i:sun|mon|tue|wed|thu|fri|sat))(-(0?[0-6]|(?i:sun|mon|tue|wed|thu|fri|sat)))?)(/[1-9][0-9]?)?)*)$')
                type: object
                x-kubernetes-validations:
                - message: 'backup needs exactly one destination for its archives: set either backup.s3 or backup.claim'
                  rule: has(self.s3) != has(self.claim)
              external:
                description: |-
                  An external cluster: an existing Mesos cluster outside this Kubernetes cluster. The MesosCloud then consists only of proxies
                  in front of it, and its MarathonApps run there. This field cannot be added to or removed from an existing cloud. An
                  administrator must first allow connections to the external cluster's network:
                  <https://github.com/mesoscloud/operator/blob/HEAD/docs/security.md>
                nullable: true
                properties:
                  credentialsSecret:
                    description: |-
                      Secret with the external cluster's credentials. It must be in this namespace, and can have these keys:

                      - `zookeeper`: `user:password` for ZooKeeper's `digest` scheme.
                      - `marathon`: `user:password` for HTTP Basic authentication.
                      - `ca.crt`: the CA certificates that signed Marathon's certificate, in PEM format. Required with `marathonScheme: HTTPS`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  marathonPath:
                    default: /marathon
                    description: ZooKeeper path of Marathon, as in its `--zk`.
                    maxLength: 128
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'external.marathonPath must be an absolute ZooKeeper path such as /marathon: it starts with ''/'' and does not end in ''/'''
                      rule: self.matches('^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$')
                  marathonScheme:
                    default: HTTP
                    description: |-
                      Protocol for requests to Marathon.

                      - `HTTP`: unencrypted.
                      - `HTTPS`: with TLS. The Secret in `credentialsSecret` must have the key `ca.crt`.
                    enum:
                    - HTTP
                    - HTTPS
                    type: string
                  mesosPath:
                    default: /mesos
                    description: ZooKeeper path of the masters, as in their `--zk`.
                    maxLength: 128
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'external.mesosPath must be an absolute ZooKeeper path such as /mesos: it starts with ''/'' and does not end in ''/'''
                      rule: self.matches('^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$')
                  zookeeper:
                    description: Addresses of the existing ZooKeeper servers, such as `zk1.example.com:2181`.
                    items:
                      maxLength: 260
                      type: string
                    maxItems: 9
                    minItems: 1
                    type: array
                    x-kubernetes-validations:
                    - message: each entry of external.zookeeper must be host:port, such as zk1.example.com:2181
                      rule: self.all(member, member.matches('^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?:[0-9]{1,5}$'))
                required:
                - zookeeper
                type: object
              marathon:
                default:
                  image: mesoscloud/marathon:1.1.1-centos-7
                  replicas: 2
                  resources:
                    limits:
                      memory: 1Gi
                    requests:
                      cpu: 50m
                      memory: 384Mi
                  taskUser: root
                  zkPath: /marathon/my_marathon
                description: Marathon, the scheduler that keeps apps running.
                properties:
                  affinity:
                    description: Affinity of these pods, as in a pod's spec.
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  appSecrets:
                    description: |-
                      A Secret in this namespace whose keys the apps can name in their `secrets`, with `implementation: MesosCloud`. Anyone who
                      can create an app can read the whole Secret. While the Secret or a key is missing, only the apps that need it wait.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  env:
                    description: |-
                      Environment variables of the program. They override those that the operator sets, except the ones that it derives from the
                      rest of the spec.
                    items:
                      description: EnvVar represents an environment variable present in a Container.
                      properties:
                        name:
                          description: Name of the environment variable. Must be a C_IDENTIFIER.
                          type: string
                        value:
                          description: 'Variable references $(VAR_NAME) are expanded using the previously defined environment variables in the container and any service environment variables. If a variable cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless of whether the variable exists or not. Defaults to "".'
                          type: string
                        valueFrom:
                          description: Source for the environment variable's value. Cannot be used if value is not empty.
                          properties:
                            configMapKeyRef:
                              description: Selects a key of a ConfigMap.
                              properties:
                                key:
                                  description: The key to select.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the ConfigMap or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                            fieldRef:
                              description: 'Selects a field of the pod: supports metadata.name, metadata.namespace, `metadata.labels[''<KEY>'']`, `metadata.annotations[''<KEY>'']`, spec.nodeName, spec.serviceAccountName, status.hostIP, status.podIP, status.podIPs.'
                              properties:
                                apiVersion:
                                  description: Version of the schema the FieldPath is written in terms of, defaults to "v1".
                                  type: string
                                fieldPath:
                                  description: Path of the field to select in the specified API version.
                                  type: string
                              required:
                              - fieldPath
                              type: object
                            resourceFieldRef:
                              description: 'Selects a resource of the container: only resources limits and requests (limits.cpu, limits.memory, limits.ephemeral-storage, requests.cpu, requests.memory and requests.ephemeral-storage) are currently supported.'
                              properties:
                                containerName:
                                  description: 'Container name: required for volumes, optional for env vars'
                                  type: string
                                divisor:
                                  description: Specifies the output format of the exposed resources, defaults to "1"
                                  nullable: true
                                  x-kubernetes-int-or-string: true
                                resource:
                                  description: 'Required: resource to select'
                                  type: string
                              required:
                              - resource
                              type: object
                            secretKeyRef:
                              description: Selects a key of a secret in the pod's namespace
                              properties:
                                key:
                                  description: The key of the secret to select from.  Must be a valid secret key.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the Secret or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'env must not set LIBPROCESS_IP, LIBPROCESS_PORT, MARATHON_HOSTNAME, MARATHON_MASTER, MARATHON_ZK, MESOS_CGROUPS_ROOT, MESOS_HOSTNAME, MESOS_IP, MESOS_MASTER, MESOS_PORT, MESOS_QUORUM, MESOS_WORK_DIR, MESOS_ZK, POD_NAME, ZOOCFGDIR: the operator derives them from the rest of the spec'
                      rule: self.all(variable, !(variable.name in ["LIBPROCESS_IP", "LIBPROCESS_PORT", "MARATHON_HOSTNAME", "MARATHON_MASTER", "MARATHON_ZK", "MESOS_CGROUPS_ROOT", "MESOS_HOSTNAME", "MESOS_IP", "MESOS_MASTER", "MESOS_PORT", "MESOS_QUORUM", "MESOS_WORK_DIR", "MESOS_ZK", "POD_NAME", "ZOOCFGDIR"]))
                  image:
                    default: mesoscloud/marathon:1.1.1-centos-7
                    description: |-
                      Image with the original Marathon, configured by `MARATHON_*` variables. With `implementation: MesosCloud`, it is used only
                      for changing back to the original.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  imagePullPolicy:
                    description: When an image is pulled.
                    enum:
                    - Always
                    - IfNotPresent
                    - Never
                    nullable: true
                    type: string
                  imagePullSecrets:
                    description: Secrets with the credentials for the image's registry.
                    items:
                      description: LocalObjectReference contains enough information to let you locate the referenced object inside the same namespace.
                      properties:
                        name:
                          description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                  implementation:
                    description: |-
                      Which Marathon runs: by default the original, `Mesosphere`.

                      - `Mesosphere`: the original, from `image`.
                      - `MesosCloud`: its successor with the same API, from the operator's image.

                      A change to `MesosCloud` takes over the original's apps without restarting a task. A cloud can change back only after a
                      takeover: <https://github.com/mesoscloud/operator/blob/HEAD/docs/takeover.md>
                    enum:
                    - Mesosphere
                    - MesosCloud
                    type: string
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Labels of the nodes that can run these pods.
                    type: object
                  podOverrides:
                    description: |-
                      PodTemplateSpec that is merged over the operator's own. Items of lists are matched by their name. Use it for settings that no
                      other field offers: only the names and types of its fields are checked.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    default: 2
                    description: Number of Marathons, one of which leads.
                    format: int32
                    maximum: 9.0
                    type: integer
                    x-kubernetes-validations:
                    - message: marathon.replicas must be at least 1
                      rule: self >= 1
                  resources:
                    default:
                      limits:
                        memory: 1Gi
                      requests:
                        cpu: 50m
                        memory: 384Mi
                    description: |-
                      CPU and memory of each Marathon. Half of the memory limit becomes the original's Java heap. If left out, MesosCloud's own
                      Marathon requests only 64Mi of memory.
                    properties:
                      claims:
                        description: |-
                          Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                          This is an alpha field and requires enabling the DynamicResourceAllocation feature gate.

                          This field is immutable. It can only be set for containers.
                        items:
                          description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                          properties:
                            name:
                              description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                              type: string
                            request:
                              description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                      limits:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                      requests:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                    type: object
                  taskUser:
                    default: root
                    description: |-
                      User that tasks run as, unless their app names another. It must exist in the slaves' image. Changing it causes one failover
                      of the leading master. Slaves with running tasks keep the previous user until these tasks have terminated.
                    maxLength: 32
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'marathon.taskUser must be the name of a user, such as root: Mesos looks it up by name'
                      rule: self.matches('^[a-z_][a-z0-9_-]*$')
                  tolerations:
                    description: Taints that these pods tolerate.
                    items:
                      description: The pod this Toleration is attached to tolerates any taint that matches the triple <key,value,effect> using the matching operator <operator>.
                      properties:
                        effect:
                          description: Effect indicates the taint effect to match. Empty means match all taint effects. When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: Key is the taint key that the toleration applies to. Empty means match all taint keys. If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                          type: string
                        operator:
                          description: Operator represents a key's relationship to the value. Valid operators are Exists and Equal. Defaults to Equal. Exists is equivalent to wildcard for value, so that a pod can tolerate all taints of a particular category.
                          type: string
                        tolerationSeconds:
                          description: TolerationSeconds represents the period of time the toleration (which must be of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default, it is not set, which means tolerate the taint forever (do not evict). Zero and negative values will be treated as 0 (evict immediately) by the system.
                          format: int64
                          type: integer
                        value:
                          description: Value is the taint value the toleration matches to. If the operator is Exists, the value should be empty, otherwise just a regular string.
                          type: string
                      type: object
                    type: array
                  zkPath:
                    default: /marathon/my_marathon
                    description: ZooKeeper path under which Marathon stores its apps (immutable).
                    maxLength: 128
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'marathon.zkPath must be an absolute ZooKeeper path such as /marathon/my_marathon: it starts with ''/'', is not ''/'' itself and does not end in ''/'''
                      rule: self.matches('^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$')
                    - message: marathon.zkPath must be outside /zookeeper, which ZooKeeper uses itself
                      rule: self != '/zookeeper' && !self.startsWith('/zookeeper/')
                    - message: 'marathon.zkPath cannot change: Marathon would forget its apps'
                      rule: self == oldSelf
                type: object
              masters:
                default:
                  guard: true
                  image: mesoscloud/mesos-master:0.28.1-centos-7
                  replicas: 3
                  resources:
                    limits:
                      memory: 1Gi
                    requests:
                      cpu: 100m
                      memory: 64Mi
                  storage:
                    reclaim: Retain
                    size: 1Gi
                  zkPath: /mesos/my_mesos
                description: The Mesos masters.
                properties:
                  affinity:
                    description: Affinity of these pods, as in a pod's spec.
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  env:
                    description: |-
                      Environment variables of the program. They override those that the operator sets, except the ones that it derives from the
                      rest of the spec.
                    items:
                      description: EnvVar represents an environment variable present in a Container.
                      properties:
                        name:
                          description: Name of the environment variable. Must be a C_IDENTIFIER.
                          type: string
                        value:
                          description: 'Variable references $(VAR_NAME) are expanded using the previously defined environment variables in the container and any service environment variables. If a variable cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless of whether the variable exists or not. Defaults to "".'
                          type: string
                        valueFrom:
                          description: Source for the environment variable's value. Cannot be used if value is not empty.
                          properties:
                            configMapKeyRef:
                              description: Selects a key of a ConfigMap.
                              properties:
                                key:
                                  description: The key to select.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the ConfigMap or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                            fieldRef:
                              description: 'Selects a field of the pod: supports metadata.name, metadata.namespace, `metadata.labels[''<KEY>'']`, `metadata.annotations[''<KEY>'']`, spec.nodeName, spec.serviceAccountName, status.hostIP, status.podIP, status.podIPs.'
                              properties:
                                apiVersion:
                                  description: Version of the schema the FieldPath is written in terms of, defaults to "v1".
                                  type: string
                                fieldPath:
                                  description: Path of the field to select in the specified API version.
                                  type: string
                              required:
                              - fieldPath
                              type: object
                            resourceFieldRef:
                              description: 'Selects a resource of the container: only resources limits and requests (limits.cpu, limits.memory, limits.ephemeral-storage, requests.cpu, requests.memory and requests.ephemeral-storage) are currently supported.'
                              properties:
                                containerName:
                                  description: 'Container name: required for volumes, optional for env vars'
                                  type: string
                                divisor:
                                  description: Specifies the output format of the exposed resources, defaults to "1"
                                  nullable: true
                                  x-kubernetes-int-or-string: true
                                resource:
                                  description: 'Required: resource to select'
                                  type: string
                              required:
                              - resource
                              type: object
                            secretKeyRef:
                              description: Selects a key of a secret in the pod's namespace
                              properties:
                                key:
                                  description: The key of the secret to select from.  Must be a valid secret key.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the Secret or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'env must not set LIBPROCESS_IP, LIBPROCESS_PORT, MARATHON_HOSTNAME, MARATHON_MASTER, MARATHON_ZK, MESOS_CGROUPS_ROOT, MESOS_HOSTNAME, MESOS_IP, MESOS_MASTER, MESOS_PORT, MESOS_QUORUM, MESOS_WORK_DIR, MESOS_ZK, POD_NAME, ZOOCFGDIR: the operator derives them from the rest of the spec'
                      rule: self.all(variable, !(variable.name in ["LIBPROCESS_IP", "LIBPROCESS_PORT", "MARATHON_HOSTNAME", "MARATHON_MASTER", "MARATHON_ZK", "MESOS_CGROUPS_ROOT", "MESOS_HOSTNAME", "MESOS_IP", "MESOS_MASTER", "MESOS_PORT", "MESOS_QUORUM", "MESOS_WORK_DIR", "MESOS_ZK", "POD_NAME", "ZOOCFGDIR"]))
                  guard:
                    default: true
                    description: |-
                      Whether a sidecar detects at once that a master has failed. Then the next leader is elected within milliseconds. With
                      `false`, the election waits until the failed master's ZooKeeper session expires, and nothing reports that too few copies of
                      Mesos' replicated log are left.
                    type: boolean
                  image:
                    default: mesoscloud/mesos-master:0.28.1-centos-7
                    description: Image with `mesos-master`, configured by `MESOS_*` variables.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  imagePullPolicy:
                    description: When an image is pulled.
                    enum:
                    - Always
                    - IfNotPresent
                    - Never
                    nullable: true
                    type: string
                  imagePullSecrets:
                    description: Secrets with the credentials for the image's registry.
                    items:
                      description: LocalObjectReference contains enough information to let you locate the referenced object inside the same namespace.
                      properties:
                        name:
                          description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Labels of the nodes that can run these pods.
                    type: object
                  podOverrides:
                    description: |-
                      PodTemplateSpec that is merged over the operator's own. Items of lists are matched by their name. Use it for settings that no
                      other field offers: only the names and types of its fields are checked.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    default: 3
                    description: |-
                      Number of masters, which must be odd and cannot change from 1 to more or back. One of them leads. Their quorum is derived
                      from this number. With an even number, Mesos' replicated log would never be initialised.
                    format: int32
                    maximum: 9.0
                    type: integer
                    x-kubernetes-validations:
                    - message: masters.replicas must be at least 1
                      rule: self >= 1
                    - message: 'masters.replicas must be odd (1, 3, 5 ...): the masters'' replicated log never initialises with an even number'
                      rule: self % 2 == 1
                    - message: 'masters.replicas cannot change between 1 and more: the replicated log would have to be wiped'
                      rule: (self == 1) == (oldSelf == 1)
                  resources:
                    default:
                      limits:
                        memory: 1Gi
                      requests:
                        cpu: 100m
                        memory: 64Mi
                    description: CPU and memory of each master.
                    properties:
                      claims:
                        description: |-
                          Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                          This is an alpha field and requires enabling the DynamicResourceAllocation feature gate.

                          This field is immutable. It can only be set for containers.
                        items:
                          description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                          properties:
                            name:
                              description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                              type: string
                            request:
                              description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                      limits:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                      requests:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                    type: object
                  storage:
                    default:
                      reclaim: Retain
                      size: 1Gi
                    description: Volume of each master, for its copy of Mesos' replicated log.
                    properties:
                      reclaim:
                        default: Retain
                        description: |-
                          What happens to the volumes when the cloud is deleted or scaled down.

                          - `Retain`: they stay, and a new cloud with the same name uses them again.
                          - `Delete`: they are deleted.

                          When a new member takes the place of a removed one, the old volume is always deleted. A change takes effect as soon as
                          `status.observedGeneration` has reached it, even in a paused cloud.
                        enum:
                        - Retain
                        - Delete
                        type: string
                      size:
                        default: 1Gi
                        description: Size of each volume. Smaller volumes are enlarged if their StorageClass allows it; larger ones stay as they are.
                        maxLength: 32
                        minLength: 1
                        type: string
                      storageClassName:
                        description: StorageClass of the volumes (immutable). If left out, the cluster's default class is used.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: storage.size must be a quantity above 0, such as 1Gi
                      rule: isQuantity(self.size) && quantity(self.size).isGreaterThan(quantity('0'))
                    - message: 'storage.storageClassName cannot change: existing volumes stay in their class'
                      rule: has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)
                  tolerations:
                    description: Taints that these pods tolerate.
                    items:
                      description: The pod this Toleration is attached to tolerates any taint that matches the triple <key,value,effect> using the matching operator <operator>.
                      properties:
                        effect:
                          description: Effect indicates the taint effect to match. Empty means match all taint effects. When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: Key is the taint key that the toleration applies to. Empty means match all taint keys. If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                          type: string
                        operator:
                          description: Operator represents a key's relationship to the value. Valid operators are Exists and Equal. Defaults to Equal. Exists is equivalent to wildcard for value, so that a pod can tolerate all taints of a particular category.
                          type: string
                        tolerationSeconds:
                          description: TolerationSeconds represents the period of time the toleration (which must be of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default, it is not set, which means tolerate the taint forever (do not evict). Zero and negative values will be treated as 0 (evict immediately) by the system.
                          format: int64
                          type: integer
                        value:
                          description: Value is the taint value the toleration matches to. If the operator is Exists, the value should be empty, otherwise just a regular string.
                          type: string
                      type: object
                    type: array
                  zkPath:
                    default: /mesos/my_mesos
                    description: ZooKeeper path of the masters (immutable). Slaves and frameworks find the leading master there.
                    maxLength: 128
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'masters.zkPath must be an absolute ZooKeeper path such as /mesos/my_mesos: it starts with ''/'', is not ''/'' itself and does not end in ''/'''
                      rule: self.matches('^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$')
                    - message: masters.zkPath must be outside /zookeeper, which ZooKeeper uses itself
                      rule: self != '/zookeeper' && !self.startsWith('/zookeeper/')
                    - message: 'masters.zkPath cannot change: slaves and frameworks would lose their master'
                      rule: self == oldSelf
                type: object
              proxies:
                default:
                  holdTimeout: 5000
                  image: haproxy:3.0.11
                  replicas: 1
                  resources:
                    limits:
                      memory: 256Mi
                    requests:
                      cpu: 50m
                      memory: 32Mi
                  service:
                    nodePorts: {}
                    ports:
                      marathon: 8080
                      mesos: 5050
                      zookeeper: 2181
                    type: ClusterIP
                description: HAProxy in front of Mesos, Marathon, ZooKeeper and the apps.
                properties:
                  affinity:
                    description: Affinity of these pods, as in a pod's spec.
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  apps:
                    description: |-
                      The proxy in front of the apps, which gives each app an address. `apps: {}` enables it, and restarts nothing:
                      <https://github.com/mesoscloud/operator/blob/HEAD/docs/apps-proxy.md>
                    nullable: true
                    properties:
                      domain:
                        default: marathon.mesos
                        description: Domain of the apps' default host names. The app `/shop/web` has the name `web.shop.DOMAIN` on the proxy's HTTP port.
                        maxLength: 128
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: proxies.apps.domain must be a domain name in lower case, such as apps.example.com
                          rule: self.matches('^[a-z0-9]+([.-][a-z0-9]+)*$')
                      from:
                        description: |-
                          Clients that can connect to the apps through this proxy, as in a NetworkPolicy. This gives them no access to Marathon. If
                          left out, only the pods of the cloud's own namespace can connect, or anyone if `service.type` publishes the proxy. The cloud's
                          tasks are always allowed.
                        items:
                          description: NetworkPolicyPeer describes a peer to allow traffic to/from. Only certain combinations of fields are allowed
                          properties:
                            ipBlock:
                              description: ipBlock defines policy on a particular IPBlock. If this field is set then neither of the other fields can be.
                              properties:
                                cidr:
                                  description: cidr is a string representing the IPBlock Valid examples are "192.168.1.0/24" or "2001:db8::/64"
                                  type: string
                                except:
                                  description: except is a slice of CIDRs that should not be included within an IPBlock Valid examples are "192.168.1.0/24" or "2001:db8::/64" Except values will be rejected if they are outside the cidr range
                                  items:
                                    type: string
                                  type: array
                              required:
                              - cidr
                              type: object
                            namespaceSelector:
                              description: |-
                                namespaceSelector selects namespaces using cluster-scoped labels. This field follows standard label selector semantics; if present but empty, it selects all namespaces.

                                If podSelector is also set, then the NetworkPolicyPeer as a whole selects the pods matching podSelector in the namespaces selected by namespaceSelector. Otherwise it selects all pods in the namespaces selected by namespaceSelector.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label selector requirements. The requirements are ANDed.
                                  items:
                                    description: A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the selector applies to.
                                        type: string
                                      operator:
                                        description: operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: values is an array of string values. If the operator is In or NotIn, the values array must be non-empty. If the operator is Exists or DoesNotExist, the values array must be empty. This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels map is equivalent to an element of matchExpressions, whose key field is "key", the operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                            podSelector:
                              description: |-
                                podSelector is a label selector which selects pods. This field follows standard label selector semantics; if present but empty, it selects all pods.

                                If namespaceSelector is also set, then the NetworkPolicyPeer as a whole selects the pods matching podSelector in the Namespaces selected by NamespaceSelector. Otherwise it selects the pods matching podSelector in the policy's own namespace.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label selector requirements. The requirements are ANDed.
                                  items:
                                    description: A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the selector applies to.
                                        type: string
                                      operator:
                                        description: operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: values is an array of string values. If the operator is In or NotIn, the values array must be non-empty. If the operator is Exists or DoesNotExist, the values array must be empty. This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels map is equivalent to an element of matchExpressions, whose key field is "key", the operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                          type: object
                        maxItems: 64
                        type: array
                        x-kubernetes-validations:
                        - message: each entry of proxies.apps.from must have either an ipBlock, or a podSelector, a namespaceSelector or both
                          rule: self.all(peer, has(peer.ipBlock) != (has(peer.podSelector) || has(peer.namespaceSelector)))
                      service:
                        default:
                          port: 80
                          type: ClusterIP
                        description: The Service of the proxy's HTTP port, which routes by host.
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            description: Annotations of the Service, for example for a load balancer.
                            type: object
                          nodePort:
                            description: Port of the Service on every node. If its type has node ports and you leave this out, Kubernetes chooses one.
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            nullable: true
                            type: integer
                          port:
                            default: 80
                            description: Port of the Service.
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            type: integer
                          type:
                            default: ClusterIP
                            description: |-
                              How clients reach the Service. Publishing it publishes every app under its default host name.

                              - `ClusterIP`: from inside the cluster.
                              - `NodePort`: also at a port of every node.
                              - `LoadBalancer`: also through your provider's load balancer.
                            enum:
                            - ClusterIP
                            - NodePort
                            - LoadBalancer
                            type: string
                        type: object
                        x-kubernetes-validations:
                        - message: proxies.apps.service.nodePort requires proxies.apps.service.type NodePort or LoadBalancer
                          rule: self.type != 'ClusterIP' || !has(self.nodePort)
                    type: object
                  certificate:
                    description: |-
                      Secret of type `kubernetes.io/tls`, with which the Mesos and Marathon proxies serve HTTPS. cert-manager creates such
                      Secrets. A renewed certificate is in use within minutes. Clients need TLS 1.2 or newer.
                    nullable: true
                    properties:
                      name:
                        description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                        type: string
                    required:
                    - name
                    type: object
                    x-kubernetes-validations:
                    - message: proxies.certificate.name must name a Secret
                      rule: has(self.name) && self.name != ''
                  env:
                    description: |-
                      Environment variables of the program. They override those that the operator sets, except the ones that it derives from the
                      rest of the spec.
                    items:
                      description: EnvVar represents an environment variable present in a Container.
                      properties:
                        name:
                          description: Name of the environment variable. Must be a C_IDENTIFIER.
                          type: string
                        value:
                          description: 'Variable references $(VAR_NAME) are expanded using the previously defined environment variables in the container and any service environment variables. If a variable cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless of whether the variable exists or not. Defaults to "".'
                          type: string
                        valueFrom:
                          description: Source for the environment variable's value. Cannot be used if value is not empty.
                          properties:
                            configMapKeyRef:
                              description: Selects a key of a ConfigMap.
                              properties:
                                key:
                                  description: The key to select.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the ConfigMap or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                            fieldRef:
                              description: 'Selects a field of the pod: supports metadata.name, metadata.namespace, `metadata.labels[''<KEY>'']`, `metadata.annotations[''<KEY>'']`, spec.nodeName, spec.serviceAccountName, status.hostIP, status.podIP, status.podIPs.'
                              properties:
                                apiVersion:
                                  description: Version of the schema the FieldPath is written in terms of, defaults to "v1".
                                  type: string
                                fieldPath:
                                  description: Path of the field to select in the specified API version.
                                  type: string
                              required:
                              - fieldPath
                              type: object
                            resourceFieldRef:
                              description: 'Selects a resource of the container: only resources limits and requests (limits.cpu, limits.memory, limits.ephemeral-storage, requests.cpu, requests.memory and requests.ephemeral-storage) are currently supported.'
                              properties:
                                containerName:
                                  description: 'Container name: required for volumes, optional for env vars'
                                  type: string
                                divisor:
                                  description: Specifies the output format of the exposed resources, defaults to "1"
                                  nullable: true
                                  x-kubernetes-int-or-string: true
                                resource:
                                  description: 'Required: resource to select'
                                  type: string
                              required:
                              - resource
                              type: object
                            secretKeyRef:
                              description: Selects a key of a secret in the pod's namespace
                              properties:
                                key:
                                  description: The key of the secret to select from.  Must be a valid secret key.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the Secret or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'env must not set LIBPROCESS_IP, LIBPROCESS_PORT, MARATHON_HOSTNAME, MARATHON_MASTER, MARATHON_ZK, MESOS_CGROUPS_ROOT, MESOS_HOSTNAME, MESOS_IP, MESOS_MASTER, MESOS_PORT, MESOS_QUORUM, MESOS_WORK_DIR, MESOS_ZK, POD_NAME, ZOOCFGDIR: the operator derives them from the rest of the spec'
                      rule: self.all(variable, !(variable.name in ["LIBPROCESS_IP", "LIBPROCESS_PORT", "MARATHON_HOSTNAME", "MARATHON_MASTER", "MARATHON_ZK", "MESOS_CGROUPS_ROOT", "MESOS_HOSTNAME", "MESOS_IP", "MESOS_MASTER", "MESOS_PORT", "MESOS_QUORUM", "MESOS_WORK_DIR", "MESOS_ZK", "POD_NAME", "ZOOCFGDIR"]))
                  from:
                    description: |-
                      Clients that can connect to the proxies, and to tasks with `slaves.engine: Pod`, as in a NetworkPolicy. If left out, only
                      the pods of the cloud's own namespace can connect, or anyone if `service.type` publishes the proxies outside of the cluster.
                      If it is set, published proxies respond only on the nodes where their pods run.
                    items:
                      description: NetworkPolicyPeer describes a peer to allow traffic to/from. Only certain combinations of fields are allowed
                      properties:
                        ipBlock:
                          description: ipBlock defines policy on a particular IPBlock. If this field is set then neither of the other fields can be.
                          properties:
                            cidr:
                              description: cidr is a string representing the IPBlock Valid examples are "192.168.1.0/24" or "2001:db8::/64"
                              type: string
                            except:
                              description: except is a slice of CIDRs that should not be included within an IPBlock Valid examples are "192.168.1.0/24" or "2001:db8::/64" Except values will be rejected if they are outside the cidr range
                              items:
                                type: string
                              type: array
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: |-
                            namespaceSelector selects namespaces using cluster-scoped labels. This field follows standard label selector semantics; if present but empty, it selects all namespaces.

                            If podSelector is also set, then the NetworkPolicyPeer as a whole selects the pods matching podSelector in the namespaces selected by namespaceSelector. Otherwise it selects all pods in the namespaces selected by namespaceSelector.
                          properties:
                            matchExpressions:
                              description: matchExpressions is a list of label selector requirements. The requirements are ANDed.
                              items:
                                description: A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                                properties:
                                  key:
                                    description: key is the label key that the selector applies to.
                                    type: string
                                  operator:
                                    description: operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                                    type: string
                                  values:
                                    description: values is an array of string values. If the operator is In or NotIn, the values array must be non-empty. If the operator is Exists or DoesNotExist, the values array must be empty. This array is replaced during a strategic merge patch.
                                    items:
                                      type: string
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels map is equivalent to an element of matchExpressions, whose key field is "key", the operator is "In", and the values array contains only "value". The requirements are ANDed.
                              type: object
                          type: object
                        podSelector:
                          description: |-
                            podSelector is a label selector which selects pods. This field follows standard label selector semantics; if present but empty, it selects all pods.

                            If namespaceSelector is also set, then the NetworkPolicyPeer as a whole selects the pods matching podSelector in the Namespaces selected by NamespaceSelector. Otherwise it selects the pods matching podSelector in the policy's own namespace.
                          properties:
                            matchExpressions:
                              description: matchExpressions is a list of label selector requirements. The requirements are ANDed.
                              items:
                                description: A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                                properties:
                                  key:
                                    description: key is the label key that the selector applies to.
                                    type: string
                                  operator:
                                    description: operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                                    type: string
                                  values:
                                    description: values is an array of string values. If the operator is In or NotIn, the values array must be non-empty. If the operator is Exists or DoesNotExist, the values array must be empty. This array is replaced during a strategic merge patch.
                                    items:
                                      type: string
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels map is equivalent to an element of matchExpressions, whose key field is "key", the operator is "In", and the values array contains only "value". The requirements are ANDed.
                              type: object
                          type: object
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-validations:
                    - message: each entry of proxies.from must have either an ipBlock, or a podSelector, a namespaceSelector or both
                      rule: self.all(peer, has(peer.ipBlock) != (has(peer.podSelector) || has(peer.namespaceSelector)))
                  holdTimeout:
                    default: 5000
                    description: |-
                      Milliseconds for which a request waits for a new leader before it gets a 503. Only GET, HEAD and OPTIONS requests wait. With
                      0, no request waits. The clients of an app that has no task wait about as long.
                    format: int32
                    maximum: 30000.0
                    minimum: 0.0
                    type: integer
                  image:
                    default: haproxy:3.0.11
                    description: Image with HAProxy 2.7 or newer. Older versions do not report whether a reload has succeeded.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  imagePullPolicy:
                    description: When an image is pulled.
                    enum:
                    - Always
                    - IfNotPresent
                    - Never
                    nullable: true
                    type: string
                  imagePullSecrets:
                    description: Secrets with the credentials for the image's registry.
                    items:
                      description: LocalObjectReference contains enough information to let you locate the referenced object inside the same namespace.
                      properties:
                        name:
                          description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Labels of the nodes that can run these pods.
                    type: object
                  podOverrides:
                    description: |-
                      PodTemplateSpec that is merged over the operator's own. Items of lists are matched by their name. Use it for settings that no
                      other field offers: only the names and types of its fields are checked.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    default: 1
                    description: Number of pods of each proxy. A HorizontalPodAutoscaler can scale above it, but not below.
                    format: int32
                    maximum: 9.0
                    type: integer
                    x-kubernetes-validations:
                    - message: proxies.replicas must be at least 1
                      rule: self >= 1
                  resources:
                    default:
                      limits:
                        memory: 256Mi
                      requests:
                        cpu: 50m
                        memory: 32Mi
                    description: CPU and memory of each HAProxy.
                    properties:
                      claims:
                        description: |-
                          Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                          This is an alpha field and requires enabling the DynamicResourceAllocation feature gate.

                          This field is immutable. It can only be set for containers.
                        items:
                          description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                          properties:
                            name:
                              description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                              type: string
                            request:
                              description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                      limits:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                      requests:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                    type: object
                  service:
                    default:
                      nodePorts: {}
                      ports:
                        marathon: 8080
                        mesos: 5050
                        zookeeper: 2181
                      type: ClusterIP
                    description: The Services in front of the proxies of Mesos, Marathon and ZooKeeper.
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Annotations of the Services, for example for a load balancer.
                        type: object
                      nodePorts:
                        default: {}
                        description: Ports of the Services on every node. If the Services' type has node ports, Kubernetes chooses those that you leave out.
                        properties:
                          marathon:
                            description: Node port of the Marathon proxy.
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            nullable: true
                            type: integer
                          mesos:
                            description: Node port of the Mesos proxy.
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            nullable: true
                            type: integer
                          zookeeper:
                            description: Node port of the ZooKeeper proxy.
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            nullable: true
                            type: integer
                        type: object
                        x-kubernetes-validations:
                        - message: the proxies' node ports must differ from each other
                          rule: (!has(self.mesos) || !has(self.marathon) || self.mesos != self.marathon) && (!has(self.mesos) || !has(self.zookeeper) || self.mesos != self.zookeeper) && (!has(self.marathon) || !has(self.zookeeper) || self.marathon != self.zookeeper)
                      ports:
                        default:
                          marathon: 8080
                          mesos: 5050
                          zookeeper: 2181
                        description: Ports of the Services.
                        properties:
                          marathon:
                            default: 8080
                            description: Port of Marathon.
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            type: integer
                          mesos:
                            default: 5050
                            description: Port of Mesos, which routes to the leading master.
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            type: integer
                          zookeeper:
                            default: 2181
                            description: 'Port of ZooKeeper. Mesos and Marathon do not use it: they connect to ZooKeeper directly.'
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            type: integer
                        type: object
                      type:
                        default: ClusterIP
                        description: |-
                          How clients reach the Services.

                          - `ClusterIP`: from inside the cluster.
                          - `NodePort`: also at a port of every node.
                          - `LoadBalancer`: also through your provider's load balancer.
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: proxies.service.nodePorts require proxies.service.type NodePort or LoadBalancer
                      rule: self.type != 'ClusterIP' || !(has(self.nodePorts.mesos) || has(self.nodePorts.marathon) || has(self.nodePorts.zookeeper))
                  tolerations:
                    description: Taints that these pods tolerate.
                    items:
                      description: The pod this Toleration is attached to tolerates any taint that matches the triple <key,value,effect> using the matching operator <operator>.
                      properties:
                        effect:
                          description: Effect indicates the taint effect to match. Empty means match all taint effects. When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: Key is the taint key that the toleration applies to. Empty means match all taint keys. If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                          type: string
                        operator:
                          description: Operator represents a key's relationship to the value. Valid operators are Exists and Equal. Defaults to Equal. Exists is equivalent to wildcard for value, so that a pod can tolerate all taints of a particular category.
                          type: string
                        tolerationSeconds:
                          description: TolerationSeconds represents the period of time the toleration (which must be of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default, it is not set, which means tolerate the taint forever (do not evict). Zero and negative values will be treated as 0 (evict immediately) by the system.
                          format: int64
                          type: integer
                        value:
                          description: Value is the taint value the toleration matches to. If the operator is Exists, the value should be empty, otherwise just a regular string.
                          type: string
                      type: object
                    type: array
                  users:
                    description: |-
                      Secret with the users of the Mesos and Marathon proxies. Each key is a user's name, and its value the password. These
                      proxies then reject all other clients. The ZooKeeper proxy has no users.
                    nullable: true
                    properties:
                      name:
                        description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                        type: string
                    required:
                    - name
                    type: object
                    x-kubernetes-validations:
                    - message: proxies.users.name must name a Secret
                      rule: has(self.name) && self.name != ''
                type: object
              slaves:
                default:
                  containerizers:
                  - docker
                  - mesos
                  dockerClient:
                    image: docker:28.5.2-cli
                  engine: Node
                  image: mesoscloud/mesos-slave:0.28.1-centos-7
                  perNode: 2
                  podEngine:
                    image: docker:28.5.2-dind
                  resources:
                    limits:
                      memory: 1Gi
                    requests:
                      cpu: 20m
                      memory: 64Mi
                  workDir: /var/lib/mesoscloud
                description: The Mesos slaves (agents), which run the tasks.
                properties:
                  affinity:
                    description: Affinity of these pods, as in a pod's spec.
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  attributes:
                    additionalProperties:
                      maxLength: 256
                      pattern: ^[A-Za-z0-9_./-]+$
                      type: string
                    description: Attributes by which frameworks select slaves. They can contain letters, digits and `. _ -`, values also `/`.
                    maxProperties: 64
                    type: object
                  basePort:
                    description: |-
                      Port of the first slave on each node; the others use the following ones. If left out, the operator chooses ports that no
                      other cloud uses, from 5051 on, and does not change them.
                    format: int32
                    maximum: 65535.0
                    minimum: 1024.0
                    nullable: true
                    type: integer
                  clusterDns:
                    description: Whether the containers of tasks resolve names as a pod in the cloud's namespace does, so that they find Services.
                    type: boolean
                  containerizers:
                    default:
                    - docker
                    - mesos
                    description: |-
                      How Mesos runs tasks, in order of preference.

                      - `docker`: in Docker.
                      - `mesos`: in Mesos' own containers.
                    items:
                      description: How Mesos runs a task.
                      enum:
                      - docker
                      - mesos
                      type: string
                    maxItems: 2
                    minItems: 1
                    type: array
                  cpus:
                    description: 'CPUs that each slave offers to tasks: 1, or with `engine: Pod` the CPU limit in `resources`, if there is one.'
                    format: double
                    maximum: 4096.0
                    minimum: 0.01
                    nullable: true
                    type: number
                  disk:
                    description: Disk space in MB that each slave offers to tasks, 4096 by default.
                    format: int64
                    maximum: 1073741824.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  dockerClient:
                    default:
                      image: docker:28.5.2-cli
                    description: Docker client to use if the slaves' image has no client that their Docker engine accepts.
                    properties:
                      image:
                        default: docker:28.5.2-cli
                        description: Image with a statically linked `docker`, such as the official one. It is pulled only if it is needed.
                        maxLength: 1024
                        minLength: 1
                        type: string
                    type: object
                  engine:
                    default: Node
                    description: |-
                      Which Docker engine runs the tasks.

                      - `Node`: the node's own, which clusters such as EKS, GKE and AKS do not have.
                      - `Pod`: one in each slave's pod, which needs nothing on the nodes. The tasks' persistent volumes are lost with the pod.

                      Either way, the namespace must allow privileged pods.
                    enum:
                    - Node
                    - Pod
                    type: string
                  env:
                    description: |-
                      Environment variables of the program. They override those that the operator sets, except the ones that it derives from the
                      rest of the spec.
                    items:
                      description: EnvVar represents an environment variable present in a Container.
                      properties:
                        name:
                          description: Name of the environment variable. Must be a C_IDENTIFIER.
                          type: string
                        value:
                          description: 'Variable references $(VAR_NAME) are expanded using the previously defined environment variables in the container and any service environment variables. If a variable cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless of whether the variable exists or not. Defaults to "".'
                          type: string
                        valueFrom:
                          description: Source for the environment variable's value. Cannot be used if value is not empty.
                          properties:
                            configMapKeyRef:
                              description: Selects a key of a ConfigMap.
                              properties:
                                key:
                                  description: The key to select.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the ConfigMap or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                            fieldRef:
                              description: 'Selects a field of the pod: supports metadata.name, metadata.namespace, `metadata.labels[''<KEY>'']`, `metadata.annotations[''<KEY>'']`, spec.nodeName, spec.serviceAccountName, status.hostIP, status.podIP, status.podIPs.'
                              properties:
                                apiVersion:
                                  description: Version of the schema the FieldPath is written in terms of, defaults to "v1".
                                  type: string
                                fieldPath:
                                  description: Path of the field to select in the specified API version.
                                  type: string
                              required:
                              - fieldPath
                              type: object
                            resourceFieldRef:
                              description: 'Selects a resource of the container: only resources limits and requests (limits.cpu, limits.memory, limits.ephemeral-storage, requests.cpu, requests.memory and requests.ephemeral-storage) are currently supported.'
                              properties:
                                containerName:
                                  description: 'Container name: required for volumes, optional for env vars'
                                  type: string
                                divisor:
                                  description: Specifies the output format of the exposed resources, defaults to "1"
                                  nullable: true
                                  x-kubernetes-int-or-string: true
                                resource:
                                  description: 'Required: resource to select'
                                  type: string
                              required:
                              - resource
                              type: object
                            secretKeyRef:
                              description: Selects a key of a secret in the pod's namespace
                              properties:
                                key:
                                  description: The key of the secret to select from.  Must be a valid secret key.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the Secret or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'env must not set LIBPROCESS_IP, LIBPROCESS_PORT, MARATHON_HOSTNAME, MARATHON_MASTER, MARATHON_ZK, MESOS_CGROUPS_ROOT, MESOS_HOSTNAME, MESOS_IP, MESOS_MASTER, MESOS_PORT, MESOS_QUORUM, MESOS_WORK_DIR, MESOS_ZK, POD_NAME, ZOOCFGDIR: the operator derives them from the rest of the spec'
                      rule: self.all(variable, !(variable.name in ["LIBPROCESS_IP", "LIBPROCESS_PORT", "MARATHON_HOSTNAME", "MARATHON_MASTER", "MARATHON_ZK", "MESOS_CGROUPS_ROOT", "MESOS_HOSTNAME", "MESOS_IP", "MESOS_MASTER", "MESOS_PORT", "MESOS_QUORUM", "MESOS_WORK_DIR", "MESOS_ZK", "POD_NAME", "ZOOCFGDIR"]))
                  extraMounts:
                    description: |-
                      Additional files or directories of the node to mount in the slaves, such as a library that the image lacks. With
                      `engine: Pod`, Docker gets them too, so that an app can name a `mountPath` as the `hostPath` of a volume.
                    items:
                      description: A file or directory of the node that is mounted in the slave.
                      properties:
                        hostPath:
                          description: Path on the node.
                          maxLength: 1024
                          minLength: 1
                          type: string
                        mountPath:
                          description: Path in the slave.
                          maxLength: 1024
                          minLength: 1
                          type: string
                        readOnly:
                          description: Whether the slave can only read it. If left out, the slave can also write.
                          type: boolean
                      required:
                      - hostPath
                      - mountPath
                      type: object
                    maxItems: 32
                    type: array
                  hostname:
                    description: |-
                      Address at which Docker publishes the tasks' ports, detected on each node by default. Set it only for slaves on a single
                      node.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  image:
                    default: mesoscloud/mesos-slave:0.28.1-centos-7
                    description: |-
                      Image with `mesos-slave` or `mesos-agent`, configured by `MESOS_*` variables. If it has an `/entrypoint.sh`, that script
                      starts the slave.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  imagePullPolicy:
                    description: When an image is pulled.
                    enum:
                    - Always
                    - IfNotPresent
                    - Never
                    nullable: true
                    type: string
                  imagePullSecrets:
                    description: Secrets with the credentials for the image's registry.
                    items:
                      description: LocalObjectReference contains enough information to let you locate the referenced object inside the same namespace.
                      properties:
                        name:
                          description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                  mem:
                    description: 'Memory in MB that each slave offers to tasks: 1024, or with `engine: Pod` the limit in `resources` minus 128.'
                    format: int64
                    maximum: 16777216.0
                    minimum: 32.0
                    nullable: true
                    type: integer
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Labels of the nodes that can run these pods.
                    type: object
                  perNode:
                    default: 2
                    description: |-
                      Number of slaves on each selected node. With `engine: Node` they share its Docker and its `taskPorts`, so a change replaces
                      all slaves.
                    format: int32
                    maximum: 16.0
                    type: integer
                    x-kubernetes-validations:
                    - message: slaves.perNode must be at least 1
                      rule: self >= 1
                  podEngine:
                    default:
                      image: docker:28.5.2-dind
                    description: |-
                      Docker in the slaves' pods, with `engine: Pod`. It pulls the images of the tasks with the credentials in `imagePullSecrets`.
                      The images are lost when the pod is deleted.
                    properties:
                      image:
                        default: docker:28.5.2-dind
                        description: Image with `dockerd` and a statically linked `docker`, such as the official one.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      registryMirrors:
                        description: URLs of Docker Hub mirrors, tried in this order.
                        items:
                          type: string
                        maxItems: 16
                        type: array
                    type: object
                  podOverrides:
                    description: |-
                      PodTemplateSpec that is merged over the operator's own. Items of lists are matched by their name. Use it for settings that no
                      other field offers: only the names and types of its fields are checked.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  resources:
                    default:
                      limits:
                        memory: 1Gi
                      requests:
                        cpu: 20m
                        memory: 64Mi
                    description: 'CPU and memory of each slave''s pod. With `engine: Pod`, Docker and all tasks share them.'
                    properties:
                      claims:
                        description: |-
                          Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                          This is an alpha field and requires enabling the DynamicResourceAllocation feature gate.

                          This field is immutable. It can only be set for containers.
                        items:
                          description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                          properties:
                            name:
                              description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                              type: string
                            request:
                              description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                      limits:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                      requests:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                    type: object
                  taskPorts:
                    description: |-
                      Ports of each node for tasks, chosen by the operator if left out. The slaves of a node divide them. The operator chooses
                      1,000 ports that no other cloud uses, 29000 to 29999 for the first cloud, and does not change them. If you set this, set
                      both ends: their defaults, 31000 and 32000, are among the ports that Kubernetes uses for Services.
                    nullable: true
                    properties:
                      begin:
                        default: 31000
                        description: The first port.
                        format: int32
                        maximum: 65535.0
                        minimum: 1024.0
                        type: integer
                      end:
                        default: 32000
                        description: The last port.
                        format: int32
                        maximum: 65535.0
                        minimum: 1024.0
                        type: integer
                    type: object
                    x-kubernetes-validations:
                    - message: a port range must not end before it begins
                      rule: self.begin <= self.end
                    - message: 'a port range must have at most 5000 ports: other clouds need some too'
                      rule: self.end - self.begin < 5000
                  tolerations:
                    description: Taints that these pods tolerate.
                    items:
                      description: The pod this Toleration is attached to tolerates any taint that matches the triple <key,value,effect> using the matching operator <operator>.
                      properties:
                        effect:
                          description: Effect indicates the taint effect to match. Empty means match all taint effects. When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: Key is the taint key that the toleration applies to. Empty means match all taint keys. If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                          type: string
                        operator:
                          description: Operator represents a key's relationship to the value. Valid operators are Exists and Equal. Defaults to Equal. Exists is equivalent to wildcard for value, so that a pod can tolerate all taints of a particular category.
                          type: string
                        tolerationSeconds:
                          description: TolerationSeconds represents the period of time the toleration (which must be of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default, it is not set, which means tolerate the taint forever (do not evict). Zero and negative values will be treated as 0 (evict immediately) by the system.
                          format: int64
                          type: integer
                        value:
                          description: Value is the taint value the toleration matches to. If the operator is Exists, the value should be empty, otherwise just a regular string.
                          type: string
                      type: object
                    type: array
                  workDir:
                    default: /var/lib/mesoscloud
                    description: |-
                      Directory for the slaves' state and their tasks' sandboxes (immutable). With `engine: Node`, it is on the node, and
                      has the same path in the slaves' pods, because the node's Docker uses paths in it.
                    maxLength: 256
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: slaves.workDir must be an absolute path without a trailing slash
                      rule: self.matches('^(/[A-Za-z0-9._-]+)+$') && !self.contains('..')
                    - message: 'slaves.workDir cannot change: the slaves would forget the tasks they run'
                      rule: self == oldSelf
                type: object
                x-kubernetes-validations:
                - message: slaves.taskPorts must have at least one port for each slave on a node (perNode)
                  rule: '!has(self.taskPorts) || self.taskPorts.end - self.taskPorts.begin + 1 >= self.perNode'
                - message: 'slaves.basePort + perNode - 1 must not exceed 65535: each slave on a node has its own port'
                  rule: '!has(self.basePort) || self.basePort + self.perNode - 1 <= 65535'
                - message: the slaves' own ports (basePort and following) must be outside taskPorts
                  rule: '!has(self.basePort) || !has(self.taskPorts) || self.basePort > self.taskPorts.end || self.basePort + self.perNode - 1 < self.taskPorts.begin'
              updates:
                default:
                  policy: OnDemand
                  windows: []
                description: |-
                  When the pods of a running cloud are recreated after an upgrade of the operator. Slaves are never recreated automatically,
                  because that stops their tasks.
                properties:
                  policy:
                    default: OnDemand
                    description: |-
                      What starts an update.

                      - `OnDemand`: the command in the condition `UpdateAvailable`.
                      - `Automatic`: the operator. It updates one cloud after another, and begins only with clouds that are ready.
                    enum:
                    - OnDemand
                    - Automatic
                    type: string
                  windows:
                    default: []
                    description: Times at which automatic updates can start, in UTC. If left out, they can start at any time.
                    items:
                      description: Hours in which updates can start. All times are in UTC.
                      properties:
                        days:
                          description: Days on which the window opens, by default every day.
                          items:
                            description: A day of the week.
                            enum:
                            - Monday
                            - Tuesday
                            - Wednesday
                            - Thursday
                            - Friday
                            - Saturday
                            - Sunday
                            type: string
                          maxItems: 7
                          type: array
                        from:
                          description: Time at which the window opens, such as `02:30`.
                          maxLength: 5
                          type: string
                          x-kubernetes-validations:
                          - message: updates.windows.from must be a time of day such as 02:30
                            rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                        hours:
                          description: Hours for which it stays open.
                          format: int32
                          maximum: 24.0
                          minimum: 1.0
                          type: integer
                      required:
                      - from
                      - hours
                      type: object
                    maxItems: 14
                    type: array
                type: object
                x-kubernetes-validations:
                - message: updates.windows require updates.policy Automatic
                  rule: self.policy == 'Automatic' || size(self.windows) == 0
              zookeeper:
                default:
                  image: mesoscloud/zookeeper:3.4.8-centos-7
                  maxSessionTimeout: 4000
                  replicas: 3
                  resources:
                    limits:
                      memory: 512Mi
                    requests:
                      cpu: 75m
                      memory: 192Mi
                  storage:
                    reclaim: Retain
                    size: 1Gi
                  tickTime: 500
                description: ZooKeeper, where Mesos and Marathon elect their leaders and Marathon stores its apps.
                properties:
                  affinity:
                    description: Affinity of these pods, as in a pod's spec.
                    properties:
                      nodeAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      podAntiAffinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  env:
                    description: |-
                      Environment variables of the program. They override those that the operator sets, except the ones that it derives from the
                      rest of the spec.
                    items:
                      description: EnvVar represents an environment variable present in a Container.
                      properties:
                        name:
                          description: Name of the environment variable. Must be a C_IDENTIFIER.
                          type: string
                        value:
                          description: 'Variable references $(VAR_NAME) are expanded using the previously defined environment variables in the container and any service environment variables. If a variable cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless of whether the variable exists or not. Defaults to "".'
                          type: string
                        valueFrom:
                          description: Source for the environment variable's value. Cannot be used if value is not empty.
                          properties:
                            configMapKeyRef:
                              description: Selects a key of a ConfigMap.
                              properties:
                                key:
                                  description: The key to select.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the ConfigMap or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                            fieldRef:
                              description: 'Selects a field of the pod: supports metadata.name, metadata.namespace, `metadata.labels[''<KEY>'']`, `metadata.annotations[''<KEY>'']`, spec.nodeName, spec.serviceAccountName, status.hostIP, status.podIP, status.podIPs.'
                              properties:
                                apiVersion:
                                  description: Version of the schema the FieldPath is written in terms of, defaults to "v1".
                                  type: string
                                fieldPath:
                                  description: Path of the field to select in the specified API version.
                                  type: string
                              required:
                              - fieldPath
                              type: object
                            resourceFieldRef:
                              description: 'Selects a resource of the container: only resources limits and requests (limits.cpu, limits.memory, limits.ephemeral-storage, requests.cpu, requests.memory and requests.ephemeral-storage) are currently supported.'
                              properties:
                                containerName:
                                  description: 'Container name: required for volumes, optional for env vars'
                                  type: string
                                divisor:
                                  description: Specifies the output format of the exposed resources, defaults to "1"
                                  nullable: true
                                  x-kubernetes-int-or-string: true
                                resource:
                                  description: 'Required: resource to select'
                                  type: string
                              required:
                              - resource
                              type: object
                            secretKeyRef:
                              description: Selects a key of a secret in the pod's namespace
                              properties:
                                key:
                                  description: The key of the secret to select from.  Must be a valid secret key.
                                  type: string
                                name:
                                  description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                                  type: string
                                optional:
                                  description: Specify whether the Secret or its key must be defined
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'env must not set LIBPROCESS_IP, LIBPROCESS_PORT, MARATHON_HOSTNAME, MARATHON_MASTER, MARATHON_ZK, MESOS_CGROUPS_ROOT, MESOS_HOSTNAME, MESOS_IP, MESOS_MASTER, MESOS_PORT, MESOS_QUORUM, MESOS_WORK_DIR, MESOS_ZK, POD_NAME, ZOOCFGDIR: the operator derives them from the rest of the spec'
                      rule: self.all(variable, !(variable.name in ["LIBPROCESS_IP", "LIBPROCESS_PORT", "MARATHON_HOSTNAME", "MARATHON_MASTER", "MARATHON_ZK", "MESOS_CGROUPS_ROOT", "MESOS_HOSTNAME", "MESOS_IP", "MESOS_MASTER", "MESOS_PORT", "MESOS_QUORUM", "MESOS_WORK_DIR", "MESOS_ZK", "POD_NAME", "ZOOCFGDIR"]))
                  image:
                    default: mesoscloud/zookeeper:3.4.8-centos-7
                    description: Image with `zkServer.sh` on its PATH, such as the official one.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  imagePullPolicy:
                    description: When an image is pulled.
                    enum:
                    - Always
                    - IfNotPresent
                    - Never
                    nullable: true
                    type: string
                  imagePullSecrets:
                    description: Secrets with the credentials for the image's registry.
                    items:
                      description: LocalObjectReference contains enough information to let you locate the referenced object inside the same namespace.
                      properties:
                        name:
                          description: 'Name of the referent. This field is effectively required, but due to backwards compatibility is allowed to be empty. Instances of this type with an empty value here are almost certainly wrong. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names'
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                  maxSessionTimeout:
                    default: 4000
                    description: |-
                      Maximum session timeout in milliseconds: when a node is lost, its leader is replaced after this time. Mesos 0.28.1 always
                      requests 10 s, so this setting shortens its sessions. Marathon 1.6 and newer, as the tag of its image shows, gets at least
                      10 s, because it exits when ZooKeeper does not respond for two thirds of its session.
                    format: int32
                    maximum: 60000.0
                    minimum: 1000.0
                    type: integer
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Labels of the nodes that can run these pods.
                    type: object
                  podOverrides:
                    description: |-
                      PodTemplateSpec that is merged over the operator's own. Items of lists are matched by their name. Use it for settings that no
                      other field offers: only the names and types of its fields are checked.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    default: 3
                    description: |-
                      Number of servers, which must be odd and cannot change from 1 to more or back. An even number tolerates no more failures
                      than the odd number below it.
                    format: int32
                    maximum: 9.0
                    type: integer
                    x-kubernetes-validations:
                    - message: zookeeper.replicas must be at least 1
                      rule: self >= 1
                    - message: 'zookeeper.replicas must be odd (1, 3, 5 ...): one more member makes the quorum larger, not safer'
                      rule: self % 2 == 1
                    - message: 'zookeeper.replicas cannot change between 1 and more: a single server has no quorum, and the new members could elect a leader that lacks its data'
                      rule: (self == 1) == (oldSelf == 1)
                  resources:
                    default:
                      limits:
                        memory: 512Mi
                      requests:
                        cpu: 75m
                        memory: 192Mi
                    description: CPU and memory of each server. Half of the memory limit becomes the Java heap.
                    properties:
                      claims:
                        description: |-
                          Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                          This is an alpha field and requires enabling the DynamicResourceAllocation feature gate.

                          This field is immutable. It can only be set for containers.
                        items:
                          description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                          properties:
                            name:
                              description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                              type: string
                            request:
                              description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                      limits:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                      requests:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a Kubernetes quantity, such as 500m, 2 or 1Gi
                            rule: isQuantity(self) || !('%s'.format([self]) in [self])
                        description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        maxProperties: 16
                        type: object
                    type: object
                  storage:
                    default:
                      reclaim: Retain
                      size: 1Gi
                    description: Volume of each server.
                    properties:
                      reclaim:
                        default: Retain
                        description: |-
                          What happens to the volumes when the cloud is deleted or scaled down.

                          - `Retain`: they stay, and a new cloud with the same name uses them again.
                          - `Delete`: they are deleted.

                          When a new member takes the place of a removed one, the old volume is always deleted. A change takes effect as soon as
                          `status.observedGeneration` has reached it, even in a paused cloud.
                        enum:
                        - Retain
                        - Delete
                        type: string
                      size:
                        default: 1Gi
                        description: Size of each volume. Smaller volumes are enlarged if their StorageClass allows it; larger ones stay as they are.
                        maxLength: 32
                        minLength: 1
                        type: string
                      storageClassName:
                        description: StorageClass of the volumes (immutable). If left out, the cluster's default class is used.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: storage.size must be a quantity above 0, such as 1Gi
                      rule: isQuantity(self.size) && quantity(self.size).isGreaterThan(quantity('0'))
                    - message: 'storage.storageClassName cannot change: existing volumes stay in their class'
                      rule: has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)
                  tickTime:
                    default: 500
                    description: ZooKeeper's heartbeat in milliseconds. It also limits how precisely expired sessions are detected.
                    format: int32
                    maximum: 10000.0
                    minimum: 200.0
                    type: integer
                  tolerations:
                    description: Taints that these pods tolerate.
                    items:
                      description: The pod this Toleration is attached to tolerates any taint that matches the triple <key,value,effect> using the matching operator <operator>.
                      properties:
                        effect:
                          description: Effect indicates the taint effect to match. Empty means match all taint effects. When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: Key is the taint key that the toleration applies to. Empty means match all taint keys. If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                          type: string
                        operator:
                          description: Operator represents a key's relationship to the value. Valid operators are Exists and Equal. Defaults to Equal. Exists is equivalent to wildcard for value, so that a pod can tolerate all taints of a particular category.
                          type: string
                        tolerationSeconds:
                          description: TolerationSeconds represents the period of time the toleration (which must be of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default, it is not set, which means tolerate the taint forever (do not evict). Zero and negative values will be treated as 0 (evict immediately) by the system.
                          format: int64
                          type: integer
                        value:
                          description: Value is the taint value the toleration matches to. If the operator is Exists, the value should be empty, otherwise just a regular string.
                          type: string
                      type: object
                    type: array
                type: object
                x-kubernetes-validations:
                - message: zookeeper.maxSessionTimeout must be at least twice tickTime, the shortest session ZooKeeper grants
                  rule: self.maxSessionTimeout >= 2 * self.tickTime
            type: object
            x-kubernetes-validations:
            - message: 'masters.zkPath and marathon.zkPath must differ, and neither may be inside the other: Mesos treats every numbered node below its path as a candidate'
              rule: '!(self.masters.zkPath + ''/'').startsWith(self.marathon.zkPath + ''/'') && !(self.marathon.zkPath + ''/'').startsWith(self.masters.zkPath + ''/'')'
            - message: 'proxies.service.nodePorts must be outside slaves.taskPorts: a task could get the same port of the node'
              rule: '!has(self.slaves.taskPorts) || (!has(self.proxies.service.nodePorts.mesos) || self.proxies.service.nodePorts.mesos < self.slaves.taskPorts.begin || self.proxies.service.nodePorts.mesos > self.slaves.taskPorts.end) && (!has(self.proxies.service.nodePorts.marathon) || self.proxies.service.nodePorts.marathon < self.slaves.taskPorts.begin || self.proxies.service.nodePorts.marathon > self.slaves.taskPorts.end) && (!has(self.proxies.service.nodePorts.zookeeper) || self.proxies.service.nodePorts.zookeeper < self.slaves.taskPorts.begin || self.proxies.service.nodePorts.zookeeper > self.slaves.taskPorts.end)'
            - message: 'a cloud with spec.external has no members of its own: remove zookeeper, masters, marathon and slaves'
              rule: '!has(self.external) || !has(self.zookeeper.affinity) && !has(self.zookeeper.env) && self.zookeeper.image == "mesoscloud/zookeeper:3.4.8-centos-7" && !has(self.zookeeper.imagePullPolicy) && !has(self.zookeeper.imagePullSecrets) && self.zookeeper.maxSessionTimeout == 4000 && !has(self.zookeeper.nodeSelector) && !has(self.zookeeper.podOverrides) && self.zookeeper.replicas == 3 && !has(self.zookeeper.resources.claims) && has(self.zookeeper.resources.limits) && size(self.zookeeper.resources.limits) == 1 && ''memory'' in self.zookeeper.resources.limits && self.zookeeper.resources.limits[''memory''] == "512Mi" && has(self.zookeeper.resources.requests) && size(self.zookeeper.resources.requests) == 2 && ''cpu'' in self.zookeeper.resources.requests && self.zookeeper.resources.requests[''cpu''] == "75m" && ''memory'' in self.zookeeper.resources.requests && self.zookeeper.resources.requests[''memory''] == "192Mi" && self.zookeeper.storage.reclaim == "Retain" && self.zookeeper.storage.size == "1Gi" && !has(self.zookeeper.storage.storageClassName) && self.zookeeper.tickTime == 500 && !has(self.zookeeper.tolerations) && !has(self.masters.affinity) && !has(self.masters.env) && self.masters.guard == true && self.masters.image == "mesoscloud/mesos-master:0.28.1-centos-7" && !has(self.masters.imagePullPolicy) && !has(self.masters.imagePullSecrets) && !has(self.masters.nodeSelector) && !has(self.masters.podOverrides) && self.masters.replicas == 3 && !has(self.masters.resources.claims) && has(self.masters.resources.limits) && size(self.masters.resources.limits) == 1 && ''memory'' in self.masters.resources.limits && self.masters.resources.limits[''memory''] == "1Gi" && has(self.masters.resources.requests) && size(self.masters.resources.requests) == 2 && ''cpu'' in self.masters.resources.requests && self.masters.resources.requests[''cpu''] == "100m" && ''memory'' in self.masters.resources.requests && self.masters.resources.requests[''memory''] == "64Mi" && self.masters.storage.reclaim == "Retain" && self.masters.storage.size == "1Gi" && !has(self.masters.storage.storageClassName) && !has(self.masters.tolerations) && self.masters.zkPath == "/mesos/my_mesos" && !has(self.marathon.affinity) && !has(self.marathon.appSecrets) && !has(self.marathon.env) && self.marathon.image == "mesoscloud/marathon:1.1.1-centos-7" && !has(self.marathon.imagePullPolicy) && !has(self.marathon.imagePullSecrets) && !has(self.marathon.implementation) && !has(self.marathon.nodeSelector) && !has(self.marathon.podOverrides) && self.marathon.replicas == 2 && !has(self.marathon.resources.claims) && has(self.marathon.resources.limits) && size(self.marathon.resources.limits) == 1 && ''memory'' in self.marathon.resources.limits && self.marathon.resources.limits[''memory''] == "1Gi" && has(self.marathon.resources.requests) && size(self.marathon.resources.requests) == 2 && ''cpu'' in self.marathon.resources.requests && self.marathon.resources.requests[''cpu''] == "50m" && ''memory'' in self.marathon.resources.requests && self.marathon.resources.requests[''memory''] == "384Mi" && self.marathon.taskUser == "root" && !has(self.marathon.tolerations) && self.marathon.zkPath == "/marathon/my_marathon" && !has(self.slaves.affinity) && !has(self.slaves.attributes) && !has(self.slaves.basePort) && !has(self.slaves.clusterDns) && self.slaves.containerizers == ["docker","mesos"] && !has(self.slaves.cpus) && !has(self.slaves.disk) && self.slaves.dockerClient.image == "docker:28.5.2-cli" && self.slaves.engine == "Node" && !has(self.slaves.env) && !has(self.slaves.extraMounts) && !has(self.slaves.hostname) && self.slaves.image == "mesoscloud/mesos-slave:0.28.1-centos-7" && !has(self.slaves.imagePullPolicy) && !has(self.slaves.imagePullSecrets) && !has(self.slaves.mem) && !has(self.slaves.nodeSelector) && self.slaves.perNode == 2 && self.slaves.podEngine.image == "docker:28.5.2-dind" && !has(self.slaves.podEngine.registryMirrors) && !has(self.slaves.podOverrides) && !has(self.slaves.resources.claims) && has(self.slaves.resources.limits) && size(self.slaves.resources.limits) == 1 && ''memory'' in self.slaves.resources.limits && self.slaves.resources.limits[''memory''] == "1Gi" && has(self.slaves.resources.requests) && size(self.slaves.resources.requests) == 2 && ''cpu'' in self.slaves.resources.requests && self.slaves.resources.requests[''cpu''] == "20m" && ''memory'' in self.slaves.resources.requests && self.slaves.resources.requests[''memory''] == "64Mi" && !has(self.slaves.taskPorts) && !has(self.slaves.tolerations) && self.slaves.workDir == "/var/lib/mesoscloud"'
            - message: 'spec.external can be neither added to a cloud nor removed from it: create another MesosCloud'
              rule: has(self.external) == has(oldSelf.external)
          status:
            default:
              observedGeneration: -1
            description: The state of a cloud as the operator last saw it.
            nullable: true
            properties:
              backup:
                description: The results of the backups of `spec.backup`.
                nullable: true
                properties:
                  lastFailure:
                    description: The last backup that failed.
                    nullable: true
                    properties:
                      message:
                        description: The archive and what it contains, or the error and its remedy.
                        type: string
                      time:
                        description: When the backup finished.
                        format: date-time
                        type: string
                    required:
                    - message
                    - time
                    type: object
                  lastSuccess:
                    description: The last backup that succeeded.
                    nullable: true
                    properties:
                      message:
                        description: The archive and what it contains, or the error and its remedy.
                        type: string
                      time:
                        description: When the backup finished.
                        format: date-time
                        type: string
                    required:
                    - message
                    - time
                    type: object
                type: object
              conditions:
                description: |-
                  Conditions of the cloud (`Ready`, `Reconciling`, `Stalled`, `UpdateAvailable`) and of its components. Each problem has a
                  reason, and its message says what to do: <https://github.com/mesoscloud/operator/blob/HEAD/docs/conditions.md>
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
              endpoints:
                description: |-
                  Addresses of members, proxies and the first hundred slaves. This command lists all slaves:
                  `kubectl get pods -o wide -l app.kubernetes.io/component=slave`.
                items:
                  description: An address of the cloud.
                  properties:
                    address:
                      description: IP address.
                      type: string
                    component:
                      description: 'Component: `zookeeper`, `master`, `marathon`, `slave`, `mesos-proxy`, `marathon-proxy`, `zk-proxy` or `apps-proxy`.'
                      type: string
                    name:
                      description: Name of the member, which is also the name of its Service or pod.
                      type: string
                    nodePort:
                      description: Its port on every node, if it has one.
                      format: int32
                      nullable: true
                      type: integer
                    port:
                      description: TCP port.
                      format: int32
                      type: integer
                  required:
                  - address
                  - component
                  - name
                  - port
                  type: object
                type: array
              frameworkId:
                description: |-
                  The id of Marathon's framework in Mesos. If Marathon has a different id while this framework still has tasks, Marathon has
                  lost its state.
                nullable: true
                type: string
              leaders:
                default: {}
                description: Leaders of Mesos, Marathon and ZooKeeper, and when they became leaders.
                properties:
                  marathon:
                    description: The leading Marathon.
                    nullable: true
                    properties:
                      address:
                        description: Its address, as `host:port`.
                        type: string
                      name:
                        description: Name of its pod.
                        type: string
                      since:
                        description: When the operator first saw it lead.
                        format: date-time
                        nullable: true
                        type: string
                    required:
                    - address
                    - name
                    type: object
                  mesos:
                    description: The leading Mesos master.
                    nullable: true
                    properties:
                      address:
                        description: Its address, as `host:port`.
                        type: string
                      name:
                        description: Name of its pod.
                        type: string
                      since:
                        description: When the operator first saw it lead.
                        format: date-time
                        nullable: true
                        type: string
                    required:
                    - address
                    - name
                    type: object
                  zookeeper:
                    description: The leading ZooKeeper member.
                    nullable: true
                    properties:
                      address:
                        description: Its address, as `host:port`.
                        type: string
                      name:
                        description: Name of its pod.
                        type: string
                      since:
                        description: When the operator first saw it lead.
                        format: date-time
                        nullable: true
                        type: string
                    required:
                    - address
                    - name
                    type: object
                type: object
              marathon:
                default:
                  desired: 0
                  outdated: 0
                  ready: 0
                  summary: ''
                  updated: 0
                description: Number of Marathons.
                properties:
                  desired:
                    description: Members that should run.
                    format: int32
                    type: integer
                  outdated:
                    default: 0
                    description: Members that still run an older spec.
                    format: int32
                    type: integer
                  ready:
                    description: Members that are ready.
                    format: int32
                    type: integer
                  summary:
                    description: Ready and desired members, such as `2/3`.
                    type: string
                  updated:
                    description: Members that run the current spec.
                    format: int32
                    type: integer
                required:
                - desired
                - ready
                - summary
                - updated
                type: object
              masters:
                default:
                  desired: 0
                  outdated: 0
                  ready: 0
                  summary: ''
                  updated: 0
                description: Number of masters.
                properties:
                  desired:
                    description: Members that should run.
                    format: int32
                    type: integer
                  outdated:
                    default: 0
                    description: Members that still run an older spec.
                    format: int32
                    type: integer
                  ready:
                    description: Members that are ready.
                    format: int32
                    type: integer
                  summary:
                    description: Ready and desired members, such as `2/3`.
                    type: string
                  updated:
                    description: Members that run the current spec.
                    format: int32
                    type: integer
                required:
                - desired
                - ready
                - summary
                - updated
                type: object
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              proxies:
                default:
                  desired: 0
                  outdated: 0
                  ready: 0
                  summary: ''
                  updated: 0
                description: Number of proxy pods.
                properties:
                  desired:
                    description: Members that should run.
                    format: int32
                    type: integer
                  outdated:
                    default: 0
                    description: Members that still run an older spec.
                    format: int32
                    type: integer
                  ready:
                    description: Members that are ready.
                    format: int32
                    type: integer
                  summary:
                    description: Ready and desired members, such as `2/3`.
                    type: string
                  updated:
                    description: Members that run the current spec.
                    format: int32
                    type: integer
                required:
                - desired
                - ready
                - summary
                - updated
                type: object
              revision:
                description: |-
                  Image of the operator that created the cloud's pods. While the condition `UpdateAvailable` is true, some pods may be from
                  another one.
                nullable: true
                type: string
              slaves:
                default:
                  desired: 0
                  outdated: 0
                  ready: 0
                  summary: ''
                  updated: 0
                description: Number of slaves.
                properties:
                  desired:
                    description: Members that should run.
                    format: int32
                    type: integer
                  outdated:
                    default: 0
                    description: Members that still run an older spec.
                    format: int32
                    type: integer
                  ready:
                    description: Members that are ready.
                    format: int32
                    type: integer
                  summary:
                    description: Ready and desired members, such as `2/3`.
                    type: string
                  updated:
                    description: Members that run the current spec.
                    format: int32
                    type: integer
                required:
                - desired
                - ready
                - summary
                - updated
                type: object
              takeover:
                description: How far a takeover of the original Marathon has come.
                enum:
                - TakingOver
                - Completed
                - Reverting
                nullable: true
                type: string
              zookeeper:
                default:
                  desired: 0
                  outdated: 0
                  ready: 0
                  summary: ''
                  updated: 0
                description: Number of ZooKeeper servers.
                properties:
                  desired:
                    description: Members that should run.
                    format: int32
                    type: integer
                  outdated:
                    default: 0
                    description: Members that still run an older spec.
                    format: int32
                    type: integer
                  ready:
                    description: Members that are ready.
                    format: int32
                    type: integer
                  summary:
                    description: Ready and desired members, such as `2/3`.
                    type: string
                  updated:
                    description: Members that run the current spec.
                    format: int32
                    type: integer
                required:
                - desired
                - ready
                - summary
                - updated
                type: object
            type: object
        required:
        - spec
        title: MesosCloud
        type: object
        x-kubernetes-validations:
        - message: metadata.name must start with a letter, contain only a-z, 0-9 and '-', and have at most 40 characters, because Services and pods are named after it
          rule: self.metadata.name.matches('^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$')
        - message: 'marathon.implementation cannot change to the original, which has never had this cloud''s apps: create a second cloud with the original, and move the apps there with `kubectl mesos export`'
          rule: has(self.spec) && has(self.spec.marathon) && has(self.spec.marathon.implementation) && self.spec.marathon.implementation == 'MesosCloud' || !(has(oldSelf.spec) && has(oldSelf.spec.marathon) && has(oldSelf.spec.marathon.implementation) && oldSelf.spec.marathon.implementation == 'MesosCloud') || has(oldSelf.status) && has(oldSelf.status.takeover)
    served: true
    storage: true
    subresources:
      status: {}
