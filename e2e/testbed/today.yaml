# A small cloud, for a machine with one slow processor.
apiVersion: v1
kind: Namespace
metadata: {name: mesoscloud, labels: {pod-security.kubernetes.io/enforce: privileged}}
---
apiVersion: mesoscloud.io/v1alpha1
kind: MesosCloud
metadata: {name: cloud, namespace: mesoscloud}
spec:
  zookeeper: {image: "zookeeper:3.9.3", replicas: 1, storage: {reclaim: Delete}, resources: {requests: {cpu: 1m, memory: 32Mi}}}
  masters: {image: "localhost/mesos:1.11.0", replicas: 1, storage: {reclaim: Delete}, resources: {requests: {cpu: 1m, memory: 32Mi}}}
  marathon: {implementation: MesosCloud, replicas: 1, resources: {requests: {cpu: 1m, memory: 32Mi}}}
  proxies: {resources: {requests: {cpu: 1m, memory: 32Mi}}, service: {type: NodePort, nodePorts: {marathon: 30080}}}
  slaves: {image: "localhost/mesos:1.11.0", engine: Pod, perNode: 1}
