---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk
  namespace: mesoscloud
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: zookeeper
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 2888
      protocol: TCP
    - port: 3888
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: master
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: marathon
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: mesos-proxy
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: marathon-proxy
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: zk-proxy
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 2181
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: slave
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 2181
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          mesoscloud.io/framework-of: cloud
    - namespaceSelector:
        matchLabels:
          mesoscloud.io/framework-namespace-of: mesoscloud
      podSelector:
        matchLabels:
          mesoscloud.io/framework-of: cloud
    ports:
    - port: 2181
      protocol: TCP
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: mesoscloud-system
      podSelector:
        matchLabels:
          app.kubernetes.io/name: mesoscloud-operator
    ports:
    - port: 2181
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: zookeeper
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-master
  namespace: mesoscloud
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: master
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 5050
      protocol: TCP
    - port: 9103
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: marathon
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: mesos-proxy
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 5050
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: slave
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 5050
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          mesoscloud.io/framework-of: cloud
    - namespaceSelector:
        matchLabels:
          mesoscloud.io/framework-namespace-of: mesoscloud
      podSelector:
        matchLabels:
          mesoscloud.io/framework-of: cloud
    ports:
    - port: 5050
      protocol: TCP
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: mesoscloud-system
      podSelector:
        matchLabels:
          app.kubernetes.io/name: mesoscloud-operator
    ports:
    - port: 5050
      protocol: TCP
    - port: 9103
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: master
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: marathon
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon
  namespace: mesoscloud
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: marathon
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: marathon-proxy
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 8080
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: master
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 9090
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: slave
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 9090
      protocol: TCP
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: mesoscloud-system
      podSelector:
        matchLabels:
          app.kubernetes.io/name: mesoscloud-operator
    ports:
    - port: 8080
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: marathon
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: mesos-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-mesos-proxy
  namespace: mesoscloud
spec:
  ingress:
  - from:
    - podSelector: {}
    ports:
    - port: 5050
      protocol: TCP
    - port: 9101
      protocol: TCP
    - port: 9102
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: slave
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 5050
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: mesos-proxy
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: marathon-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon-proxy
  namespace: mesoscloud
spec:
  ingress:
  - from:
    - podSelector: {}
    ports:
    - port: 8080
      protocol: TCP
    - port: 9101
      protocol: TCP
    - port: 9102
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: slave
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 8080
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: marathon-proxy
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: zk-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-proxy
  namespace: mesoscloud
spec:
  ingress:
  - from:
    - podSelector: {}
    ports:
    - port: 2181
      protocol: TCP
    - port: 9101
      protocol: TCP
    - port: 9102
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: slave
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 2181
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: zk-proxy
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: slave
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-slave
  namespace: mesoscloud
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: master
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: marathon
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - port: 5051
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          mesoscloud.io/framework-of: cloud
    - namespaceSelector:
        matchLabels:
          mesoscloud.io/framework-namespace-of: mesoscloud
      podSelector:
        matchLabels:
          mesoscloud.io/framework-of: cloud
    ports:
    - port: 5051
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: master
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: marathon
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - endPort: 32000
      port: 31000
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: slave
          app.kubernetes.io/instance: cloud
          app.kubernetes.io/managed-by: mesoscloud-operator
          app.kubernetes.io/name: mesoscloud
    ports:
    - endPort: 32000
      port: 31000
      protocol: TCP
  - from:
    - podSelector: {}
    ports:
    - endPort: 32000
      port: 31000
      protocol: TCP
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: mesoscloud-system
      podSelector:
        matchLabels:
          app.kubernetes.io/name: mesoscloud-operator
    ports:
    - port: 9103
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: slave
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  policyTypes:
  - Ingress
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: mesos-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-mesos-proxy
  namespace: mesoscloud
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: marathon-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon-proxy
  namespace: mesoscloud
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: zk-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-proxy
  namespace: mesoscloud
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: mesos-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-mesos-proxy
  namespace: mesoscloud
rules:
- apiGroups:
  - ''
  resourceNames:
  - cloud-mesos-proxy
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: marathon-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon-proxy
  namespace: mesoscloud
rules:
- apiGroups:
  - ''
  resourceNames:
  - cloud-marathon-proxy
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: zk-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-proxy
  namespace: mesoscloud
rules:
- apiGroups:
  - ''
  resourceNames:
  - cloud-zk-proxy
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: mesos-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-mesos-proxy
  namespace: mesoscloud
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: cloud-mesos-proxy
subjects:
- kind: ServiceAccount
  name: cloud-mesos-proxy
  namespace: mesoscloud
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: marathon-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon-proxy
  namespace: mesoscloud
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: cloud-marathon-proxy
subjects:
- kind: ServiceAccount
  name: cloud-marathon-proxy
  namespace: mesoscloud
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: zk-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-proxy
  namespace: mesoscloud
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: cloud-zk-proxy
subjects:
- kind: ServiceAccount
  name: cloud-zk-proxy
  namespace: mesoscloud
