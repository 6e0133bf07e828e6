# Checks that each alert fires on its fault and that a healthy cluster fires none.
# Run with: promtool test rules alerts.test.yml
rule_files: [../../../docs/monitoring/alerts.yml]
evaluation_interval: 15s
tests:
  - name: a healthy cluster fires no alerts
    interval: 15s
    input_series:
      - {series: 'up{job="pbft", instance="a"}', values: '1x80'}
      - {series: 'pbft_ready{instance="a"}', values: '1x80'}
      - {series: 'pbft_ready{instance="b"}', values: '1x80'}
      - {series: 'pbft_ready{instance="c"}', values: '1x80'}
      - {series: 'pbft_ready{instance="d"}', values: '1x80'}
      - {series: 'pbft_quorum{instance="a"}', values: '3x80'}
      - {series: 'pbft_replicas{instance="a"}', values: '4x80'}
      - {series: 'pbft_view_changes_total{instance="a"}', values: '0x40 1x40'}
      - {series: 'pbft_clock_ahead_seconds{instance="a", peer="1"}', values: '0.01x80'}
      - {series: 'pbft_disk_free_bytes{instance="a"}', values: '5e10x80'}
      - {series: 'pbft_disk_damaged_total{instance="a"}', values: '0x80'}
      - {series: 'pbft_events_total{instance="a", event="EQUIVOCATION"}', values: '0x80'}
      - {series: 'pbft_events_total{instance="a", event="STATES_DIFFER"}', values: '0x80'}
      - {series: 'pbft_build_info{instance="a", version="1", configuration="x"}', values: '1x80'}
      - {series: 'pbft_build_info{instance="b", version="2", configuration="x"}', values: '1x80'}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 0}]}
  - name: missed scrapes of a busy machine fire no alerts
    interval: 15s
    input_series:
      - {series: 'up{job="pbft", instance="a"}', values: '1 0 0 0 0 1 0 0 0 0 1 0 0 0 0 1 0 0 0 0 1 0 0 0 0 1 0 0 0 0 1'}
      - {series: 'pbft_ready{instance="a"}', values: '1 stale _x3 1 stale _x3 1 stale _x3 1 stale _x3 1 stale _x3 1 stale _x3 1'}
      - {series: 'pbft_ready{instance="b"}', values: '1 stale _x3 1 stale _x3 1 stale _x3 1 stale _x3 1 stale _x3 1 stale _x3 1'}
      - {series: 'pbft_ready{instance="c"}', values: '1x30'}
      - {series: 'pbft_ready{instance="d"}', values: '1x30'}
      - {series: 'pbft_quorum{instance="c"}', values: '3x30'}
      - {series: 'pbft_replicas{instance="c"}', values: '4x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertstate="firing"}) or vector(0)', eval_time: 7m, exp_samples: [{labels: '{}', value: 0}]}
  - name: each replica fault fires its alert
    interval: 15s
    input_series:
      - {series: 'up{job="pbft", instance="d"}', values: '0x80'}
      - {series: 'pbft_ready{instance="a"}', values: '1x80'}
      - {series: 'pbft_ready{instance="b"}', values: '1x80'}
      - {series: 'pbft_ready{instance="c"}', values: '0x80'}
      - {series: 'pbft_quorum{instance="a"}', values: '3x80'}
      - {series: 'pbft_replicas{instance="a"}', values: '4x80'}
      - {series: 'pbft_view_changes_total{instance="a"}', values: '0+1x80'}
      - {series: 'pbft_clock_ahead_seconds{instance="a", peer="1"}', values: '-5x80'}
      - {series: 'pbft_disk_free_bytes{instance="a"}', values: '5e8x80'}
      - {series: 'pbft_disk_damaged_total{instance="a"}', values: '2x80'}
      - {series: 'pbft_timers_failed_total{instance="a"}', values: '0x40 1x40'}
      - {series: 'pbft_events_total{instance="a", event="EQUIVOCATION"}', values: '1x80'}
      - {series: 'pbft_events_total{instance="a", event="STATES_DIFFER"}', values: '0x40 1x40'}
      - {series: 'pbft_build_info{instance="a", version="1", configuration="x"}', values: '1x80'}
      - {series: 'pbft_build_info{instance="b", version="1", configuration="y"}', values: '1x80'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="PbftDoesNotServe"}', value: 1}
          - {labels: '{alertname="PbftStatesDiffer"}', value: 1}
          - {labels: '{alertname="PbftConfigurationsDiffer"}', value: 1}
          - {labels: '{alertname="PbftReplicaDown"}', value: 1}
          - {labels: '{alertname="PbftReplicaNotReady"}', value: 1}
          - {labels: '{alertname="PbftViewsChange"}', value: 1}
          - {labels: '{alertname="PbftClockOff"}', value: 1}
          - {labels: '{alertname="PbftDiskFull"}', value: 1}
          - {labels: '{alertname="PbftDiskDamaged"}', value: 1}
          - {labels: '{alertname="PbftTimerFailed"}', value: 1}
          - {labels: '{alertname="PbftReplicaLies"}', value: 1}
  - name: a stuck service is named with its call
    interval: 15s
    input_series:
      - {series: 'pbft_stuck_client{instance="a", service="bank", kind="query", method="Bank.audit"}', values: '7x8'}
      - {series: 'pbft_stuck_seq{instance="a", service="bank", kind="query", method="Bank.audit"}', values: '12345678x8'}
    alert_rule_test:
      - eval_time: 1m
        alertname: PbftServiceStuck
        exp_alerts:
          - exp_labels: {severity: page, instance: a, service: bank, kind: query, method: Bank.audit}
            exp_annotations:
              summary: 'a is stuck in Bank.audit of the service "bank", running the query of client 7 at sequence number 12345678.'
              todo: "Run pbft doctor --dir D on that machine. The replica's log and /status have the stack."
  - name: one missing replica leaves no fault margin
    interval: 15s
    input_series:
      - {series: 'up{job="pbft", instance="a"}', values: '1x80'}
      - {series: 'pbft_ready{instance="a"}', values: '1x80'}
      - {series: 'pbft_ready{instance="b"}', values: '1x80'}
      - {series: 'pbft_ready{instance="c"}', values: '1x80'}
      - {series: 'pbft_quorum{instance="a"}', values: '3x80'}
      - {series: 'pbft_replicas{instance="a"}', values: '4x80'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: [{labels: '{alertname="PbftNoneToSpare"}', value: 1}]
  - name: an outage is detected when no replica reports the quorum size
    interval: 15s
    input_series:
      - {series: 'up{job="pbft", instance="a"}', values: '0x80'}
      - {series: 'up{job="pbft", instance="b"}', values: '0x80'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PbftDoesNotServe"}', value: 1}
          - {labels: '{alertname="PbftReplicaDown"}', value: 2}
  - name: an outage is attributed to the affected cluster
    interval: 15s
    input_series:
      - {series: 'up{job="pbft", instance="a", cluster="one"}', values: '1x80'}
      - {series: 'up{job="pbft", instance="e", cluster="two"}', values: '1x80'}
      - {series: 'pbft_ready{instance="a", cluster="one"}', values: '1x80'}
      - {series: 'pbft_ready{instance="b", cluster="one"}', values: '1x80'}
      - {series: 'pbft_ready{instance="c", cluster="one"}', values: '1x80'}
      - {series: 'pbft_ready{instance="d", cluster="one"}', values: '1x80'}
      - {series: 'pbft_ready{instance="e", cluster="two"}', values: '0x80'}
      - {series: 'pbft_quorum{instance="a", cluster="one"}', values: '3x80'}
      - {series: 'pbft_quorum{instance="e", cluster="two"}', values: '3x80'}
      - {series: 'pbft_replicas{instance="a", cluster="one"}', values: '4x80'}
      - {series: 'pbft_replicas{instance="e", cluster="two"}', values: '4x80'}
    promql_expr_test:
      - expr: 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
        eval_time: 4m
        exp_samples: [{labels: '{alertname="PbftDoesNotServe", cluster="two"}', value: 1}]
  - name: replica 0 misses its recovery, hides that, and accuses replica 1
    interval: 1m
    input_series:
      - {series: 'pbft_recovery_period_seconds{instance="a"}', values: '999999x30'}
      - {series: 'pbft_recovery_age_seconds{instance="a", member="0"}', values: '0x30'}
      - {series: 'pbft_recovery_age_seconds{instance="a", member="1"}', values: '999999x30'}
      - {series: 'pbft_recovery_period_seconds{instance="b"}', values: '3600x30'}
      - {series: 'pbft_recovery_age_seconds{instance="b", member="0"}', values: '4800+60x30'}
      - {series: 'pbft_recovery_age_seconds{instance="b", member="1"}', values: '0+60x30'}
      - {series: 'pbft_recovery_period_seconds{instance="c"}', values: '3600x30'}
      - {series: 'pbft_recovery_age_seconds{instance="c", member="0"}', values: '4800+60x30'}
      - {series: 'pbft_recovery_age_seconds{instance="c", member="1"}', values: '0+60x30'}
      - {series: 'pbft_recovery_period_seconds{instance="d"}', values: '3600x30'}
      - {series: 'pbft_recovery_age_seconds{instance="d", member="0"}', values: '4800+60x30'}
      - {series: 'pbft_recovery_age_seconds{instance="d", member="1"}', values: '0+60x30'}
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="PbftRecoveryOverdue"}) or vector(0)'
        eval_time: 10m
        exp_samples: [{labels: '{}', value: 0}]
      - expr: 'count by (member) (ALERTS{alertname="PbftRecoveryOverdue", alertstate="firing"})'
        eval_time: 17m
        exp_samples: [{labels: '{member="0"}', value: 1}]
  - name: replica d cannot hide its missed recovery with extra series or extreme values
    interval: 1m
    input_series:
      # Replica c is down, so each median is computed from three values.
      - {series: 'pbft_recovery_period_seconds{instance="a"}', values: '3600x9'}
      - {series: 'pbft_recovery_period_seconds{instance="b"}', values: '3600x9'}
      - {series: 'pbft_recovery_period_seconds{instance="d", x="1"}', values: '0x9'}
      - {series: 'pbft_recovery_period_seconds{instance="d", x="2"}', values: '0x9'}
      - {series: 'pbft_recovery_period_seconds{instance="d", x="3"}', values: '0x9'}
      - {series: 'pbft_recovery_period_seconds{instance="d", x="4"}', values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'}
      - {series: 'pbft_recovery_age_seconds{instance="a", member="2"}', values: '9000x9'}
      - {series: 'pbft_recovery_age_seconds{instance="b", member="2"}', values: '9000x9'}
      - {series: 'pbft_recovery_age_seconds{instance="d", member="2"}', values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'}
      - {series: 'pbft_recovery_age_seconds{instance="a", member="3"}', values: '9000x9'}
      - {series: 'pbft_recovery_age_seconds{instance="b", member="3"}', values: '9000x9'}
      - {series: 'pbft_recovery_age_seconds{instance="d", member="3", x="1"}', values: '0x9'}
      - {series: 'pbft_recovery_age_seconds{instance="d", member="3", x="2"}', values: '0x9'}
      - {series: 'pbft_recovery_age_seconds{instance="d", member="3", x="3"}', values: '0x9'}
    promql_expr_test:
      - expr: 'count by (member) (ALERTS{alertname="PbftRecoveryOverdue", alertstate="firing"})'
        eval_time: 8m
        exp_samples: [{labels: '{member="2"}', value: 1}, {labels: '{member="3"}', value: 1}]
  - name: replica d counts as one ready replica, and cannot change the size of a quorum or of the cluster
    interval: 1m
    input_series:
      - {series: 'up{job="pbft", instance="a"}', values: '1x19'}
      - {series: 'pbft_ready{instance="a"}', values: '1x19'}
      - {series: 'pbft_ready{instance="b"}', values: '1x9 0x9'}
      - {series: 'pbft_ready{instance="d", x="1"}', values: '1x19'}
      - {series: 'pbft_ready{instance="d", x="2"}', values: '1x19'}
      - {series: 'pbft_ready{instance="d", x="3"}', values: '100x19'}
      - {series: 'pbft_quorum{instance="a"}', values: '3x19'}
      - {series: 'pbft_quorum{instance="b"}', values: '3x19'}
      - {series: 'pbft_quorum{instance="d"}', values: '9x19'}
      - {series: 'pbft_replicas{instance="a"}', values: '4x19'}
      - {series: 'pbft_replicas{instance="b"}', values: '4x19'}
      - {series: 'pbft_replicas{instance="d"}', values: '1x19'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples: [{labels: '{alertname="PbftNoneToSpare"}', value: 1}]
      - expr: 'count by (alertname) (ALERTS{alertname="PbftDoesNotServe", alertstate="firing"})'
        eval_time: 13m
        exp_samples: [{labels: '{alertname="PbftDoesNotServe"}', value: 1}]
  - name: replica d cannot make a rule fail with series that differ only in a label of the alert
    interval: 1m
    input_series:
      - {series: 'up{job="pbft", instance="d", severity="x"}', values: '0x9'}
      - {series: 'up{job="pbft", instance="d", alertname="x"}', values: '0x9'}
      - {series: 'pbft_ready{instance="d", severity="x"}', values: '0x9'}
      - {series: 'pbft_ready{instance="d", alertname="x"}', values: '0x9'}
      - {series: 'pbft_view_changes_total{instance="d", severity="x"}', values: '0+9x9'}
      - {series: 'pbft_view_changes_total{instance="d", alertname="x"}', values: '0+9x9'}
      - {series: 'pbft_events_total{event="STATES_DIFFER", instance="d", severity="x"}', values: '0+1x9'}
      - {series: 'pbft_events_total{event="STATES_DIFFER", instance="d", alertname="x"}', values: '0+1x9'}
      - {series: 'pbft_events_total{event="EQUIVOCATION", instance="d", severity="x"}', values: '1x9'}
      - {series: 'pbft_events_total{event="EQUIVOCATION", instance="d", alertname="x"}', values: '1x9'}
      - {series: 'pbft_clock_ahead_seconds{instance="d", severity="x"}', values: '9x9'}
      - {series: 'pbft_clock_ahead_seconds{instance="d", alertname="x"}', values: '9x9'}
      - {series: 'pbft_disk_free_bytes{instance="d", severity="x"}', values: '1x9'}
      - {series: 'pbft_disk_free_bytes{instance="d", alertname="x"}', values: '1x9'}
      - {series: 'pbft_disk_damaged_total{instance="d", severity="x"}', values: '1x9'}
      - {series: 'pbft_disk_damaged_total{instance="d", alertname="x"}', values: '1x9'}
    promql_expr_test:
      - {expr: 'count(ALERTS{instance="d", alertstate="firing"})', eval_time: 8m, exp_samples: [{labels: '{}', value: 8}]}
  - name: replica 2 is ready but does not vote, hides that, and accuses replica 1
    interval: 1m
    input_series:
      - {series: 'pbft_replicas{instance="a"}', values: '4x19'}
      - {series: 'pbft_fault_margin{instance="a"}', values: '1x9 0x9'}
      - {series: 'pbft_fault_margin{instance="b"}', values: '1x9 0x9'}
      - {series: 'pbft_fault_margin{instance="c"}', values: '-1x9 99x9'}
      - {series: 'pbft_fault_margin{instance="d"}', values: '1x9 0x9'}
      - {series: 'pbft_member_verdict{instance="a", member="1", verdict="DISAGREES"}', values: '0x19'}
      - {series: 'pbft_member_verdict{instance="b", member="1", verdict="DISAGREES"}', values: '0x19'}
      - {series: 'pbft_member_verdict{instance="c", member="1", verdict="DISAGREES"}', values: '1x19'}
      - {series: 'pbft_member_verdict{instance="c", member="9", verdict="DISAGREES"}', values: '1x19'}
      - {series: 'pbft_member_verdict{instance="a", member="2", verdict="NOT_CONTRIBUTING"}', values: '0x9 1x9'}
      - {series: 'pbft_member_verdict{instance="b", member="2", verdict="NOT_CONTRIBUTING"}', values: '0x9 1x9'}
      - {series: 'pbft_member_verdict{instance="c", member="2", verdict="NOT_CONTRIBUTING"}', values: '0x19'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname!="PbftTargetsMissing"}) or vector(0)', eval_time: 9m, exp_samples: [{labels: '{}', value: 0}]}
      - expr: 'count by (alertname, member) (ALERTS{alertname!="PbftTargetsMissing", alertstate="firing"})'
        eval_time: 17m
        exp_samples:
          - {labels: '{alertname="PbftNoneToSpare"}', value: 1}
          - {labels: '{alertname="PbftReplicaNotCounted", member="2"}', value: 1}
  - name: all targets vanish
    interval: 1m
    input_series:
      - {series: 'up{job="pbft", instance="a"}', values: '1x5 stale'}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 5m, exp_samples: [{labels: '{}', value: 0}]}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: [{labels: '{alertname="PbftTargetsMissing"}', value: 1}]
  - name: the targets of one of two clusters vanish
    interval: 1m
    input_series:
      - {series: 'up{job="pbft", instance="a", cluster="one"}', values: '1x20'}
      - {series: 'up{job="pbft", instance="e", cluster="two"}', values: '1x5 stale'}
    promql_expr_test:
      - expr: 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: [{labels: '{alertname="PbftTargetsMissing", cluster="two"}', value: 1}]
  - name: each fault of an observer raises its alert
    interval: 1m
    input_series:
      - {series: 'up{job="pbft", instance="a"}', values: '1x22'}
      - {series: 'pbft_observer_forks{job="pbft-observer", instance="o"}', values: '0x2 1x20'}
      - {series: 'pbft_observer_retired_key_conflicts{job="pbft-observer", instance="o"}', values: '0x2 1x20'}
      - {series: 'up{job="pbft-observer", instance="o"}', values: '1x2 0x20'}
      - {series: 'pbft_observer_lag_seconds{job="pbft-observer", instance="o"}', values: '0+60x22'}
      - {series: 'pbft_observer_failing_sources{job="pbft-observer", instance="o"}', values: '0x2 1x20'}
      - {series: 'pbft_observer_serves_keys{job="pbft-observer", instance="o"}', values: '1x2 0x20'}
      - {series: 'pbft_observer_corruptions{job="pbft-observer", instance="o"}', values: '0x2 1x20'}
      - {series: 'pbft_observer_unreplayed_entries{job="pbft-observer", instance="p"}', values: '0+5000x22'}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 2m, exp_samples: [{labels: '{}', value: 0}]}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="PbftObserverFork"}', value: 1}
          - {labels: '{alertname="PbftObserverRetiredKeys"}', value: 1}
          - {labels: '{alertname="PbftObserverDown"}', value: 1}
          - {labels: '{alertname="PbftObserverLags"}', value: 1}
          - {labels: '{alertname="PbftObserverSourceFails"}', value: 1}
          - {labels: '{alertname="PbftObserverReplayLags"}', value: 2}
          - {labels: '{alertname="PbftObserverDamaged"}', value: 1}
  - name: neither a short outage nor a replica raises the alerts of an observer
    interval: 1m
    input_series:
      - {series: 'up{job="pbft", instance="a"}', values: '1x22'}
      - {series: 'pbft_observer_lag_seconds{job="pbft-observer", instance="o"}', values: '0+60x4 0x17'}
      - {series: 'pbft_observer_failing_sources{job="pbft-observer", instance="o"}', values: '1x9 0x12'}
      - {series: 'pbft_observer_serves_keys{job="pbft-observer", instance="o"}', values: '0x9 1x12'}
      - {series: 'pbft_observer_forks{job="pbft", instance="a"}', values: '1x22'}
    promql_expr_test:
      - expr: 'count(max_over_time(ALERTS{alertstate="firing"}[20m])) or vector(0)'
        eval_time: 20m
        exp_samples: [{labels: '{}', value: 0}]
