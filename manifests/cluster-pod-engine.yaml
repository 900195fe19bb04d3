# A complete cloud for any cluster that allows privileged pods (GKE Autopilot and Fargate do not). Each slave has its own Docker engine, so
# the nodes do not need Docker, and the slaves use none of the nodes' ports. `resources` limits what a slave may use. The CPU and memory
# limits also determine what the slave offers to tasks.
apiVersion: v1
kind: Namespace
metadata:
  name: mesoscloud
  labels:
    # The slaves' Docker engines need this level. All other pods meet the level `restricted`.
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
    engine: Pod
    perNode: 1
    resources:
      # The requests are low, so that the cloud fits on a small cluster. Raise them if you run important tasks.
      requests: {cpu: 20m, memory: 512Mi, ephemeral-storage: 1Gi}
      # Images, containers and sandboxes use the node's disk. A slave that exceeds this limit is evicted, rather than other pods.
      limits: {cpu: "2", memory: 4Gi, ephemeral-storage: 20Gi}
