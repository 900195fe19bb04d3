# What users had with the first release, 0.1.0 (commit 1897a50). The tests in this folder compare it with the sources of today.
# - fields: what `add_fields` in main.rs returns for the definitions in its crds/. Two defaults are left out, `readOnly` and `days`: the
#   operator applies them instead of the API server (`crds/tests/generated.rs`).
# - commands: what `add` in commands.rs returns for its two programs. Two defaults are left out: `run --listen` includes IPv6 by now, and
#   `render --operator-image` has the version.
# - names and metrics: the strings in its sources.

commands:
  kubectl mesos: [--cloud, --context, --namespace, -c, -n]
  kubectl mesos apps: []
  kubectl mesos convert: [--marathon, <apps>]
  kubectl mesos drain: [--force, --undo, <node>, <node> is required]
  kubectl mesos export: [--marathon]
  kubectl mesos leader: []
  kubectl mesos logs: [--follow, --previous, --stderr, -f, -p, <app>, <app> is required]
  kubectl mesos restart: [<app>, <app> is required]
  kubectl mesos status: [--watch, -w]
  kubectl mesos ui: [--all-namespaces, -A]
  kubectl mesos verify: [--image, --port, --port by default 80]
  mesoscloud-operator: [--log, --log $MESOSCLOUD_LOG, "--log by default info,zookeeper_client=warn", --log-format,
    --log-format $MESOSCLOUD_LOG_FORMAT, --log-format by default human, --log-format human, --log-format json]
  mesoscloud-operator crd: []
  mesoscloud-operator guard: []
  mesoscloud-operator guard marathon: [--host, --ip, --ip $POD_IP, --ip is required, --path, --path is required, --zookeeper,
    --zookeeper is required]
  mesoscloud-operator guard master: [--host, --ip, --ip $POD_IP, --ip is required, --path, --path is required, --zookeeper,
    --zookeeper is required]
  mesoscloud-operator guard slave: [--docker-socket, --docker-socket $MESOSCLOUD_DOCKER_SOCKET, --docker-socket is required, --ip,
    --ip $MESOS_IP, --ip is required, --port, --port $MESOS_PORT, --port is required, --work-dir, --work-dir $MESOS_WORK_DIR,
    --work-dir is required]
  mesoscloud-operator guard zookeeper: [--errors, --errors is required, --ip, --ip $POD_IP, --ip is required]
  mesoscloud-operator preflight: []
  mesoscloud-operator preflight check: [--attributes, --attributes $MESOS_ATTRIBUTES, "--attributes by default ", --containerizers,
    --containerizers $MESOS_CONTAINERIZERS, --docker-socket, --docker-socket $MESOSCLOUD_DOCKER_SOCKET, --docker-socket is required,
    --hostname, --hostname $MESOSCLOUD_HOSTNAME, --node-ip, --node-ip $MESOSCLOUD_NODE_IP, --node-ip is required, --port,
    --port $MESOS_PORT, --port is required, --resources, --resources $MESOS_RESOURCES, --resources is required, --run-dir,
    --run-dir $MESOSCLOUD_RUN_DIR, --run-dir is required, --termination-log, --termination-log by default /dev/termination-log,
    --work-dir, --work-dir $MESOS_WORK_DIR, --work-dir is required]
  mesoscloud-operator preflight credentials: [--to, --to is required]
  mesoscloud-operator preflight docker-client: [--to, --to is required]
  mesoscloud-operator preflight engine: [--socket, --socket is required]
  mesoscloud-operator preflight install: [--to, --to is required]
  mesoscloud-operator preflight leave: []
  mesoscloud-operator preflight registered: [--ip, --ip $MESOS_IP, --ip is required, --port, --port $MESOS_PORT, --port is required]
  # By now it also requires the last three, whose variables slaves' pods have always had.
  mesoscloud-operator preflight start: [--run-dir, --run-dir $MESOSCLOUD_RUN_DIR, --run-dir is required, <args>,
    --ip is required, --port is required, --work-dir is required]
  mesoscloud-operator preflight start-engine: [<args>]
  mesoscloud-operator proxy-agent: [--certificate, --config-map, --config-map is required, --listen, "--listen by default 0.0.0.0:9102",
    --namespace, --namespace is required, --run-dir, --run-dir by default /run/haproxy, --users]
  mesoscloud-operator render: [--cluster-domain, --cluster-domain $MESOSCLOUD_CLUSTER_DOMAIN, --cluster-domain by default cluster.local,
    --operator-image, --operator-image $MESOSCLOUD_OPERATOR_IMAGE, --operator-namespace, --operator-namespace $POD_NAMESPACE,
    --operator-namespace by default mesoscloud-system, <file>, <file> is required]
  mesoscloud-operator run: [--cluster-domain, --cluster-domain $MESOSCLOUD_CLUSTER_DOMAIN, --cluster-domain by default cluster.local,
    --concurrent-updates, --concurrent-updates $MESOSCLOUD_CONCURRENT_UPDATES, --concurrent-updates by default 1, --listen,
    --listen $MESOSCLOUD_LISTEN, --operator-image, --operator-image $MESOSCLOUD_OPERATOR_IMAGE, --pod-name, --pod-name $POD_NAME,
    --pod-namespace, --pod-namespace $POD_NAMESPACE, --watch-namespace, --watch-namespace $MESOSCLOUD_WATCH_NAMESPACE]

