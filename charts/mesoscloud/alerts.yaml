# Prometheus' alerts. `make check` tests them with charts/alerts-test.yaml, and where they lead with cli/tests/manual.
groups:
  - name: mesoscloud
    rules:
      - alert: MesosCloudNotReady
        expr: mesoscloud_cloud_ready == 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: MesosCloud {{ $labels.namespace }}/{{ $labels.name }} has not been ready for 10 minutes
          description: "`kubectl describe mesoscloud {{ $labels.name }} -n {{ $labels.namespace }}` shows the reason and the remedy."
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#the-cloud-is-not-ready
      - alert: MesosCloudLogLacksVotes
        # A leader may still answer. The guards of Marathons have this metric too.
        expr: >-
          avg by (namespace, name) (
            label_replace(mesoscloud_guard_replica_voting{pod=~".+-master-[0-9]+"}, "name", "$1", "pod", "(.+)-master-[0-9]+")
          ) <= 0.5
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The masters of MesosCloud {{ $labels.namespace }}/{{ $labels.name }} cannot write to their log
          description: Most copies of the log are missing or incomplete. Tasks keep running, but slaves cannot register.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#the-masters-log-is-lost
      - alert: MesosCloudStateLost
        expr: mesoscloud_cloud_state_lost == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The Marathon of MesosCloud {{ $labels.namespace }}/{{ $labels.name }} has lost its state
          description: Its tasks keep running, but are not replaced when they terminate. Restore a backup, or stop the old tasks.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#marathon-has-lost-its-state
      - alert: MesosCloudBackupFailing
        # A Job tries three times.
        expr: mesoscloud_backup_failing == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The last backup of MesosCloud {{ $labels.namespace }}/{{ $labels.name }} has failed, or has not run
          description: "`kubectl mesos status -n {{ $labels.namespace }} -c {{ $labels.name }}` shows the reason and the remedy."
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#backups-fail
      - alert: MesosCloudSlaveDiskAlmostFull
        # The slave's guard may still find images to remove.
        expr: mesoscloud_cloud_slave_disk_almost_full == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: A slave of MesosCloud {{ $labels.namespace }}/{{ $labels.name }} may soon be evicted, because its disk is almost full
          description: "`kubectl mesos status -n {{ $labels.namespace }} -c {{ $labels.name }}` shows the slave and the remedy."
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#the-disk-of-a-slave-is-almost-full
      - alert: MesosCloudDiskAlmostFull
        # Only the disks of clouds: other programs have claims with such names, too.
        expr: >-
          label_replace(
            kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes,
            "name", "$1", "persistentvolumeclaim", "data-(.+)-(?:zk|master)-[0-9]+"
          ) < 0.2 and on (namespace, name) mesoscloud_cloud_ready
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Only {{ $value | humanizePercentage }} of the volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} is free
          description: When it is full, this member of MesosCloud {{ $labels.name }} stops. Increase its storage.size before that happens.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#a-disk-is-full
      - alert: MesosCloudAppNotReady
        expr: mesoscloud_app_ready == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The app {{ $labels.namespace }}/{{ $labels.name }} has not been ready for 15 minutes
          description: "`kubectl describe marathonapp {{ $labels.name }} -n {{ $labels.namespace }}` shows the reason and the remedy."
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#an-app-does-not-start
      - alert: MesosCloudCertificateEnds
        # It is 0 without a certificate.
        expr: (mesoscloud_proxy_certificate_expiration_timestamp_seconds > 0) - time() < 7 * 24 * 3600
        labels:
          severity: warning
        annotations:
          summary: The certificate of the proxy {{ $labels.namespace }}/{{ $labels.pod }} expires in {{ $value | humanizeDuration }}
          description: After that, browsers and other clients refuse to connect. Renew the certificate in its Secret.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#a-certificate-ends-or-a-password-has-to-change
      - alert: MesosCloudOperatorAbsent
        expr: absent(mesoscloud_cloud_ready)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The MesosCloud operator is not running, or there is no MesosCloud
          description: >-
            Without the operator, clouds keep running, but nothing in them is replaced or changed.
            `kubectl get pods -A -l app.kubernetes.io/name=mesoscloud-operator` shows its pods.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#no-operator-is-working
      - alert: MesosCloudProxySettingsRefused
        expr: mesoscloud_proxy_settings_refused == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: HAProxy in {{ $labels.namespace }}/{{ $labels.pod }} rejected its new configuration
          description: "It still runs with the previous one. `kubectl logs {{ $labels.pod }} -n {{ $labels.namespace }} -c proxy-agent` shows the reason."
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#a-proxy-refuses-its-settings
      - alert: MesosCloudElectionUnknown
        expr: mesoscloud_proxy_election_known == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The proxy {{ $labels.namespace }}/{{ $labels.pod }} cannot reach ZooKeeper
          description: It therefore finds a new leader seconds later than usual. `kubectl get mesosclouds -n {{ $labels.namespace }}` shows whether ZooKeeper is ready.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#a-proxy-gets-no-answer-from-zookeeper
      - alert: MesosCloudMarathonNotSubscribed
        expr: marathon_subscribed == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The Marathon {{ $labels.namespace }}/{{ $labels.pod }} is not subscribed to a Mesos master
          description: It starts and replaces no tasks. `kubectl logs {{ $labels.pod }} -n {{ $labels.namespace }} -c marathon` shows the reason.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#marathon-is-not-subscribed-to-mesos
      - alert: MesosCloudMarathonUnreadableRecords
        expr: marathon_unreadable_records > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The Marathon {{ $labels.namespace }}/{{ $labels.pod }} cannot read a part of its state
          description: The tasks of the affected apps keep running, but are not replaced. `kubectl logs {{ $labels.pod }} -n {{ $labels.namespace }} -c marathon` names the records.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#marathon-cannot-read-a-record
      - alert: MesosCloudMarathonTasksMissing
        expr: marathon_missing_tasks > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The Marathon {{ $labels.namespace }}/{{ $labels.pod }} cannot start all tasks
          description: Tasks have been waiting for 15 minutes. `kubectl mesos apps -n {{ $labels.namespace }}` shows the apps that lack instances.
          runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#an-app-does-not-start
