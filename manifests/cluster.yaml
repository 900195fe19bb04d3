# A complete cloud for nodes that run Docker. Its slaves start tasks with their node's Docker engine, at /var/run/docker.sock.
# If your nodes do not run Docker, as in most clusters, use cluster-pod-engine.yaml. `kubectl mesos create` prints a cloud that suits your
# cluster.
#
# The proxies accept connections from pods in the cloud's namespace, from the cloud's tasks and through `kubectl port-forward`.
# docs/security.md explains how to allow other clients.
apiVersion: v1
kind: Namespace
metadata:
  name: mesoscloud
  labels:
    # The slaves need this level, because they control the node's Docker. All other pods meet the level `restricted`.
    pod-security.kubernetes.io/enforce: privileged
---
apiVersion: mesoscloud.io/v1alpha1
kind: MesosCloud
metadata:
  name: cloud
  namespace: mesoscloud
spec:
  # The default images date from 2016, and current container runtimes may reject them. To change the versions of an existing cloud,
  # follow the steps in docs/upgrading.md.
  zookeeper:
    image: zookeeper:3.9.3 # the official image, github.com/31z4/zookeeper-docker
  masters:
    image: mesosphere/mesos-master:1.7.1 # github.com/mesosphere/docker-containers
  marathon:
    image: mesosphere/marathon:v1.11.24 # github.com/mesosphere/marathon
  slaves:
    image: mesosphere/mesos-slave:1.7.1 # github.com/mesosphere/docker-containers
