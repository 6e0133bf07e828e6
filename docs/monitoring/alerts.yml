# Alert rules for Prometheus; scrape each replica's --admin address as a job named "pbft", once a minute or more often. Where there
# are several clusters, give the targets of each a label "cluster".
#
# A machine that is busy for a moment leaves scrapes unanswered, and its replica votes all the same. So what a replica said last
# counts for two minutes.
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
          summary: "Fewer replicas than a quorum are ready: nothing can be written."
          todo: "pbft doctor --dir D"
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
          summary: "The loss of one more replica would stop the cluster."
          todo: "pbft doctor --dir D"
      - alert: PbftReplicaDown
        expr: up{job="pbft"} == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          todo: "Look at its machine and its log, and start it again."
      - alert: PbftReplicaNotReady
        expr: pbft_ready == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} runs, but is not ready."
          todo: "/health/ready of that address says why."
      - alert: PbftViewsChange
        expr: increase(pbft_view_changes_total[10m]) > 5
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} replaced the primary again and again."
          todo: "Look for a slow machine or a broken network: pbft doctor --dir D"
      - alert: PbftStatesDiffer
        expr: increase(pbft_events_total{event="STATES_DIFFER"}[15m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} finds that the replicas have different states: soon nothing more will be answered."
          todo: "pbft doctor --dir D; the application is not deterministic, or its builds differ."
      - alert: PbftConfigurationsDiffer
        expr: count by (cluster) (count by (cluster, configuration) (pbft_build_info)) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The replicas run with different cluster.json files."
          todo: "pbft doctor --dir D names the odd one: copy the file there, and restart it."
      - alert: PbftClockOff
        expr: abs(pbft_clock_ahead_seconds) > 2
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} and replica {{ $labels.peer }} have different clocks."
          todo: "timedatectl set-ntp true, on the machine that pbft doctor names."
      - alert: PbftDiskFull
        expr: pbft_disk_free_bytes >= 0 and pbft_disk_free_bytes < 1e9
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} halts when its disk is full; less than 1 GB is free."
          todo: "Make room there."
      - alert: PbftDiskDamaged
        expr: pbft_disk_damaged_total > 0
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} damages data."
          todo: "Replace the disk, then start that replica with --rejoin."
      - alert: PbftReplicaLies
        expr: pbft_events_total{event="EQUIVOCATION"} > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} holds a proof that another replica lied."
          todo: "pbft verify --config D/cluster.json D/replica-I/evidence/FILE"