fields:
  MarathonApp: {type: object, required: [spec]}
  MarathonApp.spec: {type: object, required: [app, cloudRef]}
  MarathonApp.spec.app: {type: object, required: [id], x-kubernetes-preserve-unknown-fields: true}
  MarathonApp.spec.app.args: {type: array}
  "MarathonApp.spec.app.args[]": {type: string}
  MarathonApp.spec.app.cmd: {type: string}
  MarathonApp.spec.app.constraints: {type: array}
  "MarathonApp.spec.app.constraints[]": {type: array}
  "MarathonApp.spec.app.constraints[][]": {type: string}
  MarathonApp.spec.app.container: {type: object, x-kubernetes-preserve-unknown-fields: true}
  MarathonApp.spec.app.cpus: {type: number, minimum: 0}
  MarathonApp.spec.app.dependencies: {type: array}
  "MarathonApp.spec.app.dependencies[]": {type: string}
  MarathonApp.spec.app.disk: {type: number, minimum: 0}
  MarathonApp.spec.app.env: {type: object}
  MarathonApp.spec.app.fetch: {type: array}
  "MarathonApp.spec.app.fetch[]": {type: object, x-kubernetes-preserve-unknown-fields: true}
  MarathonApp.spec.app.healthChecks: {type: array}
  "MarathonApp.spec.app.healthChecks[]": {type: object, x-kubernetes-preserve-unknown-fields: true}
  MarathonApp.spec.app.id: {type: string, maxLength: 1024, pattern: "^/?[a-z0-9]([-a-z0-9.]*[a-z0-9])?(/[a-z0-9]([-a-z0-9.]*[a-z0-9])?)*$"}
  MarathonApp.spec.app.instances: {type: integer, default: 1, minimum: 0}
  MarathonApp.spec.app.labels: {type: object}
  "MarathonApp.spec.app.labels.*": {type: string}
  MarathonApp.spec.app.mem: {type: number, minimum: 0}
  MarathonApp.spec.app.upgradeStrategy: {type: object, x-kubernetes-preserve-unknown-fields: true}
  MarathonApp.spec.app.uris: {type: array}
  "MarathonApp.spec.app.uris[]": {type: string}
  MarathonApp.spec.app.user: {type: string}
  MarathonApp.spec.cloudRef: {type: object, required: [name]}
  MarathonApp.spec.cloudRef.name: {type: string}
  MarathonApp.spec.configFrom: {type: array, maxItems: 50}
  MarathonApp.spec.deletionPolicy: {type: string, default: Delete, enum: [Delete, Orphan]}
  MarathonApp.spec.drift: {type: string, default: Correct, enum: [Correct, Report]}
  MarathonApp.status: {type: object, nullable: true}
  MarathonApp.status.addresses: {type: array}
  "MarathonApp.status.addresses[]": {type: string}
  MarathonApp.status.conditions: {type: array}
  MarathonApp.status.healthy: {type: integer, default: 0}
  MarathonApp.status.instances: {type: integer, default: 0}
  MarathonApp.status.lastFailure: {type: object, nullable: true}
  MarathonApp.status.lastFailure.host: {type: string, default: ""}
  MarathonApp.status.lastFailure.message: {type: string, default: ""}
  MarathonApp.status.lastFailure.taskId: {type: string, default: ""}
  MarathonApp.status.lastFailure.timestamp: {type: string, default: ""}
  MarathonApp.status.observedGeneration: {type: integer, nullable: true}
  MarathonApp.status.selector: {type: string, default: ""}
  MarathonApp.status.staged: {type: integer, default: 0}
  MarathonApp.status.summary: {type: string, default: ""}
  MarathonApp.status.version: {type: string, default: ""}
  MesosCloud: {type: object, required: [spec]}
  MesosCloud.spec: {type: object}
  MesosCloud.spec.marathon: {type: object}
  MesosCloud.spec.marathon.affinity: {type: object}
  MesosCloud.spec.marathon.env: {type: array}
  MesosCloud.spec.marathon.image: {type: string, default: "mesoscloud/marathon:1.1.1-centos-7", minLength: 1, maxLength: 1024}
  MesosCloud.spec.marathon.imagePullPolicy: {type: string, enum: [Always, IfNotPresent, Never], nullable: true}
  MesosCloud.spec.marathon.imagePullSecrets: {type: array}
  MesosCloud.spec.marathon.nodeSelector: {type: object}
  "MesosCloud.spec.marathon.nodeSelector.*": {type: string}
  MesosCloud.spec.marathon.podOverrides: {type: object, x-kubernetes-preserve-unknown-fields: true}
  MesosCloud.spec.marathon.replicas: {type: integer, default: 2, maximum: 9}
  MesosCloud.spec.marathon.resources: {type: object, default: {limits: {memory: "1Gi"}, requests: {cpu: "50m", memory: "384Mi"}}}
  MesosCloud.spec.marathon.taskUser: {type: string, default: root, minLength: 1, maxLength: 32}
  MesosCloud.spec.marathon.tolerations: {type: array}
  MesosCloud.spec.marathon.zkPath: {type: string, default: /marathon/my_marathon, minLength: 2, maxLength: 128}
  MesosCloud.spec.masters: {type: object}
  MesosCloud.spec.masters.affinity: {type: object}
  MesosCloud.spec.masters.env: {type: array}
  MesosCloud.spec.masters.guard: {type: boolean, default: true}
  MesosCloud.spec.masters.image: {type: string, default: "mesoscloud/mesos-master:0.28.1-centos-7", minLength: 1, maxLength: 1024}
  MesosCloud.spec.masters.imagePullPolicy: {type: string, enum: [Always, IfNotPresent, Never], nullable: true}
  MesosCloud.spec.masters.imagePullSecrets: {type: array}
  MesosCloud.spec.masters.nodeSelector: {type: object}
  "MesosCloud.spec.masters.nodeSelector.*": {type: string}
  MesosCloud.spec.masters.podOverrides: {type: object, x-kubernetes-preserve-unknown-fields: true}
  MesosCloud.spec.masters.replicas: {type: integer, default: 3, maximum: 9}
  MesosCloud.spec.masters.resources: {type: object, default: {limits: {memory: "1Gi"}, requests: {cpu: "100m", memory: "64Mi"}}}
  MesosCloud.spec.masters.storage: {type: object}
  MesosCloud.spec.masters.storage.reclaim: {type: string, default: Retain, enum: [Retain, Delete]}
  MesosCloud.spec.masters.storage.size: {type: string, default: "1Gi", minLength: 1, maxLength: 32}
  MesosCloud.spec.masters.storage.storageClassName: {type: string, minLength: 1, maxLength: 253, nullable: true}
  MesosCloud.spec.masters.tolerations: {type: array}
  MesosCloud.spec.masters.zkPath: {type: string, default: /mesos/my_mesos, minLength: 2, maxLength: 128}
  MesosCloud.spec.proxies: {type: object}
  MesosCloud.spec.proxies.affinity: {type: object}
  MesosCloud.spec.proxies.certificate: {type: object, nullable: true, required: [name]}
  MesosCloud.spec.proxies.certificate.name: {type: string}
  MesosCloud.spec.proxies.env: {type: array}
  MesosCloud.spec.proxies.from: {type: array, maxItems: 64}
  MesosCloud.spec.proxies.holdTimeout: {type: integer, default: 5000, minimum: 0, maximum: 30000}
  MesosCloud.spec.proxies.image: {type: string, default: "haproxy:3.0.11", minLength: 1, maxLength: 1024}
  MesosCloud.spec.proxies.imagePullPolicy: {type: string, enum: [Always, IfNotPresent, Never], nullable: true}
  MesosCloud.spec.proxies.imagePullSecrets: {type: array}
  MesosCloud.spec.proxies.nodeSelector: {type: object}
  "MesosCloud.spec.proxies.nodeSelector.*": {type: string}
  MesosCloud.spec.proxies.podOverrides: {type: object, x-kubernetes-preserve-unknown-fields: true}
  MesosCloud.spec.proxies.replicas: {type: integer, default: 1, maximum: 9}
  MesosCloud.spec.proxies.resources: {type: object, default: {limits: {memory: "256Mi"}, requests: {cpu: "50m", memory: "32Mi"}}}
  MesosCloud.spec.proxies.service: {type: object}
  MesosCloud.spec.proxies.service.annotations: {type: object}
  "MesosCloud.spec.proxies.service.annotations.*": {type: string}
  MesosCloud.spec.proxies.service.nodePorts: {type: object}
  MesosCloud.spec.proxies.service.nodePorts.marathon: {type: integer, minimum: 1, maximum: 65535, nullable: true}
  MesosCloud.spec.proxies.service.nodePorts.mesos: {type: integer, minimum: 1, maximum: 65535, nullable: true}
  MesosCloud.spec.proxies.service.nodePorts.zookeeper: {type: integer, minimum: 1, maximum: 65535, nullable: true}
  MesosCloud.spec.proxies.service.ports: {type: object}
  MesosCloud.spec.proxies.service.ports.marathon: {type: integer, default: 8080, minimum: 1, maximum: 65535}
  MesosCloud.spec.proxies.service.ports.mesos: {type: integer, default: 5050, minimum: 1, maximum: 65535}
  MesosCloud.spec.proxies.service.ports.zookeeper: {type: integer, default: 2181, minimum: 1, maximum: 65535}
  MesosCloud.spec.proxies.service.type: {type: string, default: ClusterIP, enum: [ClusterIP, NodePort, LoadBalancer]}
  MesosCloud.spec.proxies.tolerations: {type: array}
  MesosCloud.spec.proxies.users: {type: object, nullable: true, required: [name]}
  MesosCloud.spec.proxies.users.name: {type: string}
  MesosCloud.spec.slaves: {type: object}
  MesosCloud.spec.slaves.affinity: {type: object}
  MesosCloud.spec.slaves.attributes: {type: object, maxProperties: 64}
  "MesosCloud.spec.slaves.attributes.*": {type: string, maxLength: 256, pattern: "^[A-Za-z0-9_./-]+$"}
  MesosCloud.spec.slaves.basePort: {type: integer, minimum: 1024, maximum: 65535, nullable: true}
  MesosCloud.spec.slaves.containerizers: {type: array, default: [docker, mesos], minItems: 1, maxItems: 2}
  "MesosCloud.spec.slaves.containerizers[]": {type: string, enum: [docker, mesos]}
  MesosCloud.spec.slaves.cpus: {type: number, minimum: 0.01, maximum: 4096, nullable: true}
  MesosCloud.spec.slaves.disk: {type: integer, minimum: 0, maximum: 1073741824, nullable: true}
  MesosCloud.spec.slaves.dockerClient: {type: object}
  MesosCloud.spec.slaves.dockerClient.image: {type: string, default: "docker:28.5.2-cli", minLength: 1, maxLength: 1024}
  MesosCloud.spec.slaves.engine: {type: string, default: Node, enum: [Node, Pod]}
  MesosCloud.spec.slaves.env: {type: array}
  MesosCloud.spec.slaves.extraMounts: {type: array, maxItems: 32}
  "MesosCloud.spec.slaves.extraMounts[]": {type: object, required: [hostPath, mountPath]}
  "MesosCloud.spec.slaves.extraMounts[].hostPath": {type: string, minLength: 1, maxLength: 1024}
  "MesosCloud.spec.slaves.extraMounts[].mountPath": {type: string, minLength: 1, maxLength: 1024}
  "MesosCloud.spec.slaves.extraMounts[].readOnly": {type: boolean}
  MesosCloud.spec.slaves.hostname: {type: string, minLength: 1, maxLength: 253, nullable: true}
  MesosCloud.spec.slaves.image: {type: string, default: "mesoscloud/mesos-slave:0.28.1-centos-7", minLength: 1, maxLength: 1024}
  MesosCloud.spec.slaves.imagePullPolicy: {type: string, enum: [Always, IfNotPresent, Never], nullable: true}
  MesosCloud.spec.slaves.imagePullSecrets: {type: array}
  MesosCloud.spec.slaves.mem: {type: integer, minimum: 32, maximum: 16777216, nullable: true}
  MesosCloud.spec.slaves.nodeSelector: {type: object}
  "MesosCloud.spec.slaves.nodeSelector.*": {type: string}
  MesosCloud.spec.slaves.perNode: {type: integer, default: 2, maximum: 16}
  MesosCloud.spec.slaves.podEngine: {type: object}
  MesosCloud.spec.slaves.podEngine.image: {type: string, default: "docker:28.5.2-dind", minLength: 1, maxLength: 1024}
  MesosCloud.spec.slaves.podEngine.registryMirrors: {type: array, maxItems: 16}
  "MesosCloud.spec.slaves.podEngine.registryMirrors[]": {type: string}
  MesosCloud.spec.slaves.podOverrides: {type: object, x-kubernetes-preserve-unknown-fields: true}
  MesosCloud.spec.slaves.resources: {type: object, default: {limits: {memory: "1Gi"}, requests: {cpu: "20m", memory: "64Mi"}}}
  MesosCloud.spec.slaves.taskPorts: {type: object, nullable: true}
  MesosCloud.spec.slaves.taskPorts.begin: {type: integer, default: 31000, minimum: 1024, maximum: 65535}
  MesosCloud.spec.slaves.taskPorts.end: {type: integer, default: 32000, minimum: 1024, maximum: 65535}
  MesosCloud.spec.slaves.tolerations: {type: array}
  MesosCloud.spec.slaves.workDir: {type: string, default: /var/lib/mesoscloud, minLength: 2, maxLength: 256}
  MesosCloud.spec.updates: {type: object}
  MesosCloud.spec.updates.policy: {type: string, default: OnDemand, enum: [OnDemand, Automatic]}
  MesosCloud.spec.updates.windows: {type: array, default: [], maxItems: 14}
  "MesosCloud.spec.updates.windows[]": {type: object, required: [from, hours]}
  "MesosCloud.spec.updates.windows[].days": {type: array, maxItems: 7}
  "MesosCloud.spec.updates.windows[].days[]": {type: string, enum: [Monday, Tuesday, Wednesday, Thursday, Friday, Saturday, Sunday]}
  "MesosCloud.spec.updates.windows[].from": {type: string, maxLength: 5}
  "MesosCloud.spec.updates.windows[].hours": {type: integer, minimum: 1, maximum: 24}
  MesosCloud.spec.zookeeper: {type: object}
  MesosCloud.spec.zookeeper.affinity: {type: object}
  MesosCloud.spec.zookeeper.env: {type: array}
  MesosCloud.spec.zookeeper.image: {type: string, default: "mesoscloud/zookeeper:3.4.8-centos-7", minLength: 1, maxLength: 1024}
  MesosCloud.spec.zookeeper.imagePullPolicy: {type: string, enum: [Always, IfNotPresent, Never], nullable: true}
  MesosCloud.spec.zookeeper.imagePullSecrets: {type: array}
  MesosCloud.spec.zookeeper.maxSessionTimeout: {type: integer, default: 4000, minimum: 1000, maximum: 60000}
  MesosCloud.spec.zookeeper.nodeSelector: {type: object}
  "MesosCloud.spec.zookeeper.nodeSelector.*": {type: string}
  MesosCloud.spec.zookeeper.podOverrides: {type: object, x-kubernetes-preserve-unknown-fields: true}
  MesosCloud.spec.zookeeper.replicas: {type: integer, default: 3, maximum: 9}
  MesosCloud.spec.zookeeper.resources: {type: object, default: {limits: {memory: "512Mi"}, requests: {cpu: "75m", memory: "192Mi"}}}
  MesosCloud.spec.zookeeper.storage: {type: object}
  MesosCloud.spec.zookeeper.storage.reclaim: {type: string, default: Retain, enum: [Retain, Delete]}
  MesosCloud.spec.zookeeper.storage.size: {type: string, default: "1Gi", minLength: 1, maxLength: 32}
  MesosCloud.spec.zookeeper.storage.storageClassName: {type: string, minLength: 1, maxLength: 253, nullable: true}
  MesosCloud.spec.zookeeper.tickTime: {type: integer, default: 500, minimum: 200, maximum: 10000}
  MesosCloud.spec.zookeeper.tolerations: {type: array}
  MesosCloud.status: {type: object, nullable: true}
  MesosCloud.status.conditions: {type: array}
  MesosCloud.status.endpoints: {type: array}
  "MesosCloud.status.endpoints[]": {type: object, required: [address, component, name, port]}
  "MesosCloud.status.endpoints[].address": {type: string}
  "MesosCloud.status.endpoints[].component": {type: string}
  "MesosCloud.status.endpoints[].name": {type: string}
  "MesosCloud.status.endpoints[].nodePort": {type: integer, nullable: true}
  "MesosCloud.status.endpoints[].port": {type: integer}
  MesosCloud.status.leaders: {type: object}
  MesosCloud.status.leaders.marathon: {type: object, nullable: true, required: [address, name]}
  MesosCloud.status.leaders.marathon.address: {type: string}
  MesosCloud.status.leaders.marathon.name: {type: string}
  MesosCloud.status.leaders.marathon.since: {type: string, nullable: true}
  MesosCloud.status.leaders.mesos: {type: object, nullable: true, required: [address, name]}
  MesosCloud.status.leaders.mesos.address: {type: string}
  MesosCloud.status.leaders.mesos.name: {type: string}
  MesosCloud.status.leaders.mesos.since: {type: string, nullable: true}
  MesosCloud.status.leaders.zookeeper: {type: object, nullable: true, required: [address, name]}
  MesosCloud.status.leaders.zookeeper.address: {type: string}
  MesosCloud.status.leaders.zookeeper.name: {type: string}
  MesosCloud.status.leaders.zookeeper.since: {type: string, nullable: true}
  MesosCloud.status.marathon: {type: object, required: [desired, ready, summary, updated]}
  MesosCloud.status.marathon.desired: {type: integer}
  MesosCloud.status.marathon.outdated: {type: integer, default: 0}
  MesosCloud.status.marathon.ready: {type: integer}
  MesosCloud.status.marathon.summary: {type: string}
  MesosCloud.status.marathon.updated: {type: integer}
  MesosCloud.status.masters: {type: object, required: [desired, ready, summary, updated]}
  MesosCloud.status.masters.desired: {type: integer}
  MesosCloud.status.masters.outdated: {type: integer, default: 0}
  MesosCloud.status.masters.ready: {type: integer}
  MesosCloud.status.masters.summary: {type: string}
  MesosCloud.status.masters.updated: {type: integer}
  MesosCloud.status.observedGeneration: {type: integer, nullable: true}
  MesosCloud.status.proxies: {type: object, required: [desired, ready, summary, updated]}
  MesosCloud.status.proxies.desired: {type: integer}
  MesosCloud.status.proxies.outdated: {type: integer, default: 0}
  MesosCloud.status.proxies.ready: {type: integer}
  MesosCloud.status.proxies.summary: {type: string}
  MesosCloud.status.proxies.updated: {type: integer}
  MesosCloud.status.revision: {type: string, nullable: true}
  MesosCloud.status.slaves: {type: object, required: [desired, ready, summary, updated]}
  MesosCloud.status.slaves.desired: {type: integer}
  MesosCloud.status.slaves.outdated: {type: integer, default: 0}
  MesosCloud.status.slaves.ready: {type: integer}
  MesosCloud.status.slaves.summary: {type: string}
  MesosCloud.status.slaves.updated: {type: integer}
  MesosCloud.status.zookeeper: {type: object, required: [desired, ready, summary, updated]}
  MesosCloud.status.zookeeper.desired: {type: integer}
  MesosCloud.status.zookeeper.outdated: {type: integer, default: 0}
  MesosCloud.status.zookeeper.ready: {type: integer}
  MesosCloud.status.zookeeper.summary: {type: string}
  MesosCloud.status.zookeeper.updated: {type: integer}

