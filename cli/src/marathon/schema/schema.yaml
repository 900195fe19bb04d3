# The fields of Marathon's apps and pods at every depth, with what each of them contains:
#   text, number, whole (a whole number), flag (true or false), variable (a text or a secret), any
# Marathon 1.1 does not support those that are `newer`. Those that are `lost` have no equivalent in Kubernetes.
app:
  id: text
  cmd: text
  args: [text]
  user: text
  env: {"*": variable}
  secrets: newer any
  labels: {"*": text}
  instances: whole
  cpus: number
  mem: number
  disk: number
  gpus: newer whole
  resourceLimits: newer any
  acceptedResourceRoles: [text]
  role: newer lost any
  constraints: [[text]]
  dependencies: [text]
  executor: lost text
  tty: newer lost any
  storeUrls: lost any
  uris: [text]
  fetch: &fetch
  - uri: text
    extract: flag
    executable: flag
    cache: flag
    destPath: newer text
  networks: &networks
  - mode: text
    name: text
    labels: lost any
  ipAddress:
    networkName: newer text
    groups: lost any
    labels: lost any
    discovery:
      ports:
      - number: whole
        protocol: text
        name: text
        labels: {"*": text}
  requirePorts: flag
  ports: [whole]
  portDefinitions:
  - port: whole
    protocol: text
    name: text
    labels: {"*": text}
  container:
    type: text
    portMappings: &mappings
    - containerPort: whole
      hostPort: whole
      servicePort: whole
      protocol: text
      name: text
      labels: {"*": text}
      networkNames: newer lost any
    docker:
      image: text
      network: text
      portMappings: *mappings
      privileged: flag
      forcePullImage: flag
      parameters:
      - key: text
        value: text
      credential: newer any
      pullConfig: newer any
    volumes:
    - containerPath: text
      hostPath: text
      mode: text
      secret: newer any
      persistent: &persistent
        size: whole
        type: newer lost any
        maxSize: newer lost any
        profileName: newer lost any
        constraints: newer lost any
      external:
        name: text
        provider: text
        size: whole
        options: {"*": text}
        shared: newer any
    appc: newer lost any
    linuxInfo: newer lost any
  healthChecks:
  - protocol: text
    path: text
    port: whole
    portIndex: whole
    command: {value: text}
    gracePeriodSeconds: whole
    intervalSeconds: whole
    timeoutSeconds: whole
    maxConsecutiveFailures: whole
    ignoreHttp1xx: flag
    delaySeconds: newer whole
    ipProtocol: newer any
  readinessChecks:
  - name: text
    protocol: text
    path: text
    portName: text
    intervalSeconds: whole
    timeoutSeconds: whole
    httpStatusCodesForReady: [whole]
    preserveLastResponse: flag
  upgradeStrategy: &upgrade
    minimumHealthCapacity: number
    maximumOverCapacity: number
  residency:
    relaunchEscalationTimeoutSeconds: whole
    taskLostBehavior: text
  taskKillGracePeriodSeconds: newer whole
  killSelection: newer lost any
  unreachableStrategy: newer any
  backoffSeconds: lost number
  backoffFactor: lost number
  # Kubernetes restarts a container after five minutes at the latest, which cannot be changed.
  maxLaunchDelaySeconds: number
pod:
  id: text
  user: text
  environment: &environment {"*": variable}
  secrets: any
  labels: &labels {"*": text}
  version: any
  containers:
  - name: text
    user: text
    environment: *environment
    labels: *labels
    exec:
      command: &command
        shell: text
        argv: [text]
      overrideEntrypoint: flag
    image:
      kind: text
      id: text
      forcePull: flag
      pullConfig: any
      labels: any
    resources:
      cpus: number
      mem: number
      disk: number
      gpus: whole
    resourceLimits: any
    endpoints:
    - name: text
      containerPort: whole
      hostPort: whole
      protocol: [text]
      labels: *labels
      networkNames: lost any
    volumeMounts:
    - name: text
      mountPath: text
      readOnly: flag
    artifacts: *fetch
    healthCheck:
      http:
        endpoint: text
        path: text
        scheme: text
      tcp: {endpoint: text}
      exec: {command: *command}
      gracePeriodSeconds: whole
      intervalSeconds: whole
      timeoutSeconds: whole
      maxConsecutiveFailures: whole
      delaySeconds: whole
    check: lost any
    lifecycle: {killGracePeriodSeconds: number}
    tty: lost any
    linuxInfo: lost any
  volumes:
  - name: text
    host: text
    secret: any
    persistent: *persistent
  networks: *networks
  scaling:
    kind: text
    instances: whole
  scheduling:
    placement:
      constraints:
      - fieldName: text
        operator: text
        value: text
      acceptedResourceRoles: [text]
    upgrade: *upgrade
    unreachableStrategy: any
    backoff: lost any
    killSelection: lost any
  executorResources: any