---
apiVersion: v1
data:
  log4j.properties: |
    log4j.rootLogger=INFO, CONSOLE
    log4j.logger.org.apache.zookeeper.server.NIOServerCnxn=WARN
    log4j.logger.org.apache.zookeeper.server.NIOServerCnxnFactory=WARN
    log4j.logger.org.apache.zookeeper.server.ZooKeeperCriticalThread=INFO, ERRORS, LAST_WORDS
    log4j.appender.CONSOLE=org.apache.log4j.ConsoleAppender
    log4j.appender.CONSOLE.layout=org.apache.log4j.PatternLayout
    log4j.appender.CONSOLE.layout.ConversionPattern=%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n
    log4j.appender.ERRORS=org.apache.log4j.FileAppender
    log4j.appender.ERRORS.Threshold=ERROR
    log4j.appender.ERRORS.File=/run/zookeeper/errors
    log4j.appender.ERRORS.layout=org.apache.log4j.PatternLayout
    log4j.appender.ERRORS.layout.ConversionPattern=%m%n
    log4j.appender.LAST_WORDS=org.apache.log4j.FileAppender
    log4j.appender.LAST_WORDS.Threshold=ERROR
    log4j.appender.LAST_WORDS.File=/dev/termination-log
    log4j.appender.LAST_WORDS.layout=org.apache.log4j.PatternLayout
    log4j.appender.LAST_WORDS.layout.ConversionPattern=%m%n
  logback.xml: |
    <configuration>
      <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">
        <encoder><pattern>%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n</pattern></encoder>
      </appender>
      <appender name="ERRORS" class="ch.qos.logback.core.FileAppender">
        <file>/run/zookeeper/errors</file>
        <filter class="ch.qos.logback.classic.filter.ThresholdFilter"><level>ERROR</level></filter>
        <encoder><pattern>%m%n</pattern></encoder>
      </appender>
      <appender name="LAST_WORDS" class="ch.qos.logback.core.FileAppender">
        <file>/dev/termination-log</file>
        <filter class="ch.qos.logback.classic.filter.ThresholdFilter"><level>ERROR</level></filter>
        <encoder><pattern>%m%n</pattern></encoder>
      </appender>
      <logger name="org.apache.zookeeper.server.NIOServerCnxn" level="WARN"/>
      <logger name="org.apache.zookeeper.server.NIOServerCnxnFactory" level="WARN"/>
      <logger name="org.apache.zookeeper.server.ZooKeeperCriticalThread">
        <appender-ref ref="ERRORS"/>
        <appender-ref ref="LAST_WORDS"/>
      </logger>
      <root level="INFO"><appender-ref ref="CONSOLE"/></root>
    </configuration>
  zoo-0.cfg: |
    tickTime=500
    maxSessionTimeout=10000
    initLimit=40
    syncLimit=20
    dataDir=/data
    clientPort=2181
    maxClientCnxns=0
    autopurge.snapRetainCount=3
    autopurge.purgeInterval=1
    admin.enableServer=false
    4lw.commands.whitelist=srvr,stat,mntr,ruok,conf,cons
    quorumListenOnAllIPs=true
    leader.maxTimeToWaitForEpoch=2000
    server.1=cloud-zk-0.mesoscloud.svc.cluster.local:2888:3888
    server.2=cloud-zk-1.mesoscloud.svc.cluster.local:2888:3888
    server.3=cloud-zk-2.mesoscloud.svc.cluster.local:2888:3888
  zoo-1.cfg: |
    tickTime=500
    maxSessionTimeout=10000
    initLimit=40
    syncLimit=20
    dataDir=/data
    clientPort=2181
    maxClientCnxns=0
    autopurge.snapRetainCount=3
    autopurge.purgeInterval=1
    admin.enableServer=false
    4lw.commands.whitelist=srvr,stat,mntr,ruok,conf,cons
    quorumListenOnAllIPs=true
    leader.maxTimeToWaitForEpoch=2000
    server.1=cloud-zk-0.mesoscloud.svc.cluster.local:2888:3888
    server.2=cloud-zk-1.mesoscloud.svc.cluster.local:2888:3888
    server.3=cloud-zk-2.mesoscloud.svc.cluster.local:2888:3888
  zoo-2.cfg: |
    tickTime=500
    maxSessionTimeout=10000
    initLimit=40
    syncLimit=20
    dataDir=/data
    clientPort=2181
    maxClientCnxns=0
    autopurge.snapRetainCount=3
    autopurge.purgeInterval=1
    admin.enableServer=false
    4lw.commands.whitelist=srvr,stat,mntr,ruok,conf,cons
    quorumListenOnAllIPs=true
    leader.maxTimeToWaitForEpoch=2000
    server.1=cloud-zk-0.mesoscloud.svc.cluster.local:2888:3888
    server.2=cloud-zk-1.mesoscloud.svc.cluster.local:2888:3888
    server.3=cloud-zk-2.mesoscloud.svc.cluster.local:2888:3888
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk
  namespace: mesoscloud
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-0
  namespace: mesoscloud
spec:
  ports:
  - name: client
    port: 2181
    protocol: TCP
    targetPort: 2181
  - name: peer
    port: 2888
    protocol: TCP
    targetPort: 2888
  - name: election
    port: 3888
    protocol: TCP
    targetPort: 3888
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
    statefulset.kubernetes.io/pod-name: cloud-zk-0
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-1
  namespace: mesoscloud
spec:
  ports:
  - name: client
    port: 2181
    protocol: TCP
    targetPort: 2181
  - name: peer
    port: 2888
    protocol: TCP
    targetPort: 2888
  - name: election
    port: 3888
    protocol: TCP
    targetPort: 3888
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
    statefulset.kubernetes.io/pod-name: cloud-zk-1
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-2
  namespace: mesoscloud
spec:
  ports:
  - name: client
    port: 2181
    protocol: TCP
    targetPort: 2181
  - name: peer
    port: 2888
    protocol: TCP
    targetPort: 2888
  - name: election
    port: 3888
    protocol: TCP
    targetPort: 3888
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
    statefulset.kubernetes.io/pod-name: cloud-zk-2
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-master-0
  namespace: mesoscloud
