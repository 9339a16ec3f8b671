# Alerts for Prometheus. The last one needs node_exporter.
#
# Several servers may report the same peer, so each rule first reduces them to one series with max or min.
# If a target has its own label "cluster", Prometheus renames ours to "exported_cluster", so each rule keeps both.
groups:
  - name: raft
    rules:
      # A cluster whose peers are all dead has no metrics, so this rule remembers each cluster for a day.
      - alert: RaftNoLeader
        expr: >
          max by (cluster, exported_cluster) (raft_role{role="leader"}) < 1
            or (
              max by (cluster, exported_cluster) (max_over_time(raft_peer_reachable[1d]))
                unless max by (cluster, exported_cluster) (raft_peer_reachable) > 0
            )
            or absent_over_time(raft_peer_reachable[1d])
        for: 30s
        labels: { severity: page }
        annotations:
          summary: Cluster {{ or $labels.exported_cluster $labels.cluster }} has had no leader for 30 s.
      # Pages for every outage that lasts, such as a forgotten pause or a start that never ends. One alert covers all
      # causes, so that the five minutes keep running when the cause or the leader changes. Its parts are:
      #  1. An outage in the verdict.
      #  2. A missing leader in the verdict, unless another server sees no outage: the first one may be cut off.
      #  3. An outage that a peer knows by itself. This part and the next two also work with metrics --here.
      #  4. A leader, but no peer that runs the service. The leader may lack the command.
      #  5. Two leaders in the same term.
      - alert: RaftOutage
        expr: >
          group by (cluster, exported_cluster) (
            raft_finding{severity="outage", code!~"noMajority|noLeader|nothingToJoin|keyNeeded|allPeersNeeded"}
            or (
              raft_finding{severity="outage"} unless on (cluster, exported_cluster)
                (raft_healthy unless ignoring (code, severity) raft_finding{severity="outage"})
            )
            or raft_peer_outage
            or (
              max by (cluster, exported_cluster) (raft_command_state{state="running"}) == 0
                and max by (cluster, exported_cluster) (max_over_time(raft_role{role="leader"}[2m])) == 1
            )
            or count by (cluster, exported_cluster, term) (
              count_values by (cluster, exported_cluster, peer)
                ("term", raft_term and ignoring (role) raft_role{role="leader"} == 1)
            ) > 1
          )
        for: 5m
        labels: { severity: page }
        annotations:
          summary: The service of cluster {{ or $labels.exported_cluster $labels.cluster }} has been down, or at risk of running twice, for 5 min; run raftctl check.
      - alert: RaftUnhealthy
        expr: min by (cluster, exported_cluster) (raft_healthy) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The service of cluster {{ or $labels.exported_cluster $labels.cluster }} does not run, or cannot move; see raftctl check.
      - alert: RaftPeerDown
        expr: min by (cluster, exported_cluster, peer) (raft_peer_reachable) == 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: Peer {{ $labels.peer }} has not answered for 2 min.
      # Hand-overs have a higher limit, because a rehearsal makes up to two for each follower.
      - alert: RaftLeaderFlaps
        expr: >
          max by (cluster, exported_cluster)
            (sum without (cause) (increase(raft_leader_changes_total{cause!="handover"}[15m]))) > 4
            or max by (cluster, exported_cluster) (sum without (cause) (increase(raft_leader_changes_total[15m]))) > 14
        labels: { severity: ticket }
        annotations:
          summary: The leader changed more than four times in 15 min.
      - alert: RaftLeaseLost
        expr: >
          max by (cluster, exported_cluster) (raft_lease_seconds) == 0
            and max by (cluster, exported_cluster) (raft_role{role="leader"}) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: There is a leader without a lease, so no service runs.
      # A follower keeps the state of its last failure, which is no outage once another peer has taken over.
      - alert: RaftCommandDown
        expr: >
          max by (cluster, exported_cluster, peer, state)
            (raft_command_state{state=~"cannot-start|backing-off|failing-check"}) == 1
            unless on (cluster, exported_cluster) (
              raft_command_state{state=~"idle|starting|running|stopping"} == 1
                and on (cluster, exported_cluster, peer) raft_role{role="leader"} == 1
            )
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The service does not work, and its state on peer {{ $labels.peer }} is {{ $labels.state }}.
      # If only the address moves, nothing restarts a server that has died on a spare.
      - alert: RaftCheckFails
        expr: >
          min by (cluster, exported_cluster, peer) (raft_check_passing) == 0
            unless max by (cluster, exported_cluster, peer) (raft_drained) == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The health check has failed on peer {{ $labels.peer }} for 5 min; raftctl check has the error.
      - alert: RaftCommandKeepsFailing
        expr: max by (cluster, exported_cluster, peer) (increase(raft_command_exits_total[5m])) > 4
        labels: { severity: page }
        annotations:
          summary: The command of peer {{ $labels.peer }} has failed more than four times in 5 min.
      - alert: RaftCommandInterrupted
        expr: max by (cluster, exported_cluster, peer) (increase(raft_command_interruptions_total[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: An expired lease has stopped the service on peer {{ $labels.peer }} within the last hour; see raftctl check.
      # With metrics --here there is no verdict. So there, the second part fires if the drained peers leave only one
      # that may lead. Witnesses never lead, so they do not count.
      - alert: RaftSuccessorsDrained
        expr: >
          max by (cluster, exported_cluster) (raft_finding{code="successorsDrained"}) == 1
            or (
              count by (cluster, exported_cluster) (
                max by (cluster, exported_cluster, peer) (raft_drained unless raft_witness == 1) == 0
              ) == 1
                and max by (cluster, exported_cluster) (raft_drained unless raft_witness == 1) == 1
                unless max by (cluster, exported_cluster) (raft_healthy)
            )
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: Every successor in cluster {{ or $labels.exported_cluster $labels.cluster }} has been drained for an hour; raftctl state says which machine to undrain.
      - alert: RaftLeaderWarming
        expr: >
          max by (cluster, exported_cluster) (raft_standby_state{state="warming"} == 1
            and on (cluster, exported_cluster, peer) raft_role{role="leader"} == 1)
        for: 5m
        labels: { severity: page }
        annotations:
          summary: No standby of cluster {{ or $labels.exported_cluster $labels.cluster }} asks to lead, so no service works.
      - alert: RaftNoStandbyReady
        expr: >
          max by (cluster, exported_cluster) (raft_standby_state{state="warming"}) == 1
            unless max by (cluster, exported_cluster) (raft_standby_state{state="ready"}) == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: No standby of cluster {{ or $labels.exported_cluster $labels.cluster }} is ready, so a failover would be slow.
      - alert: RaftCleanupFails
        expr: max by (cluster, exported_cluster, peer) (raft_cleanup_failed) == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: The cleanup of peer {{ $labels.peer }} fails, so its machine may still act as the leader.
      - alert: RaftConfigurationsDiffer
        expr: max by (cluster, exported_cluster, peer) (raft_other_configurations) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Peer {{ $labels.peer }} has another cluster.json than {{ $value }} of the others.
      - alert: RaftTwoHistories
        expr: max by (cluster, exported_cluster) (raft_other_histories) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: Cluster {{ or $labels.exported_cluster $labels.cluster }} has split into two clusters with different cluster ids; see raftctl state.
      - alert: RaftMembersWait
        expr: max by (cluster, exported_cluster) (raft_members_waiting) == 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: A change of the members of cluster {{ or $labels.exported_cluster $labels.cluster }} waits; see raftctl members.
      - alert: RaftDatagramsDropped
        expr: max by (cluster, exported_cluster, peer, reason) (rate(raft_datagrams_dropped_total[5m])) > 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Peer {{ $labels.peer }} drops datagrams ({{ $labels.reason }}).
      - alert: RaftDiskSlow
        expr: >
          max by (cluster, exported_cluster, peer)
            (rate(raft_flush_seconds_total[15m]) / rate(raft_flushes_total[15m])) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A flush of the disk of peer {{ $labels.peer }} takes more than 100 ms.
      - alert: RaftDiskFull
        expr: max by (cluster, exported_cluster, peer) (raft_disk_full) == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The disk of peer {{ $labels.peer }} is full.
      - alert: RaftDiskHung
        expr: max by (cluster, exported_cluster, peer) (raft_disk_hung) == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: A write to the disk of peer {{ $labels.peer }} hangs.
      - alert: RaftDiskFault
        expr: max by (cluster, exported_cluster, peer) (raft_disk_fault) == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The files of peer {{ $labels.peer }} were lost, are damaged, or cannot be written.
      - alert: RaftStoreFull
        expr: max by (cluster, exported_cluster) (raft_store_bytes) > 0.9 * 4194304
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The store of cluster {{ or $labels.exported_cluster $labels.cluster }} is 90 % full.
      - alert: RaftChangesFail
        expr: >
          sum by (cluster, exported_cluster) (max by (cluster, exported_cluster, peer, outcome)
            (rate(raft_store_changes_total{outcome=~"full|busy|unknown"}[5m]))) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Changes of the store of cluster {{ or $labels.exported_cluster $labels.cluster }} fail.
      - alert: RaftFollowerLags
        expr: >
          max by (cluster, exported_cluster) (raft_commit_index) - on (cluster, exported_cluster) group_right ()
            max by (cluster, exported_cluster, peer) (raft_commit_index) > 1000
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Peer {{ $labels.peer }} lacks more than 1,000 entries of the Raft log.
      - alert: RaftMetricsStale
        expr: >
          time() - node_textfile_mtime_seconds{file=~".*/raft[.]prom"} > 300
            or node_textfile_mtime_seconds{file=~".*/raft[.]prom"} unless on (instance) raft_peer_reachable
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The metrics file of {{ $labels.instance }} is old or empty.
