# The clouds and apps whose stored data `record-data` adds to a record. Extend them when a release stores something new.
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: Secret
    metadata: {name: apps}
    stringData: {password: example}
  - apiVersion: mesoscloud.io/v1alpha1
    kind: MesosCloud
    metadata: {name: blue}
    spec:
      zookeeper: {image: "zookeeper:3.9.3"}
      masters: {image: &mesos "localhost/mesos:1.11.0"}
      slaves: {image: *mesos}
      marathon: {implementation: MesosCloud, appSecrets: apps, env: [{name: MARATHON_MESOS_ROLE, value: shop}]}
      proxies: {apps: {domain: localhost}}
  - apiVersion: mesoscloud.io/v1alpha1
    kind: MesosCloud
    metadata: {name: green}
    spec:
      zookeeper: {image: "zookeeper:3.9.3", replicas: 1}
      masters: {image: *mesos, replicas: 1, zkPath: /green/mesos}
      slaves: {image: *mesos, perNode: 1}
      marathon: {implementation: MesosCloud, replicas: 1, zkPath: /green/marathon}
  - apiVersion: mesoscloud.io/v1alpha1
    kind: MesosCloud
    metadata: {name: red}
    spec:
      zookeeper: {image: "zookeeper:3.9.3", replicas: 1}
      masters: {image: *mesos, replicas: 1, zkPath: /red/mesos}
      slaves: {image: *mesos, perNode: 1, engine: Pod}
      marathon: {implementation: MesosCloud, replicas: 1, zkPath: /red/marathon}
  - apiVersion: mesoscloud.io/v1alpha1
    kind: MarathonApp
    metadata: {name: full}
    spec:
      cloudRef: {name: blue}
      app:
        id: /full
        cmd: sleep 100000
        cpus: 0.1
        mem: 32
        secrets: {password: {source: password}}
        env: {PASSWORD: {secret: password}}
        container:
          type: MESOS
          volumes: [{containerPath: data, mode: RW, persistent: {size: 1}}, {containerPath: password, secret: password}]
        healthChecks: [{protocol: COMMAND, command: {value: "true"}, delaySeconds: 0}]
        upgradeStrategy: {minimumHealthCapacity: 0, maximumOverCapacity: 0}
        unreachableStrategy: disabled