# Names that users' programs compare, set or ask for, by the folder in whose sources they are.
names:
  operator/src:
    # Events that are not named after a condition's reason.
    - LeaderChanged
    - LeaderElected
    - LeaderLost
    - NotReady
    - Resumed
    - RolloutStarted
    - Unreadable
    # Annotations and labels that users set.
    - mesoscloud.io/framework-namespace-of
    - mesoscloud.io/framework-of
    # Reasons of conditions.
    - AppClaimed
    - AppReady
    - ChangedInMarathon
    - Deploying
    - InstancesNotReady
    - NoCloud
    - NoConfig
    - NoMarathon
    - NotRecorded
    - RefusedByMarathon
  common/src:
    # Types of conditions.
    - Ready
    - Reconciling
    - Stalled
    - UpdateAvailable
    - ZooKeeperReady
    - MastersReady
    - MarathonReady
    - SlavesReady
    - ProxiesReady
    # Annotations and labels that users set.
    - mesoscloud.io/paused
    - mesoscloud.io/update
    - mesoscloud.io/update-slaves
    # Reasons of conditions.
    - ApplyFailed
    - CloudReady
    - ComponentReady
    - ComponentsNotReady
    - ContainerConfigFailed
    - CrashLoop
    - Creating
    - DiskFull
    - DockerApiMismatch
    - DockerClientNeeded
    - Evicted
    - HostPortConflict
    - ImagePullFailed
    - InvalidSpec
    - LogLost
    - MadeByAnotherOperator
    - MissingLibrary
    - NoCgroupV1Cpu
    - NoDockerClient
    - NoDockerSocket
    - NoLeader
    - NoSbinInit
    - NotStalled
    - Paused
    - PodsForbidden
    - PreflightFailed
    - Progressing
    - Settled
    - TasksCannotRun
    - TasksEnd
    - Unschedulable
    - UpToDate
    - VolumeExpansionUnsupported
    - WorkDirNotWritable
  cli/src:
    # The taint of a drained node.
    - mesoscloud.io/drained
  operator/src/runtime: [/livez, /metrics, /readyz]
  sidecars/src/guard: [/livez, /metrics, /readyz]
  sidecars/src/proxy_agent: [/livez, /metrics, /readyz, /startupz]

metrics:
  - mesoscloud_cloud_ready
  - mesoscloud_leader_changes_total
  - mesoscloud_reconcile_duration_seconds_bucket
  - mesoscloud_reconcile_failures_total
  - mesoscloud_reconcile_total
  - mesoscloud_guard_neighbour_deaths_total
  - mesoscloud_guard_replica_log_begin
  - mesoscloud_guard_replica_log_end
  - mesoscloud_guard_replica_voting
  - mesoscloud_guard_withdrawal_seconds_bucket
  - mesoscloud_guard_withdrawn_total
  - mesoscloud_proxy_applied_seconds_bucket
  - mesoscloud_proxy_election_known
  - mesoscloud_proxy_held
  - mesoscloud_proxy_holds_total
  - mesoscloud_proxy_last_successful_reload_timestamp_seconds
  - mesoscloud_proxy_leader_switches_total
  - mesoscloud_proxy_reloads_total
  - mesoscloud_proxy_server_up
  - mesoscloud_proxy_settings_info
  - mesoscloud_proxy_settings_refused
