# Mesos-DNS for the cloud `cloud` in the namespace `mesoscloud`, for apps that look up names below `mesos`: docs/apps-proxy.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mesos-dns
  namespace: mesoscloud
data:
  # The cluster's DNS resolves all other names, so `externalon` is off. By default, it would wait five minutes for a master whose pod is gone.
  config.json: |
    {
      "zk": "zk://cloud-zk-proxy:2181/mesos/my_mesos",
      "domain": "mesos",
      "port": 8053,
      "refreshSeconds": 5,
      "ttl": 5,
      "stateTimeoutSeconds": 10,
      "IPSources": ["host"],
      "externalon": false,
      "httpon": false
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mesos-dns
  namespace: mesoscloud
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: mesos-dns}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mesos-dns
        mesoscloud.io/framework-of: cloud # admits it to the masters' pods
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: mesos-dns
          image: mesosphere/mesos-dns:v0.6.0 # too old for Mesos 1.11
          command: [/usr/bin/mesos-dns, -logtostderr, -config=/etc/mesos-dns/config.json]
          readinessProbe:
            tcpSocket: {port: 8053}
          resources:
            requests: {cpu: 5m, memory: 32Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: [{name: config, mountPath: /etc/mesos-dns}]
      volumes: [{name: config, configMap: {name: mesos-dns}}]
---
apiVersion: v1
kind: Service
metadata:
  name: mesos-dns
  namespace: mesoscloud
spec:
  selector: {app.kubernetes.io/name: mesos-dns}
  ports:
    - {name: dns, port: 53, protocol: UDP, targetPort: 8053}
    - {name: dns-tcp, port: 53, protocol: TCP, targetPort: 8053}