spec:
  ports:
  - name: mesos
    port: 5050
    protocol: TCP
    targetPort: 5050
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
    statefulset.kubernetes.io/pod-name: cloud-master-0
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-master-1
  namespace: mesoscloud
spec:
  ports:
  - name: mesos
    port: 5050
    protocol: TCP
    targetPort: 5050
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
    statefulset.kubernetes.io/pod-name: cloud-master-1
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-master-2
  namespace: mesoscloud
spec:
  ports:
  - name: mesos
    port: 5050
    protocol: TCP
    targetPort: 5050
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
    statefulset.kubernetes.io/pod-name: cloud-master-2
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: marathon
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon-0
  namespace: mesoscloud
spec:
  ports:
  - name: http
    port: 8080
    protocol: TCP
    targetPort: 8080
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: marathon
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
    statefulset.kubernetes.io/pod-name: cloud-marathon-0
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: marathon
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon-1
  namespace: mesoscloud
spec:
  ports:
  - name: http
    port: 8080
    protocol: TCP
    targetPort: 8080
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: marathon
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
    statefulset.kubernetes.io/pod-name: cloud-marathon-1
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: mesos-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-mesos-proxy
  namespace: mesoscloud
spec:
  ports:
  - name: mesos-proxy
    port: 5050
    protocol: TCP
    targetPort: 5050
  selector:
    app.kubernetes.io/component: mesos-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: marathon-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon-proxy
  namespace: mesoscloud
spec:
  ports:
  - name: marathon-proxy
    port: 8080
    protocol: TCP
    targetPort: 8080
  selector:
    app.kubernetes.io/component: marathon-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: zk-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-proxy
  namespace: mesoscloud
