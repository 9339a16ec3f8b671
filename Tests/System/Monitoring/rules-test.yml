rule_files: [rules.yml]
evaluation_interval: 5s
tests:
  # Cluster a is unhealthy during a restart. In b, one of two servers finds a lasting fault.
  - interval: 1m
    input_series:
      - { series: 'raft_healthy{cluster="a"}', values: 0 0 1x6 }
      - { series: 'raft_healthy{cluster="b",instance="one"}', values: 0x8 }
      - { series: 'raft_healthy{cluster="b",instance="two"}', values: 1x8 }
    alert_rule_test:
      - { eval_time: 6m, alertname: RaftUnhealthy, exp_alerts: [ { exp_labels: {severity: ticket, cluster: b}, exp_annotations: {summary: "The service of cluster b does not run, or cannot move; see raftctl check."} } ] }
  # In cluster a, a change of the members takes a minute. In b, it waits. In c, there are two histories.
  - interval: 1m
    input_series:
      - { series: 'raft_members_waiting{cluster="a",peer="1"}', values: 1 0x12 }
      - { series: 'raft_members_waiting{cluster="b",peer="1"}', values: 1x13 }
      - { series: 'raft_other_histories{cluster="a",peer="1"}', values: 0x13 }
      - { series: 'raft_other_histories{cluster="c",peer="1"}', values: 2x13 }
      - { series: 'raft_other_histories{cluster="c",peer="2"}', values: 1x13 }
    alert_rule_test:
      - { eval_time: 12m, alertname: RaftMembersWait, exp_alerts: [ { exp_labels: {severity: ticket, cluster: b}, exp_annotations: {summary: "A change of the members of cluster b waits; see raftctl members."} } ] }
      - { eval_time: 1m, alertname: RaftTwoHistories, exp_alerts: [ { exp_labels: {severity: page, cluster: c}, exp_annotations: {summary: "Cluster c has split into two clusters with different cluster ids; see raftctl state."} } ] }
  # In cluster a, a follower's standby keeps restarting. In b, so does the only other one. In c, the leader's does.
  - interval: 1m
    input_series:
      - { series: 'raft_role{cluster="a",peer="1",role="leader"}', values: 1x10 }
      - { series: 'raft_role{cluster="a",peer="2",role="leader"}', values: 0x10 }
      - { series: 'raft_standby_state{cluster="a",peer="2",state="warming"}', values: 1x10 }
      - { series: 'raft_standby_exits_total{cluster="a",peer="2"}', values: 0+6x10 }
      - { series: 'raft_standby_state{cluster="a",peer="3",state="ready"}', values: 1x10 }
      - { series: 'raft_standby_state{cluster="b",peer="2",state="warming"}', values: 1x10 }
      - { series: 'raft_standby_state{cluster="b",peer="2",state="ready"}', values: 0x10 }
      - { series: 'raft_role{cluster="c",peer="1",role="leader"}', values: 1x10 }
      - { series: 'raft_standby_state{cluster="c",peer="1",state="warming"}', values: 1x10 }
    alert_rule_test:
      - { eval_time: 4m, alertname: RaftNoStandbyReady, exp_alerts: [] }
      - { eval_time: 6m, alertname: RaftCommandKeepsFailing, exp_alerts: [] }
      - eval_time: 6m
        alertname: RaftNoStandbyReady
        exp_alerts:
          - { exp_labels: {severity: ticket, cluster: b}, exp_annotations: {summary: "No standby of cluster b is ready, so a failover would be slow."} }
          - { exp_labels: {severity: ticket, cluster: c}, exp_annotations: {summary: "No standby of cluster c is ready, so a failover would be slow."} }
      - { eval_time: 6m, alertname: RaftLeaderWarming, exp_alerts: [ { exp_labels: {severity: page, cluster: c}, exp_annotations: {summary: "No standby of cluster c asks to lead, so no service works."} } ] }
  - interval: 5s
    input_series:
      - series: 'raft_role{cluster="a",peer="1",role="leader"}'
        values: '1x12 0x60'
      - series: 'raft_role{cluster="a",peer="2",role="leader"}'
        values: '0x72'
      - series: 'raft_peer_reachable{cluster="a",peer="1"}'
        values: '1x12 0x60'
      - series: 'raft_peer_reachable{cluster="a",peer="2"}'
        values: '1x72'
      - series: 'raft_lease_seconds{cluster="a",peer="1"}'
        values: '0.2x12 0x60'
      - series: 'raft_leader_changes_total{cluster="a",peer="2",cause="refused"}'
        values: '0x10 1+1x10 11x50'
      - series: 'raft_datagrams_dropped_total{cluster="a",peer="2",reason="stranger"}'
        values: '0+100x300'
      - series: 'raft_command_state{cluster="a",peer="1",state="cannot-start"}'
        values: '0x12 1x60'
      - series: 'raft_other_configurations{cluster="a",peer="1"}'
        values: '2x300'
      - series: 'raft_disk_full{cluster="a",peer="1"}'
        values: '0x12 1x60'
      - series: 'raft_disk_hung{cluster="a",peer="3"}'
        values: '0x12 1x60'
      - series: 'raft_disk_fault{cluster="a",peer="2"}'
        values: '0x12 1x60'
      # Another cluster, which is well, hides nothing.
      - series: 'raft_role{cluster="b",peer="1",role="leader"}'
        values: '1x72'
      - series: 'raft_lease_seconds{cluster="b",peer="1"}'
        values: '0.2x72'
      - series: 'raft_flush_seconds_total{cluster="a",peer="2"}'
        values: '0+1x300'
      - series: 'raft_flushes_total{cluster="a",peer="2"}'
        values: '0+2x300'
    alert_rule_test:
      - { eval_time: 50s, alertname: RaftNoLeader, exp_alerts: [] }
      - { eval_time: 110s, alertname: RaftNoLeader, exp_alerts: [ { exp_labels: {severity: page, cluster: a}, exp_annotations: {summary: Cluster a has had no leader for 30 s.} } ] }
      - { eval_time: 50s, alertname: RaftPeerDown, exp_alerts: [] }
      - { eval_time: 200s, alertname: RaftPeerDown, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "1"}, exp_annotations: {summary: Peer 1 has not answered for 2 min.} } ] }
      - { eval_time: 120s, alertname: RaftLeaderFlaps, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a}, exp_annotations: {summary: The leader changed more than four times in 15 min.} } ] }
      - { eval_time: 300s, alertname: RaftLeaseLost, exp_alerts: [] }
      - { eval_time: 100s, alertname: RaftCommandDown, exp_alerts: [] }
      - { eval_time: 130s, alertname: RaftCommandDown, exp_alerts: [ { exp_labels: {severity: page, cluster: a, peer: "1", state: cannot-start}, exp_annotations: {summary: "The service does not work, and its state on peer 1 is cannot-start."} } ] }
      - { eval_time: 11m, alertname: RaftConfigurationsDiffer, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "1"}, exp_annotations: {summary: Peer 1 has another cluster.json than 2 of the others.} } ] }
      - { eval_time: 16m, alertname: RaftDatagramsDropped, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "2", reason: stranger}, exp_annotations: {summary: Peer 2 drops datagrams (stranger).} } ] }
      - { eval_time: 100s, alertname: RaftDiskFull, exp_alerts: [] }
      - { eval_time: 130s, alertname: RaftDiskFull, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "1"}, exp_annotations: {summary: The disk of peer 1 is full.} } ] }
      - { eval_time: 100s, alertname: RaftDiskFault, exp_alerts: [] }
      - { eval_time: 130s, alertname: RaftDiskFault, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "2"}, exp_annotations: {summary: "The files of peer 2 were lost, are damaged, or cannot be written."} } ] }
      - { eval_time: 100s, alertname: RaftDiskHung, exp_alerts: [] }
      - { eval_time: 130s, alertname: RaftDiskHung, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "3"}, exp_annotations: {summary: A write to the disk of peer 3 hangs.} } ] }
      - { eval_time: 16m, alertname: RaftDiskSlow, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "2"}, exp_annotations: {summary: A flush of the disk of peer 2 takes more than 100 ms.} } ] }
  - interval: 5s
    input_series:
      - series: 'raft_role{cluster="a",peer="1",role="leader"}'
        values: '1x60'
      - series: 'raft_lease_seconds{cluster="a",peer="1"}'
        values: '0x60'
    alert_rule_test:
      - { eval_time: 90s, alertname: RaftLeaseLost, exp_alerts: [ { exp_labels: {severity: page, cluster: a}, exp_annotations: {summary: "There is a leader without a lease, so no service runs."} } ] }
  - interval: 5s
    input_series:
      - series: 'raft_peer_reachable{cluster="a",peer="1"}'
        values: '1x10 0x60'
      - series: 'raft_peer_reachable{cluster="b",peer="1"}'
        values: '1x72'
    alert_rule_test:
      - { eval_time: 50s, alertname: RaftNoLeader, exp_alerts: [] }
      - { eval_time: 90s, alertname: RaftNoLeader, exp_alerts: [ { exp_labels: {severity: page, cluster: a}, exp_annotations: {summary: Cluster a has had no leader for 30 s.} } ] }
  - interval: 5s
    input_series: []
    alert_rule_test:
      - { eval_time: 90s, alertname: RaftNoLeader, exp_alerts: [ { exp_labels: {severity: page}, exp_annotations: {summary: "Cluster  has had no leader for 30 s."} } ] }
  - interval: 60s
    input_series:
      - series: 'raft_store_bytes{cluster="a",peer="1"}'
        values: '3900000x20'
      - series: 'raft_store_bytes{cluster="b",peer="1"}'
        values: '3700000x20'
      - series: 'raft_store_changes_total{cluster="a",peer="1",outcome="full"}'
        values: '0+60x20'
      - series: 'raft_store_changes_total{cluster="b",peer="1",outcome="done"}'
        values: '0+60x20'
      - series: 'raft_commit_index{cluster="a",peer="1"}'
        values: '5000x20'
      - series: 'raft_commit_index{cluster="a",peer="2"}'
        values: '4000x20'
      - series: 'raft_commit_index{cluster="a",peer="3"}'
        values: '3999x20'
    alert_rule_test:
      - { eval_time: 12m, alertname: RaftStoreFull, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a}, exp_annotations: {summary: The store of cluster a is 90 % full.} } ] }
      - { eval_time: 12m, alertname: RaftChangesFail, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a}, exp_annotations: {summary: Changes of the store of cluster a fail.} } ] }
      - { eval_time: 12m, alertname: RaftFollowerLags, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "3"}, exp_annotations: {summary: "Peer 3 lacks more than 1,000 entries of the Raft log."} } ] }
  - name: all peers of one of two clusters are dead, so that its server has no metrics
    interval: 1m
    input_series:
      - { series: 'raft_role{cluster="a",peer="1",role="leader"}', values: 1x200 }
      - { series: 'raft_peer_reachable{cluster="a",peer="1"}', values: 1x200 }
      - { series: 'raft_role{cluster="b",peer="1",role="leader"}', values: 1 1 stale }
      - { series: 'raft_peer_reachable{cluster="b",peer="1"}', values: 1 1 stale }
    alert_rule_test:
      - { eval_time: 1m, alertname: RaftNoLeader, exp_alerts: [] }
      - { eval_time: 3m, alertname: RaftNoLeader, exp_alerts: [ { exp_labels: {severity: page, cluster: b}, exp_annotations: {summary: Cluster b has had no leader for 30 s.} } ] }
      - { eval_time: 30m, alertname: RaftNoLeader, exp_alerts: [ { exp_labels: {severity: page, cluster: b}, exp_annotations: {summary: Cluster b has had no leader for 30 s.} } ] }
  - name: three servers neither multiply a count nor repeat an alert
    interval: 1m
    input_series:
      - { series: 'raft_leader_changes_total{cluster="a",peer="1",cause="refused",instance="m1"}', values: 0 0 1 1 1 2x20 }
      - { series: 'raft_leader_changes_total{cluster="a",peer="1",cause="refused",instance="m2"}', values: 0 0 1 1 1 2x20 }
      - { series: 'raft_leader_changes_total{cluster="a",peer="1",cause="refused",instance="m3"}', values: 0 0 1 1 1 2x20 }
      - { series: 'raft_datagrams_dropped_total{cluster="a",peer="1",reason="stranger",instance="m1"}', values: 0+30x20 }
      - { series: 'raft_datagrams_dropped_total{cluster="a",peer="1",reason="stranger",instance="m2"}', values: 0+30x20 }
      - { series: 'raft_datagrams_dropped_total{cluster="a",peer="1",reason="stranger",instance="m3"}', values: 0+30x20 }
      - { series: 'raft_store_changes_total{cluster="a",peer="1",outcome="busy",instance="m1"}', values: 0+3x20 }
      - { series: 'raft_store_changes_total{cluster="a",peer="1",outcome="busy",instance="m2"}', values: 0+3x20 }
      - { series: 'raft_store_changes_total{cluster="a",peer="1",outcome="busy",instance="m3"}', values: 0+3x20 }
      - { series: 'raft_peer_reachable{cluster="a",peer="2",instance="m1"}', values: 0x20 }
      - { series: 'raft_peer_reachable{cluster="a",peer="2",instance="m2"}', values: 0x20 }
      - { series: 'raft_peer_reachable{cluster="a",peer="2",instance="m3"}', values: 0x20 }
      - { series: 'raft_disk_full{cluster="a",peer="1",instance="m1"}', values: 1x20 }
      - { series: 'raft_disk_full{cluster="a",peer="1",instance="m2"}', values: 1x20 }
      - { series: 'raft_disk_full{cluster="a",peer="1",instance="m3"}', values: 1x20 }
    alert_rule_test:
      - { eval_time: 14m, alertname: RaftLeaderFlaps, exp_alerts: [] }
      - { eval_time: 19m, alertname: RaftDatagramsDropped, exp_alerts: [] }
      - { eval_time: 19m, alertname: RaftChangesFail, exp_alerts: [] }
      - { eval_time: 19m, alertname: RaftPeerDown, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "2"}, exp_annotations: {summary: Peer 2 has not answered for 2 min.} } ] }
      - { eval_time: 19m, alertname: RaftDiskFull, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "1"}, exp_annotations: {summary: The disk of peer 1 is full.} } ] }
  - name: a command that crashes between scrapes, and a clean-up that fails
    interval: 1m
    input_series:
      - { series: 'raft_command_exits_total{cluster="a",peer="1"}', values: 0+5x10 }
      - { series: 'raft_command_exits_total{cluster="a",peer="2"}', values: 7x5 8x5 }
      - { series: 'raft_cleanup_failed{cluster="a",peer="1"}', values: 0x10 }
      - { series: 'raft_cleanup_failed{cluster="a",peer="2"}', values: 0 1x9 }
    alert_rule_test:
      - { eval_time: 9m, alertname: RaftCommandKeepsFailing, exp_alerts: [ { exp_labels: {severity: page, cluster: a, peer: "1"}, exp_annotations: {summary: The command of peer 1 has failed more than four times in 5 min.} } ] }
      - { eval_time: 9m, alertname: RaftCleanupFails, exp_alerts: [ { exp_labels: {severity: page, cluster: a, peer: "2"}, exp_annotations: {summary: "The cleanup of peer 2 fails, so its machine may still act as the leader."} } ] }
  - name: a failing check alerts after five minutes, unless the machine is drained
    interval: 1m
    input_series:
      - { series: 'raft_check_passing{cluster="a",peer="1"}', values: 1x10 }
      - { series: 'raft_check_passing{cluster="a",peer="2"}', values: 0x10 }
      - { series: 'raft_check_passing{cluster="a",peer="3"}', values: 0x10 }
      - { series: 'raft_drained{cluster="a",peer="2"}', values: 0x10 }
      - { series: 'raft_drained{cluster="a",peer="3"}', values: 1x10 }
    alert_rule_test:
      - { eval_time: 4m, alertname: RaftCheckFails, exp_alerts: [] }
      - { eval_time: 6m, alertname: RaftCheckFails, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "2"}, exp_annotations: {summary: "The health check has failed on peer 2 for 5 min; raftctl check has the error."} } ] }
  - name: a rehearsal on five machines is no flapping, but endless hand-overs are
    interval: 1m
    input_series:
      - { series: 'raft_leader_changes_total{cluster="a",peer="1",cause="handover"}', values: 0 0 4 8x20 }
      - { series: 'raft_leader_changes_total{cluster="b",peer="1",cause="handover"}', values: 0+2x20 }
    alert_rule_test:
      - { eval_time: 14m, alertname: RaftLeaderFlaps, exp_alerts: [ { exp_labels: {severity: ticket, cluster: b}, exp_annotations: {summary: The leader changed more than four times in 15 min.} } ] }
  - name: one lapsed lease alerts for an hour, and a restart of the peer does not
    interval: 1m
    input_series:
      - { series: 'raft_command_interruptions_total{cluster="a",peer="1"}', values: 0 0 1x65 }
      - { series: 'raft_command_interruptions_total{cluster="a",peer="2"}', values: 3 3 0x65 }
    alert_rule_test:
      - { eval_time: 55m, alertname: RaftCommandInterrupted, exp_alerts: [ { exp_labels: {severity: ticket, cluster: a, peer: "1"}, exp_annotations: {summary: "An expired lease has stopped the service on peer 1 within the last hour; see raftctl check."} } ] }
      - { eval_time: 63m, alertname: RaftCommandInterrupted, exp_alerts: [] }
  # The drain in cluster b ends in time. Clusters c and d have no verdict, and d has another successor.
  - name: drained successors alert after an hour
    interval: 1m
    input_series:
      - { series: 'raft_finding{cluster="a",code="successorsDrained",severity="warning"}', values: 1x65 }
      - { series: 'raft_finding{cluster="b",code="successorsDrained",severity="warning"}', values: 1x30 stale }
      - { series: 'raft_finding{cluster="b",code="storeFull",severity="warning"}', values: 1x65 }
      - { series: 'raft_drained{cluster="c",peer="1"}', values: 0x65 }
      - { series: 'raft_drained{cluster="c",peer="2"}', values: 1x65 }
      - { series: 'raft_drained{cluster="c",peer="3"}', values: 1x65 }
      - { series: 'raft_drained{cluster="d",peer="1"}', values: 0x65 }
      - { series: 'raft_drained{cluster="d",peer="2"}', values: 0x65 }
      - { series: 'raft_drained{cluster="d",peer="3"}', values: 1x65 }
    alert_rule_test:
      - { eval_time: 59m, alertname: RaftSuccessorsDrained, exp_alerts: [] }
      - eval_time: 61m
        alertname: RaftSuccessorsDrained
        exp_alerts:
          - { exp_labels: {severity: ticket, cluster: a}, exp_annotations: {summary: "Every successor in cluster a has been drained for an hour; raftctl state says which machine to undrain."} }
          - { exp_labels: {severity: ticket, cluster: c}, exp_annotations: {summary: "Every successor in cluster c has been drained for an hour; raftctl state says which machine to undrain."} }
  # In cluster e, the only successor is drained. In f and g, only a witness is.
  - name: a witness does not count as a successor
    interval: 1m
    input_series:
      - { series: 'raft_drained{cluster="e",peer="1"}', values: 0x65 }
      - { series: 'raft_drained{cluster="e",peer="2"}', values: 1x65 }
      - { series: 'raft_drained{cluster="e",peer="3"}', values: 0x65 }
      - { series: 'raft_witness{cluster="e",peer="1"}', values: 0x65 }
      - { series: 'raft_witness{cluster="e",peer="2"}', values: 0x65 }
      - { series: 'raft_witness{cluster="e",peer="3"}', values: 1x65 }
      - { series: 'raft_drained{cluster="f",peer="1"}', values: 0x65 }
      - { series: 'raft_drained{cluster="f",peer="2"}', values: 0x65 }
      - { series: 'raft_drained{cluster="f",peer="3"}', values: 1x65 }
      - { series: 'raft_witness{cluster="f",peer="3"}', values: 1x65 }
      - { series: 'raft_drained{cluster="g",peer="1"}', values: 0x65 }
      - { series: 'raft_drained{cluster="g",peer="2"}', values: 0x65 }
      - { series: 'raft_drained{cluster="g",peer="3"}', values: 1x65 }
      - { series: 'raft_witness{cluster="g",peer="2"}', values: 1x65 }
      - { series: 'raft_witness{cluster="g",peer="3"}', values: 1x65 }
    alert_rule_test:
      - eval_time: 61m
        alertname: RaftSuccessorsDrained
        exp_alerts:
          - { exp_labels: {severity: ticket, cluster: e}, exp_annotations: {summary: "Every successor in cluster e has been drained for an hour; raftctl state says which machine to undrain."} }
  - name: a target label "cluster" does not mix two clusters up
    interval: 1m
    input_series:
      - { series: 'raft_role{cluster="prod",exported_cluster="a",peer="1",role="leader"}', values: 1x10 }
      - { series: 'raft_role{cluster="prod",exported_cluster="b",peer="1",role="leader"}', values: 0x10 }
      - { series: 'raft_peer_reachable{cluster="prod",exported_cluster="a",peer="1"}', values: 1x10 }
      - { series: 'raft_peer_reachable{cluster="prod",exported_cluster="b",peer="1"}', values: 1x10 }
      - { series: 'raft_commit_index{cluster="prod",exported_cluster="a",peer="1"}', values: 9000x10 }
      - { series: 'raft_commit_index{cluster="prod",exported_cluster="b",peer="1"}', values: 5x10 }
    alert_rule_test:
      - { eval_time: 9m, alertname: RaftFollowerLags, exp_alerts: [] }
      - { eval_time: 9m, alertname: RaftNoLeader, exp_alerts: [ { exp_labels: {severity: page, cluster: prod, exported_cluster: b}, exp_annotations: {summary: Cluster b has had no leader for 30 s.} } ] }
  # Of three machines one writes its metrics, one has stopped writing them, and one writes an empty file.
  - interval: 60s
    input_series:
      - series: 'node_textfile_mtime_seconds{instance="a",file="/x/raft.prom"}'
        values: '0+60x20'
      - series: 'raft_peer_reachable{instance="a",cluster="a",peer="1"}'
        values: '1x20'
      - series: 'node_textfile_mtime_seconds{instance="b",file="/x/raft.prom"}'
        values: '0x20'
      - series: 'raft_peer_reachable{instance="b",cluster="a",peer="2"}'
        values: '1x20'
      - series: 'node_textfile_mtime_seconds{instance="c",file="/x/raft.prom"}'
        values: '0+60x20'
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftMetricsStale
        exp_alerts:
          - { exp_labels: {severity: ticket, instance: b, file: /x/raft.prom}, exp_annotations: {summary: The metrics file of b is old or empty.} }
          - { exp_labels: {severity: ticket, instance: c, file: /x/raft.prom}, exp_annotations: {summary: The metrics file of c is old or empty.} }
  - name: every lasting outage pages, with the verdict and with metrics --here
    interval: 1m
    input_series:
      # The cause changes after three minutes.
      - { series: 'raft_finding{cluster="causes",code="serviceNotRunning",severity="outage"}', values: 1x2 stale }
      - { series: 'raft_finding{cluster="causes",code="gateLost",severity="outage"}', values: _x3 1x7 }
      # Both servers miss a leader.
      - { series: 'raft_finding{cluster="majority",code="noMajority",severity="outage",instance="m1"}', values: 1x10 }
      - { series: 'raft_healthy{cluster="majority",instance="m1"}', values: 0x10 }
      - { series: 'raft_finding{cluster="majority",code="noMajority",severity="outage",instance="m2"}', values: 1x10 }
      - { series: 'raft_healthy{cluster="majority",instance="m2"}', values: 0x10 }
      # Only a follower knows of this outage.
      - { series: 'raft_peer_outage{cluster="stray",peer="2",code="strayAddress"}', values: 1x10 }
      # A forgotten pause, or a start or stop that never ends.
      - { series: 'raft_role{cluster="paused",peer="1",role="leader"}', values: 1x10 }
      - { series: 'raft_command_state{cluster="paused",peer="1",state="running"}', values: 0x10 }
      # The start fails on one machine after the other, with a moment without a leader.
      - { series: 'raft_role{cluster="moving",peer="1",role="leader"}', values: 1x2 0x7 }
      - { series: 'raft_role{cluster="moving",peer="2",role="leader"}', values: 0x3 1x6 }
      - { series: 'raft_command_state{cluster="moving",peer="1",state="running"}', values: 0x10 }
      - { series: 'raft_command_state{cluster="moving",peer="2",state="running"}', values: 0x10 }
      # The leader lacks the command.
      - { series: 'raft_role{cluster="commandless",peer="1",role="leader"}', values: 1x10 }
      - { series: 'raft_command_state{cluster="commandless",peer="2",state="running"}', values: 0x10 }
      # Two peers lead the same term.
      - { series: 'raft_role{cluster="doubled",peer="1",role="leader"}', values: 1x10 }
      - { series: 'raft_term{cluster="doubled",peer="1"}', values: 4x10 }
      - { series: 'raft_role{cluster="doubled",peer="2",role="leader"}', values: 1x10 }
      - { series: 'raft_term{cluster="doubled",peer="2"}', values: 4x10 }
    alert_rule_test:
      - { eval_time: 4m, alertname: RaftOutage, exp_alerts: [] }
      - eval_time: 6m
        alertname: RaftOutage
        exp_alerts:
          - { exp_labels: {severity: page, cluster: causes}, exp_annotations: {summary: "The service of cluster causes has been down, or at risk of running twice, for 5 min; run raftctl check."} }
          - { exp_labels: {severity: page, cluster: majority}, exp_annotations: {summary: "The service of cluster majority has been down, or at risk of running twice, for 5 min; run raftctl check."} }
          - { exp_labels: {severity: page, cluster: stray}, exp_annotations: {summary: "The service of cluster stray has been down, or at risk of running twice, for 5 min; run raftctl check."} }
          - { exp_labels: {severity: page, cluster: paused}, exp_annotations: {summary: "The service of cluster paused has been down, or at risk of running twice, for 5 min; run raftctl check."} }
          - { exp_labels: {severity: page, cluster: moving}, exp_annotations: {summary: "The service of cluster moving has been down, or at risk of running twice, for 5 min; run raftctl check."} }
          - { exp_labels: {severity: page, cluster: commandless}, exp_annotations: {summary: "The service of cluster commandless has been down, or at risk of running twice, for 5 min; run raftctl check."} }
          - { exp_labels: {severity: page, cluster: doubled}, exp_annotations: {summary: "The service of cluster doubled has been down, or at risk of running twice, for 5 min; run raftctl check."} }
  - name: a cluster whose service works, or is down only briefly, pages nobody
    interval: 1m
    input_series:
      # Two servers report the leader of a cluster without a service.
      - { series: 'raft_role{cluster="bare",peer="1",role="leader",instance="m1"}', values: 1x20 }
      - { series: 'raft_term{cluster="bare",peer="1",instance="m1"}', values: 4x20 }
      - { series: 'raft_role{cluster="bare",peer="1",role="leader",instance="m2"}', values: 1x20 }
      - { series: 'raft_term{cluster="bare",peer="1",instance="m2"}', values: 4x20 }
      - { series: 'raft_peer_reachable{cluster="bare",peer="1"}', values: 1x20 }
      # Peer 2 is a spare, and peer 3 is a witness without the command.
      - { series: 'raft_role{cluster="witness",peer="1",role="leader"}', values: 1x20 }
      - { series: 'raft_role{cluster="witness",peer="3",role="leader"}', values: 0x20 }
      - { series: 'raft_command_state{cluster="witness",peer="1",state="running"}', values: 1x20 }
      - { series: 'raft_command_state{cluster="witness",peer="2",state="running"}', values: 0x20 }
      # A pause of four minutes, while a follower remembers an old failure.
      - { series: 'raft_role{cluster="pause",peer="1",role="leader"}', values: 1x20 }
      - { series: 'raft_command_state{cluster="pause",peer="1",state="running"}', values: 1 0x3 1x15 }
      - { series: 'raft_command_state{cluster="pause",peer="1",state="idle"}', values: 0 1x3 0x15 }
      - { series: 'raft_command_state{cluster="pause",peer="2",state="backing-off"}', values: 1x20 }
      - { series: 'raft_finding{cluster="pause",code="serviceNotRunning",severity="outage"}', values: _ 1x3 stale }
      - { series: 'raft_finding{cluster="pause",code="paused",severity="warning"}', values: 1x20 }
      # The service fails on peer 1, and moves to peer 2.
      - { series: 'raft_role{cluster="failover",peer="1",role="leader"}', values: 1 0x19 }
      - { series: 'raft_role{cluster="failover",peer="2",role="leader"}', values: 0 1x19 }
      - { series: 'raft_command_state{cluster="failover",peer="1",state="backing-off"}', values: 0 1x19 }
      - { series: 'raft_command_state{cluster="failover",peer="2",state="running"}', values: 0 0 1x18 }
      # The server on m3 is cut off, and the other one sees only a missing peer.
      - { series: 'raft_finding{cluster="cut",code="noMajority",severity="outage",instance="m3"}', values: 1x20 }
      - { series: 'raft_healthy{cluster="cut",instance="m3"}', values: 0x20 }
      - { series: 'raft_finding{cluster="cut",code="unreachable",severity="fault",instance="m1"}', values: 1x20 }
      - { series: 'raft_healthy{cluster="cut",instance="m1"}', values: 0x20 }
      # The metrics file of the former leader is no longer replaced.
      - { series: 'raft_role{cluster="stale",peer="1",role="leader"}', values: 1x20 }
      - { series: 'raft_term{cluster="stale",peer="1"}', values: 4x20 }
      - { series: 'raft_role{cluster="stale",peer="2",role="leader"}', values: 1x20 }
      - { series: 'raft_term{cluster="stale",peer="2"}', values: 5x20 }
    promql_expr_test:
      - { eval_time: 20m, expr: 'count_over_time(ALERTS{severity="page", alertstate="firing"}[20m])', exp_samples: [] }
