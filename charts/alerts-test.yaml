# promtool test rules: each alert fires after its time, names what is wrong, and is silent otherwise.
rule_files: [mesoscloud/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: all is well
    interval: 1m
    input_series:
      - series: mesoscloud_cloud_ready{namespace="estate", name="blue"}
        values: 0x8 1x20
      # One of three masters restarts.
      - series: mesoscloud_guard_replica_voting{namespace="estate", pod="blue-master-0"}
        values: 0x20
      - series: mesoscloud_guard_replica_voting{namespace="estate", pod="blue-master-1"}
        values: 1x20
      - series: mesoscloud_guard_replica_voting{namespace="estate", pod="blue-master-2"}
        values: 1x20
      - series: mesoscloud_guard_replica_voting{namespace="estate", pod="blue-marathon-0"}
        values: 0x20
      - series: kubelet_volume_stats_available_bytes{namespace="estate", persistentvolumeclaim="data-blue-zk-0"}
        values: 300x20
      - series: kubelet_volume_stats_capacity_bytes{namespace="estate", persistentvolumeclaim="data-blue-zk-0"}
        values: 1000x20
      # The full disk of another program.
      - series: kubelet_volume_stats_available_bytes{namespace="estate", persistentvolumeclaim="data-search-master-0"}
        values: 1x20
      - series: kubelet_volume_stats_capacity_bytes{namespace="estate", persistentvolumeclaim="data-search-master-0"}
        values: 1000x20
      - series: mesoscloud_app_ready{namespace="estate", name="shop", cloud="blue"}
        values: 0x14 1x10
      - series: mesoscloud_proxy_certificate_expiration_timestamp_seconds{namespace="estate", pod="blue-mesos-proxy-1"}
        values: 606000x20
      - series: mesoscloud_proxy_certificate_expiration_timestamp_seconds{namespace="estate", pod="blue-zk-proxy-1"}
        values: 0x20
      - series: mesoscloud_proxy_settings_refused{namespace="estate", pod="blue-mesos-proxy-1"}
        values: 0x20
      - series: mesoscloud_proxy_election_known{namespace="estate", pod="blue-mesos-proxy-1"}
        values: 1x20
    alert_rule_test:
      - {eval_time: 15m, alertname: MesosCloudNotReady, exp_alerts: []}
      - {eval_time: 15m, alertname: MesosCloudLogLacksVotes, exp_alerts: []}
      - {eval_time: 15m, alertname: MesosCloudDiskAlmostFull, exp_alerts: []}
      - {eval_time: 16m, alertname: MesosCloudAppNotReady, exp_alerts: []}
      - {eval_time: 15m, alertname: MesosCloudCertificateEnds, exp_alerts: []}
      - {eval_time: 15m, alertname: MesosCloudOperatorAbsent, exp_alerts: []}
      - {eval_time: 15m, alertname: MesosCloudProxySettingsRefused, exp_alerts: []}
      - {eval_time: 15m, alertname: MesosCloudElectionUnknown, exp_alerts: []}
  - name: a cloud is not ready
    interval: 1m
    input_series:
      - series: mesoscloud_cloud_ready{namespace="estate", name="blue"}
        values: 0x20
    alert_rule_test:
      - {eval_time: 9m, alertname: MesosCloudNotReady, exp_alerts: []}
      - eval_time: 10m
        alertname: MesosCloudNotReady
        exp_alerts:
          - exp_labels: {severity: critical, namespace: estate, name: blue}
            exp_annotations:
              summary: MesosCloud estate/blue has not been ready for 10 minutes
              description: "`kubectl describe mesoscloud blue -n estate` shows the reason and the remedy."
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#the-cloud-is-not-ready
  - name: two of three masters have lost their disks
    interval: 1m
    input_series:
      - series: mesoscloud_guard_replica_voting{namespace="estate", pod="blue-master-0"}
        values: 0x20
      - series: mesoscloud_guard_replica_voting{namespace="estate", pod="blue-master-1"}
        values: 0x20
      - series: mesoscloud_guard_replica_voting{namespace="estate", pod="blue-master-2"}
        values: 1x20
    alert_rule_test:
      - eval_time: 5m
        alertname: MesosCloudLogLacksVotes
        exp_alerts:
          - exp_labels: {severity: critical, namespace: estate, name: blue}
            exp_annotations:
              summary: The masters of MesosCloud estate/blue cannot write to their log
              description: Most copies of the log are missing or incomplete. Tasks keep running, but slaves cannot register.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#the-masters-log-is-lost
  - name: a disk fills up
    interval: 1m
    input_series:
      - series: mesoscloud_cloud_ready{namespace="estate", name="blue"}
        values: 1x20
      - series: kubelet_volume_stats_available_bytes{namespace="estate", persistentvolumeclaim="data-blue-zk-0"}
        values: 150x20
      - series: kubelet_volume_stats_capacity_bytes{namespace="estate", persistentvolumeclaim="data-blue-zk-0"}
        values: 1000x20
    alert_rule_test:
      - eval_time: 10m
        alertname: MesosCloudDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, namespace: estate, name: blue, persistentvolumeclaim: data-blue-zk-0}
            exp_annotations:
              summary: Only 15% of the volume estate/data-blue-zk-0 is free
              description: When it is full, this member of MesosCloud blue stops. Increase its storage.size before that happens.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#a-disk-is-full
  - name: an app does not start
    interval: 1m
    input_series:
      - series: mesoscloud_app_ready{namespace="estate", name="shop", cloud="blue"}
        values: 0x20
    alert_rule_test:
      - eval_time: 15m
        alertname: MesosCloudAppNotReady
        exp_alerts:
          - exp_labels: {severity: warning, namespace: estate, name: shop, cloud: blue}
            exp_annotations:
              summary: The app estate/shop has not been ready for 15 minutes
              description: "`kubectl describe marathonapp shop -n estate` shows the reason and the remedy."
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#an-app-does-not-start
  - name: a certificate ends
    interval: 1m
    input_series:
      - series: mesoscloud_proxy_certificate_expiration_timestamp_seconds{namespace="estate", pod="blue-mesos-proxy-1"}
        values: 180000x20
    alert_rule_test:
      - eval_time: 10m
        alertname: MesosCloudCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, namespace: estate, pod: blue-mesos-proxy-1}
            exp_annotations:
              summary: The certificate of the proxy estate/blue-mesos-proxy-1 expires in 2d 1h 50m 0s
              description: After that, browsers and other clients refuse to connect. Renew the certificate in its Secret.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#a-certificate-ends-or-a-password-has-to-change
  - name: no operator works
    interval: 1m
    input_series: []
    alert_rule_test:
      - eval_time: 5m
        alertname: MesosCloudOperatorAbsent
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The MesosCloud operator is not running, or there is no MesosCloud
              description: >-
                Without the operator, clouds keep running, but nothing in them is replaced or changed.
                `kubectl get pods -A -l app.kubernetes.io/name=mesoscloud-operator` shows its pods.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#no-operator-is-working
  - name: a proxy has trouble
    interval: 1m
    input_series:
      - series: mesoscloud_proxy_settings_refused{namespace="estate", pod="blue-mesos-proxy-1"}
        values: 1x20
      - series: mesoscloud_proxy_election_known{namespace="estate", pod="blue-mesos-proxy-1"}
        values: 0x20
    alert_rule_test:
      - eval_time: 5m
        alertname: MesosCloudProxySettingsRefused
        exp_alerts:
          - exp_labels: {severity: warning, namespace: estate, pod: blue-mesos-proxy-1}
            exp_annotations:
              summary: HAProxy in estate/blue-mesos-proxy-1 rejected its new configuration
              description: "It still runs with the previous one. `kubectl logs blue-mesos-proxy-1 -n estate -c proxy-agent` shows the reason."
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#a-proxy-refuses-its-settings
      - eval_time: 5m
        alertname: MesosCloudElectionUnknown
        exp_alerts:
          - exp_labels: {severity: warning, namespace: estate, pod: blue-mesos-proxy-1}
            exp_annotations:
              summary: The proxy estate/blue-mesos-proxy-1 cannot reach ZooKeeper
              description: It therefore finds a new leader seconds later than usual. `kubectl get mesosclouds -n estate` shows whether ZooKeeper is ready.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#a-proxy-gets-no-answer-from-zookeeper
  - name: a lost state and a failed backup
    interval: 1m
    input_series:
      - series: mesoscloud_cloud_state_lost{namespace="estate", name="blue"}
        values: 0 1x20
      - series: mesoscloud_backup_failing{namespace="estate", name="blue"}
        values: 0 1x20
      # Its second attempt succeeds.
      - series: mesoscloud_backup_failing{namespace="estate", name="green"}
        values: 0 1x3 0x20
    alert_rule_test:
      - {eval_time: 2m, alertname: MesosCloudStateLost, exp_alerts: []}
      - eval_time: 3m
        alertname: MesosCloudStateLost
        exp_alerts:
          - exp_labels: {severity: critical, namespace: estate, name: blue}
            exp_annotations:
              summary: The Marathon of MesosCloud estate/blue has lost its state
              description: Its tasks keep running, but are not replaced when they terminate. Restore a backup, or stop the old tasks.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#marathon-has-lost-its-state
      - {eval_time: 15m, alertname: MesosCloudBackupFailing, exp_alerts: []}
      - eval_time: 16m
        alertname: MesosCloudBackupFailing
        exp_alerts:
          - exp_labels: {severity: warning, namespace: estate, name: blue}
            exp_annotations:
              summary: The last backup of MesosCloud estate/blue has failed, or has not run
              description: "`kubectl mesos status -n estate -c blue` shows the reason and the remedy."
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#backups-fail
  - name: the disk of a slave fills up
    interval: 1m
    input_series:
      - series: mesoscloud_cloud_slave_disk_almost_full{namespace="shop", name="blue"}
        values: 0 1x10
      # Its guard frees enough.
      - series: mesoscloud_cloud_slave_disk_almost_full{namespace="shop", name="green"}
        values: 0 1 1 0x10
    alert_rule_test:
      - {eval_time: 3m, alertname: MesosCloudSlaveDiskAlmostFull, exp_alerts: []}
      - eval_time: 4m
        alertname: MesosCloudSlaveDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, name: blue}
            exp_annotations:
              summary: A slave of MesosCloud shop/blue may soon be evicted, because its disk is almost full
              description: "`kubectl mesos status -n shop -c blue` shows the slave and the remedy."
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#the-disk-of-a-slave-is-almost-full
  - name: the leading Marathon has problems
    interval: 1m
    input_series:
      - series: marathon_subscribed{namespace="shop", pod="blue-marathon-0"}
        values: 1 0x20
      - series: marathon_unreadable_records{namespace="shop", pod="blue-marathon-0"}
        values: 0 2x20
      - series: marathon_missing_tasks{namespace="shop", pod="blue-marathon-0"}
        values: 0 2x20
    alert_rule_test:
      - {eval_time: 5m, alertname: MesosCloudMarathonNotSubscribed, exp_alerts: []}
      - eval_time: 6m
        alertname: MesosCloudMarathonNotSubscribed
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, pod: blue-marathon-0}
            exp_annotations:
              summary: The Marathon shop/blue-marathon-0 is not subscribed to a Mesos master
              description: It starts and replaces no tasks. `kubectl logs blue-marathon-0 -n shop -c marathon` shows the reason.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#marathon-is-not-subscribed-to-mesos
      - {eval_time: 1m, alertname: MesosCloudMarathonUnreadableRecords, exp_alerts: []}
      - eval_time: 2m
        alertname: MesosCloudMarathonUnreadableRecords
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, pod: blue-marathon-0}
            exp_annotations:
              summary: The Marathon shop/blue-marathon-0 cannot read a part of its state
              description: The tasks of the affected apps keep running, but are not replaced. `kubectl logs blue-marathon-0 -n shop -c marathon` names the records.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#marathon-cannot-read-a-record
      - {eval_time: 15m, alertname: MesosCloudMarathonTasksMissing, exp_alerts: []}
      - eval_time: 16m
        alertname: MesosCloudMarathonTasksMissing
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, pod: blue-marathon-0}
            exp_annotations:
              summary: The Marathon shop/blue-marathon-0 cannot start all tasks
              description: Tasks have been waiting for 15 minutes. `kubectl mesos apps -n shop` shows the apps that lack instances.
              runbook_url: https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md#an-app-does-not-start
