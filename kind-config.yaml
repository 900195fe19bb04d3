# The kind cluster that a MesosCloud runs on: one node, and this machine's Docker runs the slaves' tasks.
# `make up` raises it. By hand: kind create cluster --config kind-config.yaml
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
name: mesoscloud
nodes:
- role: control-plane
  extraPortMappings:
  # The proxies, at the node ports of manifests/kind.yaml: Mesos, Marathon, ZooKeeper, the apps.
  - {listenAddress: 127.0.0.1, hostPort: 5050, containerPort: 30050}
  - {listenAddress: 127.0.0.1, hostPort: 8080, containerPort: 30080}
  - {listenAddress: 127.0.0.1, hostPort: 2181, containerPort: 30181}
  - {listenAddress: 127.0.0.1, hostPort: 8880, containerPort: 30880}
  # The slaves themselves: the Mesos UI in a browser fetches sandbox pages from them.
  - {listenAddress: 127.0.0.1, hostPort: 5051, containerPort: 5051}
  - {listenAddress: 127.0.0.1, hostPort: 5052, containerPort: 5052}
  extraMounts:
  # Tasks run on this machine's Docker, which mounts their sandboxes: the path is the same inside and outside.
  - {hostPath: /var/run/docker.sock, containerPath: /var/run/docker.sock}
  - {hostPath: /var/lib/mesoscloud, containerPath: /var/lib/mesoscloud}
kubeadmConfigPatches:
# On a machine with cgroup v1 the kubelet does not start by default from 1.35 on.
- |
  kind: KubeletConfiguration
  failCgroupV1: false
