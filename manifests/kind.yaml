# A whole cloud on a kind cluster of your own machine, as `make up` creates it: its proxies are published at ports of the node, which
# kind-config.yaml maps to 127.0.0.1:5050, :8080, :2181 and :8880. Everyone who can reach these ports is root on the node.
apiVersion: v1
kind: Namespace
metadata:
  name: mesoscloud
  labels:
    # Needed by the slaves, which control the node's Docker. Everything else would pass `restricted`.
    pod-security.kubernetes.io/enforce: privileged
---
apiVersion: mesoscloud.io/v1alpha1
kind: MesosCloud
metadata:
  name: cloud
  namespace: mesoscloud
spec:
  # `make up` builds this image of Apache Mesos from its package.
  masters:
    image: localhost/mesos:1.11.0
  slaves:
    image: localhost/mesos:1.11.0
  marathon:
    implementation: MesosCloud # marathon/README.md
  zookeeper:
    image: zookeeper:3.9.3
  proxies:
    resources: # less CPU than the default, which leaves room on a machine with two cores
      requests: {cpu: 20m, memory: 32Mi}
      limits: {memory: 256Mi}
    service:
      type: NodePort
      nodePorts:
        mesos: 30050
        marathon: 30080
        zookeeper: 30181
    apps:
      domain: localhost # the app /hello is at http://hello.localhost:8880
      service:
        type: NodePort
        nodePort: 30880
