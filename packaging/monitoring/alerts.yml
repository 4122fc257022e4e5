# Alert rules for Skep. Every manager reports the whole cluster, but one that is cut off has a stale state.
# So the cluster's rules use the leader's values, without its instance label: an alert outlasts a leader change.
groups:
  - name: skep
    rules:
      - alert: SkepTargetDown
        expr: up{job=~"skep.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}
          description: Check that skepd runs there and that its metrics-addr is reachable.
      - alert: SkepNoQuorum
        expr: max without (instance) (skep_quorum_available) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The managers have no quorum, so nothing is scheduled
          description: Run "skep status" on a manager.
      - alert: SkepManagerUnreachable
        expr: max without (instance) (swarm_manager_quorum_members - swarm_manager_quorum_reachable and on (job, instance) swarm_manager_leader == 1) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The leader cannot reach {{ $value }} of the managers
          description: Run "skep status" on a manager.
      - alert: SkepNodeDown
        expr: max without (instance) (skep_node_ready{availability!="drain"} and on (job, instance) swarm_manager_leader == 1) == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Node {{ or $labels.node $labels.node_id }} is down
          description: Run "skep why {{ or $labels.node $labels.node_id }}".
      - alert: SkepNodeCondition
        expr: max without (instance) (skep_node_conditions{type!="backup"} and on (job, instance) swarm_manager_leader == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Node {{ or $labels.node $labels.node_id }} has a {{ $labels.type }} condition
          description: Run "skep why {{ or $labels.node $labels.node_id }}".
      - alert: SkepServiceDown
        expr: max without (instance) (skep_service_running_replicas == 0 and skep_service_desired_replicas > 0 and on (job, instance) swarm_manager_leader == 1)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Service {{ or $labels.service $labels.service_id }} has no running task
          description: Run "skep why {{ or $labels.service $labels.service_id }}".
      - alert: SkepServiceUnreachable
        expr: max without (instance) (sum without (step) (skep_service_unreachable_replicas) >= skep_service_running_replicas and on (job, instance) swarm_manager_leader == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Service {{ or $labels.service $labels.service_id }} runs, but is not reachable
          description: Run "skep why {{ or $labels.service $labels.service_id }}".
      - alert: SkepServiceDegraded
        expr: max without (instance) ((skep_service_healthy == 0 unless (skep_service_running_replicas == 0)) and on (job, instance) swarm_manager_leader == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Tasks of {{ or $labels.service $labels.service_id }} are missing, unreachable or failing
          description: Run "skep why {{ or $labels.service $labels.service_id }}".
      - alert: SkepServiceRestarting
        expr: max without (instance) (increase(skep_service_restarts_total[15m]) and on (job, instance) swarm_manager_leader == 1) > 5
        labels:
          severity: warning
        annotations:
          summary: Tasks of {{ or $labels.service $labels.service_id }} keep restarting
          description: Run "skep logs {{ or $labels.service $labels.service_id }}".
      - alert: SkepUpdatePaused
        expr: max without (instance) (skep_service_update_state{state=~"paused|rollback_paused"} and on (job, instance) swarm_manager_leader == 1) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The update of {{ or $labels.service $labels.service_id }} is paused
          description: Run "skep why {{ or $labels.service $labels.service_id }}".
      - alert: SkepCertificateExpiring
        expr: max without (instance) (skep_swarm_certificate_expiring and on (job, instance) swarm_manager_leader == 1) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A {{ $labels.certificate }} certificate of the swarm expires soon
          description: Run "skep status" on a manager.
      - alert: SkepBackupFailed
        expr: max without (instance) (skep_backups_failed and on (job, instance) swarm_manager_leader == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A {{ $labels.kind }} backup failed
          description: Run "skep backup status".
      - alert: SkepBackupOverdue
        expr: max without (instance) (skep_backups_overdue and on (job, instance) swarm_manager_leader == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A {{ $labels.kind }} backup is overdue
          description: Run "skep backup status".
      - alert: SkepVolumeHasOneCopy
        expr: max without (instance) (skep_volume_standby_in_sync and on (job, instance) swarm_manager_leader == 1) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Replicated volume {{ $labels.volume }} has only one current copy
          description: Run "skep status".
      - alert: SkepHostMemoryLow
        expr: skep_host_memory_available_bytes / skep_host_memory_size_bytes < 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has less than 5% of its memory available'
          description: Run "skep top --sort memory".
      - alert: SkepHostHot
        expr: skep_host_temperature_celsius > 85
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is at {{ $value }} degrees Celsius'
          description: Check its cooling, and its load with "skep top".
      - alert: SkepRaftCommitsSlow
        expr: histogram_quantile(0.9, rate(swarm_raft_transaction_latency_seconds_bucket[10m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Raft commits on {{ $labels.instance }} take more than a second
          description: Check the managers' disks and the network between them.
