# Prometheus alert rules. Scrape each replica's --admin address at least once a minute, in a job named "pbft".
# If you monitor several clusters, add a "cluster" label to each cluster's targets.
#
# A busy replica can miss scrapes while it keeps voting, so the quorum rules use its last sample for up to two minutes.
groups:
  - name: pbft
    rules:
      - alert: PbftDoesNotServe
        expr: >-
          sum by (cluster) (last_over_time(pbft_ready[2m])) < max by (cluster) (last_over_time(pbft_quorum[2m]))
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
          sum by (cluster) (last_over_time(pbft_ready[2m])) == max by (cluster) (last_over_time(pbft_quorum[2m]))
          and max by (cluster) (last_over_time(pbft_quorum[2m])) < max by (cluster) (last_over_time(pbft_replicas[2m]))
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Only a quorum of replicas is ready. One more failure would stop the cluster."
          todo: "Run pbft doctor --dir D and restore the unavailable replicas before you restart any other replica."
      - alert: PbftReplicaDown
        expr: up{job="pbft"} == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          todo: "Check the machine and the replica's log, and restart the replica if it has stopped."
      - alert: PbftReplicaNotReady
        expr: pbft_ready == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready."
          todo: "Request /health/ready at that address to see the reason."
      - alert: PbftViewsChange
        expr: increase(pbft_view_changes_total[10m]) > 5
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} reports more than 5 view changes in 10 minutes."
          todo: "Run pbft doctor --dir D and check for overloaded machines or network failures."
      - alert: PbftStatesDiffer
        expr: increase(pbft_events_total{event="STATES_DIFFER"}[15m]) > 0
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
        expr: abs(pbft_clock_ahead_seconds) > 2
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "The clocks of {{ $labels.instance }} and replica {{ $labels.peer }} differ by more than 2 seconds."
          todo: "Check time synchronization on both machines, and enable it with timedatectl set-ntp true."
      # Every replica reports all ages, and the median keeps a lying one from hiding or raising this alert.
      - alert: PbftRecoveryOverdue
        expr: >-
          quantile by (cluster, member) (0.5, pbft_recovery_age_seconds) > on (cluster) group_left
          1.5 * (quantile by (cluster) (0.5, pbft_recovery_period_seconds) > 0)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Replica {{ $labels.member }} has missed its proactive recovery."
          todo: "Read the log of its agent with journalctl -u pbft-recover@{{ $labels.member }}."
      - alert: PbftDiskFull
        expr: pbft_disk_free_bytes >= 0 and pbft_disk_free_bytes < 1e9
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has less than 1 GB of free disk space and will halt if the disk fills up."
          todo: "Free some space or enlarge the disk."
      - alert: PbftDiskDamaged
        expr: pbft_disk_damaged_total > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} found corrupt data on its disk."
          todo: "Replace the disk, restore the replica's key, and start the replica once with --rejoin."
      - alert: PbftReplicaLies
        expr: pbft_events_total{event="EQUIVOCATION"} > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has proof that a peer signed conflicting messages."
          todo: "Run pbft verify --config D/cluster.json D/replica-I/evidence/FILE and replace the replica that it names."