spec:
  ports:
  - name: zk-proxy
    port: 2181
    protocol: TCP
    targetPort: 2181
  selector:
    app.kubernetes.io/component: zk-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  type: ClusterIP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    mesoscloud.io/cause-hash: fb734f7106
    mesoscloud.io/members: '1'
    mesoscloud.io/sidecar-image: mesoscloud-operator
    mesoscloud.io/template-hash: 559c9b0f53
  labels:
    app.kubernetes.io/component: mesos-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-mesos-proxy
  namespace: mesoscloud
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: mesos-proxy
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
      labels:
        app.kubernetes.io/component: mesos-proxy
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: mesos-proxy
                  app.kubernetes.io/instance: cloud
                  app.kubernetes.io/managed-by: mesoscloud-operator
                  app.kubernetes.io/name: mesoscloud
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      containers:
      - command:
        - sh
        - -c
        - |-
          listeners=/run/haproxy/listeners.sock
          trap 'asked=1; rm -f "$listeners"; kill -s USR1 $!' USR1
          trap 'asked=1; rm -f "$listeners"; kill -s TERM $!' TERM
          for start in 1 2 3 4 5; do
              haproxy -x "$listeners" "$@" &
              [ -z "$asked" ] || kill -s TERM $!
              while
                  wait $!
                  code=$?
                  kill -s 0 $! 2>/dev/null
              do :; done
              [ -z "$asked" ] && [ "$code" -ne 1 ] || break
              echo "HAProxy ended (exit code $code), starts so far: $start" >&2
          done
          [ -n "$asked" ] || [ "$code" -ne 0 ] || code=1
          exit "$code"
        - haproxy
        - -W
        - -db
        - -S
        - /run/haproxy/master.sock,mode,600
        - -f
        - /run/haproxy/haproxy.cfg
        image: haproxy:3.0.11
        lifecycle:
          preStop:
            exec:
              command:
              - sleep
              - '10'
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /
            port: 9101
          periodSeconds: 10
          timeoutSeconds: 5
        name: haproxy
        ports:
        - containerPort: 5050
          name: proxy
        - containerPort: 9101
          name: metrics
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /
            port: 9101
          periodSeconds: 2
          timeoutSeconds: 4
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
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /readyz
            port: 9102
          periodSeconds: 1
          timeoutSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/haproxy
          name: run
        - mountPath: /tmp
          name: tmp
      dnsConfig:
        options:
        - name: ndots
          value: '1'
      enableServiceLinks: false
      initContainers:
      - args:
        - proxy-agent
        - --namespace
        - mesoscloud
        - --config-map
        - cloud-mesos-proxy
        image: mesoscloud-operator
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: 9102
          periodSeconds: 10
          timeoutSeconds: 5
        name: proxy-agent
        ports:
        - containerPort: 9102
          name: agent
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /startupz
            port: 9102
          periodSeconds: 1
          timeoutSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/haproxy
          name: run
        - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          name: token
          readOnly: true
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: cloud-mesos-proxy
      terminationGracePeriodSeconds: 40
      tolerations:
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 5
      - effect: NoExecute
        key: node.kubernetes.io/not-ready
        operator: Exists
        tolerationSeconds: 5
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: mesos-proxy
            app.kubernetes.io/instance: cloud
            app.kubernetes.io/managed-by: mesoscloud-operator
            app.kubernetes.io/name: mesoscloud
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir:
          medium: Memory
          sizeLimit: 16Mi
        name: run
      - emptyDir: {}
        name: tmp
      - name: token
        projected:
          sources:
          - serviceAccountToken:
              expirationSeconds: 3600
              path: token
          - downwardAPI:
              items:
              - fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
                path: namespace
          - configMap:
              items:
              - key: ca.crt
                path: ca.crt
              name: kube-root-ca.crt
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    mesoscloud.io/cause-hash: fb734f7106
    mesoscloud.io/members: '1'
    mesoscloud.io/sidecar-image: mesoscloud-operator
    mesoscloud.io/template-hash: 66e0c5f884
  labels:
    app.kubernetes.io/component: marathon-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon-proxy
  namespace: mesoscloud
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: marathon-proxy
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
      labels:
        app.kubernetes.io/component: marathon-proxy
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: marathon-proxy
                  app.kubernetes.io/instance: cloud
                  app.kubernetes.io/managed-by: mesoscloud-operator
                  app.kubernetes.io/name: mesoscloud
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      containers:
      - command:
        - sh
        - -c
        - |-
          listeners=/run/haproxy/listeners.sock
          trap 'asked=1; rm -f "$listeners"; kill -s USR1 $!' USR1
          trap 'asked=1; rm -f "$listeners"; kill -s TERM $!' TERM
          for start in 1 2 3 4 5; do
              haproxy -x "$listeners" "$@" &
              [ -z "$asked" ] || kill -s TERM $!
              while
                  wait $!
                  code=$?
                  kill -s 0 $! 2>/dev/null
              do :; done
              [ -z "$asked" ] && [ "$code" -ne 1 ] || break
              echo "HAProxy ended (exit code $code), starts so far: $start" >&2
          done
          [ -n "$asked" ] || [ "$code" -ne 0 ] || code=1
          exit "$code"
        - haproxy
        - -W
        - -db
        - -S
        - /run/haproxy/master.sock,mode,600
        - -f
        - /run/haproxy/haproxy.cfg
        image: haproxy:3.0.11
        lifecycle:
          preStop:
            exec:
              command:
              - sleep
              - '10'
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /
            port: 9101
          periodSeconds: 10
          timeoutSeconds: 5
        name: haproxy
        ports:
        - containerPort: 8080
          name: proxy
        - containerPort: 9101
          name: metrics
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /
            port: 9101
          periodSeconds: 2
          timeoutSeconds: 4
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
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /readyz
            port: 9102
          periodSeconds: 1
          timeoutSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/haproxy
          name: run
        - mountPath: /tmp
          name: tmp
      dnsConfig:
        options:
        - name: ndots
          value: '1'
      enableServiceLinks: false
      initContainers:
      - args:
        - proxy-agent
        - --namespace
        - mesoscloud
        - --config-map
        - cloud-marathon-proxy
        image: mesoscloud-operator
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: 9102
          periodSeconds: 10
          timeoutSeconds: 5
        name: proxy-agent
        ports:
        - containerPort: 9102
          name: agent
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /startupz
            port: 9102
          periodSeconds: 1
          timeoutSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/haproxy
          name: run
        - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          name: token
          readOnly: true
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: cloud-marathon-proxy
      terminationGracePeriodSeconds: 40
      tolerations:
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 5
      - effect: NoExecute
        key: node.kubernetes.io/not-ready
        operator: Exists
        tolerationSeconds: 5
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: marathon-proxy
            app.kubernetes.io/instance: cloud
            app.kubernetes.io/managed-by: mesoscloud-operator
            app.kubernetes.io/name: mesoscloud
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir:
          medium: Memory
          sizeLimit: 16Mi
        name: run
      - emptyDir: {}
        name: tmp
      - name: token
        projected:
          sources:
          - serviceAccountToken:
              expirationSeconds: 3600
              path: token
          - downwardAPI:
              items:
              - fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
                path: namespace
          - configMap:
              items:
              - key: ca.crt
                path: ca.crt
              name: kube-root-ca.crt
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    mesoscloud.io/cause-hash: fb734f7106
    mesoscloud.io/members: '1'
    mesoscloud.io/sidecar-image: mesoscloud-operator
    mesoscloud.io/template-hash: 5d6e34a1df
  labels:
    app.kubernetes.io/component: zk-proxy
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk-proxy
  namespace: mesoscloud
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: zk-proxy
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
      labels:
        app.kubernetes.io/component: zk-proxy
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: zk-proxy
                  app.kubernetes.io/instance: cloud
                  app.kubernetes.io/managed-by: mesoscloud-operator
                  app.kubernetes.io/name: mesoscloud
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      containers:
      - command:
        - sh
        - -c
        - |-
          listeners=/run/haproxy/listeners.sock
          trap 'asked=1; rm -f "$listeners"; kill -s USR1 $!' USR1
          trap 'asked=1; rm -f "$listeners"; kill -s TERM $!' TERM
          for start in 1 2 3 4 5; do
              haproxy -x "$listeners" "$@" &
              [ -z "$asked" ] || kill -s TERM $!
              while
                  wait $!
                  code=$?
                  kill -s 0 $! 2>/dev/null
              do :; done
              [ -z "$asked" ] && [ "$code" -ne 1 ] || break
              echo "HAProxy ended (exit code $code), starts so far: $start" >&2
          done
          [ -n "$asked" ] || [ "$code" -ne 0 ] || code=1
          exit "$code"
        - haproxy
        - -W
        - -db
        - -S
        - /run/haproxy/master.sock,mode,600
        - -f
        - /run/haproxy/haproxy.cfg
        image: haproxy:3.0.11
        lifecycle:
          preStop:
            exec:
              command:
              - sleep
              - '10'
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /
            port: 9101
          periodSeconds: 10
          timeoutSeconds: 5
        name: haproxy
        ports:
        - containerPort: 2181
          name: proxy
        - containerPort: 9101
          name: metrics
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /
            port: 9101
          periodSeconds: 2
          timeoutSeconds: 4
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
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /readyz
            port: 9102
          periodSeconds: 1
          timeoutSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/haproxy
          name: run
        - mountPath: /tmp
          name: tmp
      dnsConfig:
        options:
        - name: ndots
          value: '1'
      enableServiceLinks: false
      initContainers:
      - args:
        - proxy-agent
        - --namespace
        - mesoscloud
        - --config-map
        - cloud-zk-proxy
        image: mesoscloud-operator
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: 9102
          periodSeconds: 10
          timeoutSeconds: 5
        name: proxy-agent
        ports:
        - containerPort: 9102
          name: agent
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /startupz
            port: 9102
          periodSeconds: 1
          timeoutSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/haproxy
          name: run
        - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          name: token
          readOnly: true
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: cloud-zk-proxy
      terminationGracePeriodSeconds: 40
      tolerations:
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 5
      - effect: NoExecute
        key: node.kubernetes.io/not-ready
        operator: Exists
        tolerationSeconds: 5
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: zk-proxy
            app.kubernetes.io/instance: cloud
            app.kubernetes.io/managed-by: mesoscloud-operator
            app.kubernetes.io/name: mesoscloud
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir:
          medium: Memory
          sizeLimit: 16Mi
        name: run
      - emptyDir: {}
        name: tmp
      - name: token
        projected:
          sources:
          - serviceAccountToken:
              expirationSeconds: 3600
              path: token
          - downwardAPI:
              items:
              - fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
                path: namespace
          - configMap:
              items:
              - key: ca.crt
                path: ca.crt
              name: kube-root-ca.crt
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk
  namespace: mesoscloud
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: zookeeper
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-master
  namespace: mesoscloud
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: master
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: marathon
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon
  namespace: mesoscloud
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: marathon
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    mesoscloud.io/cause-hash: 164a5574e8
    mesoscloud.io/members: '3'
    mesoscloud.io/sidecar-image: mesoscloud-operator
    mesoscloud.io/sized-for: '3'
    mesoscloud.io/template-hash: 770354fe39
  labels:
    app.kubernetes.io/component: zookeeper
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-zk
  namespace: mesoscloud
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: zookeeper
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: conf,tmp
        mesoscloud.io/config-hash: b0c88c19f5
        mesoscloud.io/sized-for: '3'
      labels:
        app.kubernetes.io/component: zookeeper
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: zookeeper
                  app.kubernetes.io/instance: cloud
                  app.kubernetes.io/managed-by: mesoscloud-operator
                  app.kubernetes.io/name: mesoscloud
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      containers:
      - command:
        - sh
        - -ec
        - |-
          ordinal=${POD_NAME##*-}
          [ -e /conf/zoo.cfg ] || cp /config/zoo-$ordinal.cfg /conf/zoo.cfg
          cp /config/log4j.properties /config/logback.xml /conf/
          : > /run/zookeeper/errors
          echo $((ordinal + 1)) > /data/myid
          set -- /data/version-2/snapshot.*
          if [ ! -e "$1" ] && { [ -e /data/version-2/log.1 ] || [ -e /data/version-2/log.100000001 ]; }; then
              export SERVER_JVMFLAGS="$SERVER_JVMFLAGS -Dzookeeper.snapshot.trust.empty=true"
          fi
          exec zkServer.sh start-foreground
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: ZOOCFGDIR
          value: /conf
        - name: ZOO_LOG_DIR
          value: /tmp
        - name: SERVER_JVMFLAGS
          value: -Xmx256m -XX:+IgnoreUnrecognizedVMOptions -XX:+ExitOnOutOfMemoryError
        image: zookeeper:3.9.3
        lifecycle:
          preStop:
            sleep:
              seconds: 1
        livenessProbe:
          exec:
            command:
            - sh
            - -c
            - '[ ! -e /run/zookeeper/failing ]'
          failureThreshold: 6
          periodSeconds: 10
          timeoutSeconds: 60
        name: zookeeper
        ports:
        - containerPort: 2181
          name: client
        - containerPort: 2888
          name: peer
        - containerPort: 3888
          name: election
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: 9103
          periodSeconds: 2
          timeoutSeconds: 4
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 75m
            memory: 192Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 300
          httpGet:
            path: /member/livez
            port: 9103
          periodSeconds: 2
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /data
          name: data
        - mountPath: /config
          name: config
          readOnly: true
        - mountPath: /conf
          name: conf
        - mountPath: /tmp
          name: tmp
        - mountPath: /run/zookeeper
          name: run
      dnsConfig:
        options:
        - name: ndots
          value: '1'
      enableServiceLinks: false
      initContainers:
      - args:
        - guard
        - zookeeper
        - --errors
        - /run/zookeeper/errors
        - --failing
        - /run/zookeeper/failing
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        image: mesoscloud-operator
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: 9103
          periodSeconds: 10
          timeoutSeconds: 5
        name: guard
        ports:
        - containerPort: 9103
          name: guard
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/zookeeper
          name: run
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: zookeeper
            app.kubernetes.io/instance: cloud
            app.kubernetes.io/managed-by: mesoscloud-operator
            app.kubernetes.io/name: mesoscloud
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - configMap:
          name: cloud-zk
        name: config
      - emptyDir: {}
        name: conf
      - emptyDir: {}
        name: tmp
      - emptyDir:
          medium: Memory
          sizeLimit: 1Mi
        name: run
  updateStrategy:
    type: OnDelete
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      labels:
        app.kubernetes.io/component: zookeeper
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    mesoscloud.io/cause-hash: 72711d2662
    mesoscloud.io/members: '3'
    mesoscloud.io/sidecar-image: mesoscloud-operator
    mesoscloud.io/sized-for: '3'
    mesoscloud.io/template-hash: 2cfc1a98c0
  labels:
    app.kubernetes.io/component: master
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-master
  namespace: mesoscloud
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: master
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
        mesoscloud.io/sized-for: '3'
      labels:
        app.kubernetes.io/component: master
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: master
                  app.kubernetes.io/instance: cloud
                  app.kubernetes.io/managed-by: mesoscloud-operator
                  app.kubernetes.io/name: mesoscloud
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: zookeeper
                  app.kubernetes.io/instance: cloud
                  app.kubernetes.io/managed-by: mesoscloud-operator
                  app.kubernetes.io/name: mesoscloud
              topologyKey: kubernetes.io/hostname
            weight: 10
      automountServiceAccountToken: false
      containers:
      - command:
        - /bin/sh
        - -c
        - |-
          case "${1:--}" in -*) set -- mesos-master "$@" ;; esac
          if [ -x /entrypoint.sh ]; then set -- /entrypoint.sh "$@"; fi
          stop= exits=0
          trap 'stop=1; kill "$!" 2> /dev/null' TERM
          while
              read -r began _ < /proc/uptime
              "$@" &
              [ -z "$stop" ] || kill "$!"
              wait "$!" 2> /dev/null
              code=$?
              if [ -n "$stop" ]; then
                  wait "$!" 2> /dev/null
                  last=$?
                  [ "$last" -eq 127 ] || code=$last
              fi
              read -r ended _ < /proc/uptime
              ran=$((${ended%.*} - ${began%.*})) exits=$((exits + 1))
              [ "$ran" -lt 600 ] || exits=1
              [ -z "$stop" ] && [ "$ran" -ge 20 ] && [ "$exits" -lt 5 ]
          do sleep 1; done
          exit "$code"
        - mesos-master
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: MESOS_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        - name: MESOS_HOSTNAME
          value: $(POD_NAME).mesoscloud.svc.cluster.local
        - name: MESOS_CLUSTER
          value: cloud
        - name: MESOS_ZK
          value: zk://cloud-zk-0.mesoscloud.svc.cluster.local:2181,cloud-zk-1.mesoscloud.svc.cluster.local:2181,cloud-zk-2.mesoscloud.svc.cluster.local:2181/mesos/my_mesos
        - name: MESOS_QUORUM
          value: '2'
        - name: MESOS_WORK_DIR
          value: /var/lib/mesos
        - name: MESOS_ZK_SESSION_TIMEOUT
          value: 4000ms
        image: mesosphere/mesos-master:1.7.1
        lifecycle:
          preStop:
            sleep:
              seconds: 1
        livenessProbe:
          failureThreshold: 6
          periodSeconds: 10
          tcpSocket:
            port: 5050
          timeoutSeconds: 5
        name: master
        ports:
        - containerPort: 5050
          name: mesos
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: 9103
          periodSeconds: 2
          timeoutSeconds: 4
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 100m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/mesos
          name: data
        - mountPath: /tmp
          name: tmp
      dnsConfig:
        options:
        - name: ndots
          value: '1'
      enableServiceLinks: false
      initContainers:
      - args:
        - guard
        - master
        - --zookeeper
        - cloud-zk-0.mesoscloud.svc.cluster.local:2181,cloud-zk-1.mesoscloud.svc.cluster.local:2181,cloud-zk-2.mesoscloud.svc.cluster.local:2181
        - --path
        - /mesos/my_mesos
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        image: mesoscloud-operator
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: 9103
          periodSeconds: 10
          timeoutSeconds: 5
        name: guard
        ports:
        - containerPort: 9103
          name: guard
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      shareProcessNamespace: true
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: master
            app.kubernetes.io/instance: cloud
            app.kubernetes.io/managed-by: mesoscloud-operator
            app.kubernetes.io/name: mesoscloud
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir: {}
        name: tmp
  updateStrategy:
    type: OnDelete
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      labels:
        app.kubernetes.io/component: master
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    mesoscloud.io/cause-hash: b97ef572ca
    mesoscloud.io/members: '2'
    mesoscloud.io/sidecar-image: mesoscloud-operator
    mesoscloud.io/sized-for: '2'
    mesoscloud.io/template-hash: 10e6cd4da2
  labels:
    app.kubernetes.io/component: marathon
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-marathon
  namespace: mesoscloud
