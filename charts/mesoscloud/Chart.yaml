apiVersion: v2
name: mesoscloud
description: Kubernetes operator that turns one MesosCloud into a whole container cloud of ZooKeeper, Mesos, Marathon and HAProxy
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.30.0-0"
