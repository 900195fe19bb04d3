# The operator and its CustomResourceDefinitions. Another image:
#   images: [{name: mesoscloud-operator, newName: registry.example/mesoscloud-operator, newTag: "0.2.0"}]
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../crds
  - operator.yaml
images:
  - name: mesoscloud-operator
    newTag: dev