spec:
  podManagementPolicy: Parallel
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/component: marathon
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
      labels:
        app.kubernetes.io/component: marathon
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: marathon
                  app.kubernetes.io/instance: cloud
                  app.kubernetes.io/managed-by: mesoscloud-operator
                  app.kubernetes.io/name: mesoscloud
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      containers:
      - env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: LIBPROCESS_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        - name: LIBPROCESS_PORT
          value: '9090'
        - name: MARATHON_HOSTNAME
          value: $(POD_NAME).mesoscloud.svc.cluster.local
        - name: MARATHON_MASTER
          value: zk://cloud-zk-0.mesoscloud.svc.cluster.local:2181,cloud-zk-1.mesoscloud.svc.cluster.local:2181,cloud-zk-2.mesoscloud.svc.cluster.local:2181/mesos/my_mesos
        - name: MARATHON_ZK
          value: zk://cloud-zk-0.mesoscloud.svc.cluster.local:2181,cloud-zk-1.mesoscloud.svc.cluster.local:2181,cloud-zk-2.mesoscloud.svc.cluster.local:2181/marathon/my_marathon
        - name: MARATHON_MESOS_USER
          value: root
        - name: JAVA_OPTS
          value: -Xmx512m -XX:+IgnoreUnrecognizedVMOptions -XX:+ExitOnOutOfMemoryError
        image: mesosphere/marathon:v1.11.24
        lifecycle:
          preStop:
            sleep:
              seconds: 1
        livenessProbe:
          exec:
            command:
            - sh
            - -c
            - '[ ! -e /run/marathon/failing ]'
          failureThreshold: 6
          periodSeconds: 10
          timeoutSeconds: 60
        name: marathon
        ports:
        - containerPort: 8080
          name: http
        - containerPort: 9090
          name: libprocess
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /ping
            port: 8080
          periodSeconds: 2
          timeoutSeconds: 4
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 50m
            memory: 384Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 300
          periodSeconds: 2
          tcpSocket:
            port: 8080
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /tmp
          name: tmp
        - mountPath: /run/marathon
          name: run
          readOnly: true
      dnsConfig:
        options:
        - name: ndots
          value: '1'
      enableServiceLinks: false
      initContainers:
      - args:
        - guard
        - marathon
        - --zookeeper
        - cloud-zk-0.mesoscloud.svc.cluster.local:2181,cloud-zk-1.mesoscloud.svc.cluster.local:2181,cloud-zk-2.mesoscloud.svc.cluster.local:2181
        - --path
        - /marathon/my_marathon/leader
        - --host
        - $(POD_NAME).mesoscloud.svc.cluster.local
        - --failing
        - /run/marathon/failing
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        image: mesoscloud-operator
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: 9103
          periodSeconds: 10
          timeoutSeconds: 5
        name: guard
        ports:
        - containerPort: 9103
          name: guard
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/marathon
          name: run
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: marathon
            app.kubernetes.io/instance: cloud
            app.kubernetes.io/managed-by: mesoscloud-operator
            app.kubernetes.io/name: mesoscloud
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir: {}
        name: tmp
      - emptyDir:
          medium: Memory
          sizeLimit: 1Mi
        name: run
  updateStrategy:
    type: OnDelete
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  annotations:
    mesoscloud.io/cause-hash: '3977866e62'
    mesoscloud.io/sidecar-image: mesoscloud-operator
    mesoscloud.io/template-hash: 4482a5d672
  labels:
    app.kubernetes.io/component: slave
    app.kubernetes.io/instance: cloud
    app.kubernetes.io/managed-by: mesoscloud-operator
    app.kubernetes.io/name: mesoscloud
  name: cloud-slave-0
  namespace: mesoscloud
