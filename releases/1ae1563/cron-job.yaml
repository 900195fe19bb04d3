# The manual of release 1ae1563 had this, and it must keep working.
apiVersion: v1
kind: ServiceAccount
metadata: {name: backup}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: backup}
rules:
  - {apiGroups: [mesoscloud.io], resources: [mesosclouds, marathonapps], verbs: [get, list]}
  - {apiGroups: [""], resources: [configmaps], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [pods/portforward], verbs: [get, create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: backup}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: backup}
subjects: [{kind: ServiceAccount, name: backup, namespace: mesoscloud}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: backup}
spec:
  schedule: "0 3 * * *"
  jobTemplate:
    spec:
      template:
        spec:
          serviceAccountName: backup
          restartPolicy: Never
          securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
          initContainers:
            - name: backup
              image: registry.example/mesoscloud-operator:0.1.0
              command: [/kubectl-mesos, backup, --cloud=cloud, /backups/$(POD).tar.gz]
              env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
              volumeMounts: [{name: backups, mountPath: /backups}, {name: tmp, mountPath: /tmp}]
          containers:
            - name: delete-old
              image: busybox:1.35
              command: [find, /backups, -name, "*.tar.gz", -mtime, "+30", -exec, rm, "{}", +]
              volumeMounts: [{name: backups, mountPath: /backups}]
          volumes:
            - {name: backups, persistentVolumeClaim: {claimName: backups}}
            - {name: tmp, emptyDir: {}}
