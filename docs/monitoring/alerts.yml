# Prometheus alert rules. Scrape each replica's --admin address at least once a minute, in a job named "pbft".
# Give every target a "cluster" label, because a replica could otherwise report on behalf of a different cluster.
#
# A busy replica can miss scrapes while it keeps voting, so the quorum rules use its last sample for up to two minutes.
#
# A compromised replica chooses its series, their values and every label that its target does not set. It can raise any
# alert, but must not suppress one that its peers' metrics justify:
# - Rules about the cluster reduce each instance to one value, and take the median. They drop Inf, which can make it NaN.
# - Rules about an instance drop "alertname" and "severity". Two series that differ only in those labels would produce
#   the same alert twice, and Prometheus would then fail the rule for all instances.
groups:
  - name: pbft
    rules:
      - alert: PbftDoesNotServe
        expr: >-
          sum by (cluster) (max by (cluster, instance) (last_over_time(pbft_ready[2m]) == bool 1))
          < quantile by (cluster) (0.5, max by (cluster, instance) (last_over_time(pbft_quorum[2m]) > 0 < Inf))
          or sum by (cluster) (max_over_time(up{job="pbft"}[2m])) == 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "Fewer than a quorum of replicas are ready, so the cluster cannot accept writes."
          todo: "Run pbft doctor --dir D and restore the unavailable replicas."
      # If service discovery drops the targets, "up" disappears and no other rule can fire. The second term detects
      # this for one of several clusters, for a day.
      - alert: PbftTargetsMissing
        expr: >-
          absent(up{job="pbft"})
          or (group by (cluster) (last_over_time(up{job="pbft"}[1d])) unless group by (cluster) (up{job="pbft"}))
          and on () up{job="pbft"}
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Prometheus has no scrape targets for a pbft cluster, so its health is unknown."
          todo: "Check the scrape job named pbft and its service discovery, then run: pbft doctor --dir D"
      - alert: PbftNoneToSpare
        expr: >-
          sum by (cluster) (max by (cluster, instance) (last_over_time(pbft_ready[2m]) == bool 1))
          == quantile by (cluster) (0.5, max by (cluster, instance) (last_over_time(pbft_quorum[2m]) > 0 < Inf))
          < max by (cluster) (last_over_time(pbft_replicas[2m]))
          or quantile by (cluster) (0.5, max by (cluster, instance) (pbft_fault_margin >= -1 < Inf)) < 1
          and on (cluster) max by (cluster) (pbft_replicas) > 3
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The cluster has no fault margin. One more failure would stop it."
          todo: "Run pbft doctor --dir D. Before you stop a replica, run pbft ok-to-stop."
      - alert: PbftReplicaNotCounted
        expr: >-
          quantile by (cluster, member) (0.5, max by (cluster, member, instance) (pbft_member_verdict == bool 1)) == 1
          and count by (cluster, member) (max by (cluster, member, instance) (pbft_member_verdict)) > 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Replica {{ $labels.member }} is proven faulty, disagrees with its peers or is not contributing."
          todo: "Run pbft doctor --dir D."
      - alert: PbftReplicaDown
        expr: max without (alertname, severity) (up{job="pbft"} == 0)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          todo: "Check the machine and the replica's log, and restart the replica if it has stopped."
      - alert: PbftReplicaNotReady
        expr: max without (alertname, severity) (pbft_ready == 0)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready."
          todo: "Request /health/ready at that address to see the reason."
      - alert: PbftViewsChange
        expr: max without (alertname, severity) (increase(pbft_view_changes_total[10m]) > 5)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} reports more than 5 view changes in 10 minutes."
          todo: "Run pbft doctor --dir D and check for overloaded machines or network failures."
      - alert: PbftServiceStuck
        expr: max without (alertname, severity) (pbft_stuck_client)
        for: 15s
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.instance }} is stuck in {{ $labels.method }} of the service "{{ $labels.service }}", running the
            {{ $labels.kind }} of client {{ $value | printf "%.0f" }} at sequence number
            {{ with printf "pbft_stuck_seq{instance=%q}" $labels.instance | query }}{{ . | first | value | printf "%.0f" }}{{ end }}.
          todo: "Run pbft doctor --dir D on that machine. The replica's log and /status have the stack."
      - alert: PbftStatesDiffer
        expr: max without (alertname, severity) (increase(pbft_events_total{event="STATES_DIFFER"}[15m]) > 0)
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} reports that the replicas' states have diverged. The cluster will stall when its log is full."
          todo: "Run pbft doctor --dir D. Either the service is not deterministic, or the replicas run different builds of it."
      - alert: PbftConfigurationsDiffer
        expr: count by (cluster) (count by (cluster, configuration) (pbft_build_info)) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The replicas use different cluster.json files."
          todo: "Run pbft doctor --dir D to identify the replica. Copy the correct file to its machine and restart it."
      - alert: PbftClockOff
        expr: max without (alertname, severity) (abs(pbft_clock_ahead_seconds) > 2)
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "The clocks of {{ $labels.instance }} and replica {{ $labels.peer }} differ by more than 2 seconds."
          todo: "Check time synchronization on both machines, and enable it with timedatectl set-ntp true."
      # Every replica reports the ages of all members.
      - alert: PbftRecoveryOverdue
        expr: >-
          quantile by (cluster, member) (0.5, max by (cluster, member, instance) (pbft_recovery_age_seconds >= 0 < Inf))
          > on (cluster) group_left
          1.5 * (quantile by (cluster) (0.5, max by (cluster, instance) (pbft_recovery_period_seconds >= 0 < Inf)) > 0)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Replica {{ $labels.member }} has missed its proactive recovery."
          todo: "Read the log of its agent with journalctl -u pbft-recover@{{ $labels.member }}."
      - alert: PbftTimerFailed
        expr: max without (alertname, severity) (increase(pbft_timers_failed_total[1h]) > 0)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} reports a failed timer."
          todo: "Find the timer with pbft timer list --dir D, and its error in the replica's log."
      - alert: PbftDiskFull
        expr: max without (alertname, severity) (pbft_disk_free_bytes >= 0 < 1e9)
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has less than 1 GB of free disk space and will halt if the disk fills up."
          todo: "Free some space or enlarge the disk."
      - alert: PbftDiskDamaged
        expr: max without (alertname, severity) (pbft_disk_damaged_total > 0)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} found corrupt data on its disk."
          todo: "Replace the disk, restore the replica's key, and run pbft provision --rejoin."
      - alert: PbftReplicaLies
        expr: max without (alertname, severity) (pbft_events_total{event="EQUIVOCATION"} > 0)
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has proof that a peer signed conflicting messages."
          todo: "Run pbft verify --config D/cluster.json D/replica-I/evidence/FILE and replace the replica that it names."
  # Scrape the --http address of each observer in a job named "pbft-observer". The rules name that job, so that a replica
  # cannot raise these alerts.
  - name: pbft-observer
    rules:
      - alert: PbftObserverFork
        expr: max without (alertname, severity) (pbft_observer_forks{job="pbft-observer"} > 0)
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has two certified heads that contradict each other."
          todo: "Run pbft ledger blame with the file that its page names. End the report with pbft ledger acknowledge."
      - alert: PbftObserverRetiredKeys
        expr: max without (alertname, severity) (pbft_observer_retired_key_conflicts{job="pbft-observer"} > 0)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has a different history that retired keys signed. They have leaked, or their era has forked."
          todo: "Run pbft ledger blame with the file that its page names, check that source, and run pbft ledger acknowledge."
      - alert: PbftObserverDown
        expr: max without (alertname, severity) (up{job="pbft-observer"} == 0)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Prometheus cannot scrape the observer {{ $labels.instance }}, so forks go unnoticed."
          todo: "Check the machine and the observer's log, and restart the observer if it has stopped."
      - alert: PbftObserverLags
        expr: max without (alertname, severity) (pbft_observer_lag_seconds{job="pbft-observer"} > 300)
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not had a current and complete copy for more than 5 minutes."
          todo: "Open its page to see the missing entries and the failing sources."
      - alert: PbftObserverSourceFails
        expr: max without (alertname, severity) (pbft_observer_failing_sources{job="pbft-observer"} > 0)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot compare one of its sources with its copy."
          todo: "Open its page to see the source and the reason."
      - alert: PbftObserverReplayLags
        expr: >-
          max without (alertname, severity)
          (pbft_observer_serves_keys{job="pbft-observer"} == 0 or pbft_observer_unreplayed_entries{job="pbft-observer"} > 10000)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} serves no keys, or outdated ones."
          todo: "Open its page to see the reason and the progress of the replay."
      - alert: PbftObserverDamaged
        expr: max without (alertname, severity) (pbft_observer_corruptions{job="pbft-observer"} > 0)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} found corrupt data on its disk, and fetches it again."
          todo: "Check the disk and the file that its log names. A restart resets the count."