spec:
  selector:
    matchLabels:
      app.kubernetes.io/component: slave
      app.kubernetes.io/instance: cloud
      app.kubernetes.io/managed-by: mesoscloud-operator
      app.kubernetes.io/name: mesoscloud
      mesoscloud.io/slave-index: '0'
  template:
    metadata:
      labels:
        app.kubernetes.io/component: slave
        app.kubernetes.io/instance: cloud
        app.kubernetes.io/managed-by: mesoscloud-operator
        app.kubernetes.io/name: mesoscloud
        mesoscloud.io/slave-index: '0'
    spec:
      automountServiceAccountToken: false
      containers:
      - command:
        - /run/mesoscloud/mesoscloud-operator
        - preflight
        - start
        env:
        - name: MESOS_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        - name: MESOS_PORT
          value: '5051'
        - name: MESOS_HOSTNAME
          value: file:///run/mesoscloud/hostname
        - name: MESOS_MASTER
          value: zk://cloud-zk-0.mesoscloud.svc.cluster.local:2181,cloud-zk-1.mesoscloud.svc.cluster.local:2181,cloud-zk-2.mesoscloud.svc.cluster.local:2181/mesos/my_mesos
        - name: MESOS_RESOURCES
          value: cpus:2;mem:3968;disk:4096;ports:[31000-32000]
        - name: MESOS_WORK_DIR
          value: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0
        - name: MESOS_CONTAINERIZERS
          value: docker,mesos
        - name: MESOS_CGROUPS_ROOT
          value: mesos-mesoscloud-cloud-0
        - name: MESOS_EXECUTOR_REGISTRATION_TIMEOUT
          value: 5mins
        - name: MESOS_SYSTEMD_ENABLE_SUPPORT
          value: 'false'
        - name: MESOS_DOCKER_REMOVE_DELAY
          value: 1mins
        - name: MESOS_DOCKER
          value: /run/mesoscloud/docker
        - name: MESOS_DOCKER_SOCKET
          value: /run/docker-engine/docker.sock
        - name: MESOS_DOCKER_KILL_ORPHANS
          value: 'false'
        - name: MESOS_FETCHER_CACHE_DIR
          value: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0/fetch
        - name: MESOS_LAUNCHER
          value: posix
        - name: MESOSCLOUD_RUN_DIR
          value: /run/mesoscloud
        image: mesosphere/mesos-slave:1.7.1
        lifecycle:
          preStop:
            exec:
              command:
              - /run/mesoscloud/mesoscloud-operator
              - preflight
              - leave
        livenessProbe:
          failureThreshold: 6
          periodSeconds: 10
          tcpSocket:
            port: 5051
          timeoutSeconds: 5
        name: slave
        readinessProbe:
          exec:
            command:
            - /run/mesoscloud/mesoscloud-operator
            - preflight
            - registered
          failureThreshold: 2
          periodSeconds: 2
          timeoutSeconds: 4
        resources:
          limits:
            cpu: '2'
            memory: 4Gi
          requests:
            cpu: 20m
            memory: 64Mi
        securityContext:
          privileged: true
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/mesoscloud
          name: run
        - mountPath: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0
          name: work-dir
        - mountPath: /run/docker-engine
          name: docker-run
      dnsConfig:
        options:
        - name: ndots
          value: '1'
      enableServiceLinks: false
      initContainers:
      - args:
        - preflight
        - install
        - --to
        - /run/mesoscloud
        image: mesoscloud-operator
        name: preflight-install
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/mesoscloud
          name: run
      - args:
        - --host=unix:///run/docker-engine/docker.sock
        - --data-root=/var/lib/docker
        command:
        - /run/mesoscloud/mesoscloud-operator
        - preflight
        - start-engine
        image: docker:28.5.2-dind
        name: docker
        readinessProbe:
          exec:
            command:
            - /run/mesoscloud/mesoscloud-operator
            - preflight
            - engine
            - --socket
            - /run/docker-engine/docker.sock
          failureThreshold: 2
          periodSeconds: 10
          timeoutSeconds: 5
        resources:
          limits:
            cpu: '2'
            ephemeral-storage: 20Gi
            memory: 4Gi
          requests:
            cpu: 20m
            ephemeral-storage: 1Gi
            memory: 512Mi
        restartPolicy: Always
        securityContext:
          privileged: true
          runAsUser: 0
        startupProbe:
          exec:
            command:
            - /run/mesoscloud/mesoscloud-operator
            - preflight
            - engine
            - --socket
            - /run/docker-engine/docker.sock
          failureThreshold: 300
          periodSeconds: 1
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/mesoscloud
          name: run
          readOnly: true
        - mountPath: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0
          name: work-dir
        - mountPath: /var/lib/docker
          name: docker-data
        - mountPath: /run/docker-engine
          name: docker-run
      - command:
        - /run/mesoscloud/mesoscloud-operator
        - preflight
        - docker-client
        - --to
        - /run/mesoscloud
        image: docker:28.5.2-dind
        name: docker-client
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/mesoscloud
          name: run
      - command:
        - /run/mesoscloud/mesoscloud-operator
        - preflight
        - check
        env:
        - name: MESOS_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        - name: MESOS_PORT
          value: '5051'
        - name: MESOS_HOSTNAME
          value: file:///run/mesoscloud/hostname
        - name: MESOS_MASTER
          value: zk://cloud-zk-0.mesoscloud.svc.cluster.local:2181,cloud-zk-1.mesoscloud.svc.cluster.local:2181,cloud-zk-2.mesoscloud.svc.cluster.local:2181/mesos/my_mesos
        - name: MESOS_RESOURCES
          value: cpus:2;mem:3968;disk:4096;ports:[31000-32000]
        - name: MESOS_WORK_DIR
          value: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0
        - name: MESOS_CONTAINERIZERS
          value: docker,mesos
        - name: MESOS_CGROUPS_ROOT
          value: mesos-mesoscloud-cloud-0
        - name: MESOS_EXECUTOR_REGISTRATION_TIMEOUT
          value: 5mins
        - name: MESOS_SYSTEMD_ENABLE_SUPPORT
          value: 'false'
        - name: MESOS_DOCKER_REMOVE_DELAY
          value: 1mins
        - name: MESOS_DOCKER
          value: /run/mesoscloud/docker
        - name: MESOS_DOCKER_SOCKET
          value: /run/docker-engine/docker.sock
        - name: MESOS_DOCKER_KILL_ORPHANS
          value: 'false'
        - name: MESOS_FETCHER_CACHE_DIR
          value: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0/fetch
        - name: MESOS_LAUNCHER
          value: posix
        - name: MESOSCLOUD_NODE_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        - name: MESOSCLOUD_RUN_DIR
          value: /run/mesoscloud
        - name: MESOSCLOUD_DOCKER_SOCKET
          value: /run/docker-engine/docker.sock
        - name: MESOSCLOUD_HOSTNAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        image: mesosphere/mesos-slave:1.7.1
        name: preflight
        resources:
          limits:
            cpu: '2'
            memory: 4Gi
          requests:
            cpu: 20m
            memory: 64Mi
        securityContext:
          privileged: true
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /run/mesoscloud
          name: run
        - mountPath: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0
          name: work-dir
        - mountPath: /run/docker-engine
          name: docker-run
      - args:
        - guard
        - slave
        env:
        - name: MESOS_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        - name: MESOS_PORT
          value: '5051'
        - name: MESOS_WORK_DIR
          value: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0
        - name: MESOSCLOUD_DOCKER_SOCKET
          value: /run/docker-engine/docker.sock
        - name: MESOSCLOUD_DISK_LIMIT
          valueFrom:
            resourceFieldRef:
              containerName: docker
              divisor: '1'
              resource: limits.ephemeral-storage
        image: mesoscloud-operator
        name: guard
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            add:
            - DAC_OVERRIDE
            - FOWNER
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: false
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/mesoscloud/mesoscloud/cloud-00000000/slave-0
          name: work-dir
        - mountPath: /run/docker-engine
          name: docker-run
          readOnly: true
        - mountPath: /var/lib/docker
          name: docker-data
          readOnly: true
        - mountPath: /run/mesoscloud
          name: run
          readOnly: true
      nodeSelector:
        kubernetes.io/os: linux
      shareProcessNamespace: true
      volumes:
      - emptyDir: {}
        name: run
      - emptyDir: {}
        name: work-dir
      - emptyDir: {}
        name: docker-data
      - emptyDir: {}
        name: docker-run
