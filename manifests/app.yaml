# An app that Marathon keeps running, in the format of Marathon's API. See docs/apps.md.
apiVersion: mesoscloud.io/v1alpha1
kind: MarathonApp
metadata:
  name: hello
  namespace: mesoscloud
spec:
  cloudRef: {name: cloud}
  service: {} # hello.mesoscloud:8080
  app:
    id: /hello
    cpus: 0.1
    mem: 32
    cmd: mkdir /www && hostname > /www/index.html && exec httpd -f -p 8080 -h /www
    container:
      type: DOCKER
      docker:
        image: busybox:1.35
        network: BRIDGE
        portMappings: [{containerPort: 8080, hostPort: 0}]
    healthChecks: [{protocol: HTTP, path: /, gracePeriodSeconds: 10, intervalSeconds: 2}]
