# For "promtool test rules": each shipped alert fires after its delay, and only the leader's values count.
rule_files:
  - ../../../../../packaging/monitoring/alerts.yml

tests:
  - name: problems that last
    interval: 1m
    input_series:
      - {series: 'swarm_manager_leader{job="skep", instance="oak"}', values: 1x20}
      - {series: 'swarm_manager_quorum_members{job="skep", instance="oak"}', values: 3x20}
      - {series: 'swarm_manager_quorum_reachable{job="skep", instance="oak"}', values: 2x20}
      - {series: 'up{job="skep", instance="elm"}', values: 0x20}
      - {series: 'skep_quorum_available{job="skep-other", instance="fir"}', values: 0x20}
      - {series: 'skep_node_ready{job="skep", instance="oak", node_id="n1", availability="active"}', values: 0x20}
      - {series: 'skep_node_conditions{job="skep", instance="oak", node_id="n2", type="disk_full"}', values: 1x20}
      - {series: 'skep_service_desired_replicas{job="skep", instance="oak", service_id="down"}', values: 2x20}
      - {series: 'skep_service_running_replicas{job="skep", instance="oak", service_id="down"}', values: 0x20}
      - {series: 'skep_service_healthy{job="skep", instance="oak", service_id="down"}', values: 0x20}
      - {series: 'skep_service_healthy{job="skep", instance="oak", service_id="job"}', values: 0x20}
      - {series: 'skep_service_running_replicas{job="skep", instance="oak", service_id="paused"}', values: 1x20}
      - {series: 'skep_service_unreachable_replicas{job="skep", instance="oak", service_id="paused", step="process"}', values: 1x20}
      - {series: 'skep_service_restarts_total{job="skep", instance="oak", service_id="down"}', values: 0+1x20}
      - {series: 'skep_service_update_state{job="skep", instance="oak", service_id="down", state="paused"}', values: 1x20}
      - {series: 'skep_swarm_certificate_expiring{job="skep", instance="oak", certificate="ca"}', values: 1x20}
      - {series: 'skep_backups_failed{job="skep", instance="oak", kind="state"}', values: 1x20}
      - {series: 'skep_backups_overdue{job="skep", instance="oak", kind="state"}', values: 1x20}
      - {series: 'skep_volume_standby_in_sync{job="skep", instance="oak", volume="alone"}', values: 0x20}
      - {series: 'skep_volume_standby_in_sync{job="skep", instance="oak", volume="paired"}', values: 1x20}
      - {series: 'skep_host_memory_size_bytes{job="skep", instance="oak"}', values: 100x20}
      - {series: 'skep_host_memory_available_bytes{job="skep", instance="oak"}', values: 4x20}
      - {series: 'skep_host_temperature_celsius{job="skep", instance="oak"}', values: 90x20}
      - {series: 'swarm_raft_transaction_latency_seconds_bucket{job="skep", instance="oak", le="1"}', values: 0x20}
      - {series: 'swarm_raft_transaction_latency_seconds_bucket{job="skep", instance="oak", le="2.5"}', values: 0+5x20}
      - {series: 'swarm_raft_transaction_latency_seconds_bucket{job="skep", instance="oak", le="+Inf"}', values: 0+5x20}
    promql_expr_test:
      - {eval_time: 0m, expr: 'count(ALERTS{alertstate="firing"})', exp_samples: []}
      - {eval_time: 15m, expr: 'count(ALERTS{alertstate="firing"})', exp_samples: [{value: 17}]}
      - {eval_time: 15m, expr: 'count(count by (alertname) (ALERTS{alertstate="firing"}))', exp_samples: [{value: 17}]}

  - name: a stale manager, a drained node and a service scaled to 0
    interval: 1m
    input_series:
      - {series: 'swarm_manager_leader{job="skep", instance="oak"}', values: 1x20}
      - {series: 'swarm_manager_leader{job="skep", instance="elm"}', values: 0x20}
      - {series: 'skep_quorum_available{job="skep", instance="oak"}', values: 1x20}
      - {series: 'skep_quorum_available{job="skep", instance="elm"}', values: 0x20}
      - {series: 'skep_node_ready{job="skep", instance="elm", node_id="n1", availability="active"}', values: 0x20}
      - {series: 'skep_node_ready{job="skep", instance="oak", node_id="n2", availability="drain"}', values: 0x20}
      - {series: 'skep_service_desired_replicas{job="skep", instance="oak", service_id="off"}', values: 0x20}
      - {series: 'skep_service_running_replicas{job="skep", instance="oak", service_id="off"}', values: 0x20}
    promql_expr_test:
      - {eval_time: 15m, expr: ALERTS, exp_samples: []}
