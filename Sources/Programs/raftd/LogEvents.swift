import RaftCommandLine

/// The reference of all log events and their fields, for the manual page of `raftd`.
///
/// `Tests/System/Kit/events.py` checks that the names and fields match the sources.
let logEvents: [ProgramSyntax.HelpSection] = [
    .init(
        "Log events",
        #"""
        With --log-format json, each line is an object with time, level, event, cluster, peer,
        message and the event's fields. The names of events and fields are stable. The field other
        is the peer that the event is about, and detail quotes the system or a file. The name of a
        duration ends in Microseconds. If raftd exits with an error, its last line is the event
        fatal. In that line, cluster and peer are null if the configuration could not be loaded.

        addressAdded (info)
          The peer also listens at this address, because the other peers have changed.
          Fields: address.
        addressChanged (warning)
          The peer heard no other peer, and listens at its machine's new address. Fields: address.
        addressLost (error)
          The machine has lost the peer's address, so no other peer can reach it. Fields: address.
        bootstrapped (info)
          The cluster is new, so the peer may vote.
        cleanupFailed (error)
          The cleanup has failed, so the machine may still act as the leader.
        cleanupSucceeded (info)
          The failed cleanup was retried, and has succeeded.
        clusterAwaited (warning)
          The peer waits to join a cluster, and creates none, because bootstrap is false.
        commandCannotEnd (error)
          The guard cannot kill a process of the service. Fields: command, pid.
        commandCannotStart (error)
          The service cannot be started. Fields: command, detail.
        commandEnded (info, warning)
          The service has ended, or a unit has crashed and systemd restarts it.
          Fields: command, reason, status.
        commandFound (info)
          After commandMissing, the peer could start the service again. Fields: command.
        commandHealthy (info)
          The health check passes. Fields: command.
        commandLacking (warning)
          The leader has no command, and hands over to a peer that has one. Fields: other.
        commandLingers (error)
          The service or its cleanup has survived a kill. Nothing starts here until it is gone.
          Fields: command, detail.
        commandMayRemain (warning)
          A killed unit may have left work running outside its control group, so the lease is not
          released early. Fields: command.
        commandMissing (warning)
          The peer will not be able to start the service if it becomes the leader.
          Fields: command, detail.
        commandResumed (info)
          The service continues after a signal had stopped it. Fields: command.
        commandStarted (info)
          The service has started under the lease. Fields: term, command, pid.
        commandStopped (warning)
          A signal has suspended a process of the service. Fields: command, pid.
        commandUnhealthy (warning)
          The health check has failed. During the start period (--check-grace), failures is 0.
          Fields: command, failures, output.
        committed (debug)
          The Raft log is committed up to this entry. Fields: index.
        configurationRead (info, warning)
          The peer has reloaded cluster.json. Fields: logLevel, restartKeys.
        configurationRefused (error)
          A reload has failed, and the old configuration stays. Fields: detail.
        contradicted (warning)
          The peer ignores another that contradicts a decision: a disk was rolled back, an id is
          used twice, or datagrams are forged. Fields: term, other.
        datagramsRefused (warning)
          The peer has rejected datagrams in the last minute. Fields: count, sources.
        diskFull (error)
          The disk is full. The peer votes, but saves no changes of the store. Fields: detail.
        diskHasRoom (info)
          The disk has room again.
        diskHung (error)
          A write to the disk hangs, so the peer can save neither changes nor votes.
        diskRecovered (info)
          The write that hung has ended.
        diskUnwritable (error)
          The peer cannot write its data, so it neither votes nor saves changes. Fields: detail.
        diskWritable (info)
          The peer can write its data again.
        drained (info)
          The peer is drained until raftctl undrain.
        earlierPromise (info)
          The peer delays its vote, because a leader may rely on a longer election timeout.
        earlierVersion (error)
          Another peer is ignored, because its datagrams have no disk id. Fields: other.
        electionLost (info)
          The peer has lost an election. Fields: term.
        electionStarted (info)
          The peer starts an election. The last field is present only with "fastFailover": false,
          and only if this peer's own timeout has expired.
          Fields: term, reason, timeoutMicroseconds.
        evenNumber (warning)
          The number of peers is even. Four peers survive no more failures than three.
        failingHandOver (warning)
          The service fails on the leader, which hands over to a healthier peer.
          Fields: other, detail.
        fatal (error)
          The peer exits because of an error.
        filesRewritten (error)
          Data files were removed or replaced. The peer has restored them. Fields: files.
        floatingIPAdded (info)
          The machine has taken the floating addresses. Fields: addresses.
        floatingIPExpired (warning)
          A floating address had expired or was removed, and has been added again. The line comes at
          most every 10 s, and names the first such address. Fields: address.
        floatingIPRemoved (info)
          The machine has given up the floating addresses. Fields: addresses.
        floatingIPUnusable (warning)
          The peer does not lead, because a floating address lacks its network. Fields: detail.
        floatingIPUsable (info)
          That network is back.
        following (info)
          The peer follows a leader. Fields: term, leader, reason.
        foundingHeld (warning)
          The peer creates no cluster, because another peer already belongs to one.
          Fields: other, address.
        givesWay (warning, info)
          The leader hands over without being asked to. Fields: other, reason.
        guardFailed (error)
          The peer cannot start a new guard, and retries. Fields: detail.
        guardLost (error)
          The guard has died. If the service ran here, it has ended too.
        heartbeatLate (debug)
          A heartbeat is late, so the peer probes the leader. Fields: leader.
        heartbeatsDelayed (warning)
          Heartbeats were sent late, for lack of CPU time or memory. Fields: delayMicroseconds.
        hookFailed (error)
          The command of --on-change did not start, failed or took too long. Fields: detail.
        keyAwaited (error)
          The peer has found no cluster to join, and creates none without a signing key.
        keysRead (info)
          The peer has read the key file, and signs with this key. Fields: key, keys.
        keysRefused (error)
          The key file cannot be used, and the old keys stay. Fields: detail, key.
        leaderless (warning)
          The peer has known no leader for some time. Fields: term, answering, peers.
        leadershipLost (info)
          The peer no longer leads. Fields: term, reason.
        leadershipWon (info)
          The peer has won an election. Fields: term, votes, reason.
        leaderSuspected (info)
          The peer suspects that the leader is gone. Fields: leader, reason.
        leaseAbandoned (warning)
          The leader was replaced long before the end of its lease, as when its machine was frozen.
          It releases the floating addresses and stops the service at once. Fields: term, command.
        leaseOutOfReach (warning)
          A majority answers too slowly to keep the lease alive. Fields: roundTripMicroseconds,
          electionTimeoutMicroseconds.
        linesLost (warning)
          Lines of this output were dropped. Fields: lines.
        listening (info)
          The peer has started, with this saved state.
          Fields: address, peers, term, votedFor, lastLogIndex, lastLogTerm, version.
        logDamaged (error)
          The Raft log is damaged. The peer does not vote until it is replaced. Fields: detail.
        logReplaced (warning)
          The peer keeps its damaged Raft log as log.damaged, and fetches the leader's.
          Fields: index.
        logSetAside (warning)
          A recovery replaces the peer's Raft log. A copy of the old one is in the named file.
          Fields: file.
        members (info)
          These peers are the members. Fields: members.
        membersChange (info)
          A change of the members has begun. Fields: members, wanted.
        membersUnsaved (warning)
          The peer cannot save the members, and retries. Fields: detail.
        membersWait (warning)
          A change of the members has to wait. Fields: detail.
        memoryUnsaved (warning)
          The peer cannot save what it remembers of the other peers. Fields: detail.
        misconfigured (warning)
          The peer runs, but its setup has a mistake, which the message names.
        nameResolved (info)
          The name of another peer has been resolved. Fields: other, address, hosts.
        nameUnknown (warning)
          The name of another peer does not resolve yet. Fields: other, address, detail.
        networkCut (info)
          After run-cluster.sh cut, the datagrams to and from these peers are lost. Fields: others.
        networkHealed (info)
          That cut has ended.
        otherCluster (warning)
          Another peer has a different cluster name. Fields: other.
        otherConfiguration (error)
          Two peers ignore each other, because their cluster.json differs. Fields: other, detail.
        otherHistory (error)
          Another peer has a different cluster id, so the two exchange no entries. Fields: other.
        otherLayout (warning)
          Another peer's cluster.json has differed for 3 s, in a way that is safe. Fields: other.
        otherMembers (warning)
          The peer does not vote yet, because cluster.json lists other peers than it last knew.
          Fields: known, peers.
        outageEnded (info)
          The service is up again, as in raftctl history. Fields: term, reason, other,
          downMicroseconds, bound.
        outOfDescriptors (error)
          No file descriptor is free. The peer votes, but saves no changes. Fields: detail.
        paused (info)
          The peer leaves its service to the operator until raftctl resume. A new leader begins
          paused if the operator has stopped the unit on an earlier, paused leader.
        peerBack (info)
          A silent peer answers again. Fields: other, answering, peers.
        peerKeyUnknown (warning)
          Another peer is ignored, because it signs with an unknown key. Fields: other, key.
        peerReverted (warning)
          Another peer is ignored, because its datagrams keep counting as replayed. Its machine
          may have been reverted to a snapshot. Fields: other.
        peerSigned (warning)
          Another peer requires signatures, and this peer has no key file. Fields: other.
        peerSilent (warning)
          Another peer has stopped answering. Fields: other, answering, peers.
        peerUnsigned (warning)
          Another peer is ignored, because it does not sign. Fields: other.
        portChanged (warning)
          Another peer sends from an unexpected port, as behind a NAT. Fields: other, source.
        preVoteFailed (info)
          Too few peers would vote for this one, so it does not raise its term. It says so once.
          Fields: term, votes, peers.
        preVoteRefused (debug)
          The peer refuses a pre-vote. Fields: term, other, reason.
        preVoteStarted (debug)
          The peer asks whether it could win an election. Fields: term, reason.
        recoverAwaited (error)
          The majority is lost, and the peer waits for its disks or for raftctl recover.
        recovered (warning)
          The cluster goes on after the loss of its majority. Fields: members, term.
        recoveryHeld (warning)
          The peer begins no recovery, because a member still runs. Fields: other, address.
        removed (warning)
          The peer has not been a member for a few seconds, and neither votes nor leads.
          Fields: members.
        repaired (warning)
          The peer has repaired its data directory at its start.
        repairWaits (warning)
          The peer needs these peers to replace its damaged Raft log. Fields: others.
        resumed (info)
          The pause has ended, by raftctl resume or because another peer leads.
        rolledBack (error)
          The data directory was rolled back. The peer goes on as if it were empty. Fields: term,
          other, remembered.
        sameConfiguration (info)
          Another peer has the same cluster.json again. Fields: other.
        secondCluster (error)
          Another machine runs a second cluster with this name, but another cluster id.
          Fields: other, address.
        segmentsDropped (warning)
          The path to a peer drops batched datagrams, so they are sent one by one. Fields: other.
        shutdownDelayed (info)
          The peer was told to stop, but stays until the leader has stopped the service.
        signalReceived (info)
          The peer has received a signal. Fields: signal.
        snapshotEmpty (error)
          A RaftPeer cannot restore its empty snapshot, so the Raft log keeps growing.
        snapshotTooLarge (error)
          The snapshot is too large to send, so the Raft log keeps growing. Fields: bytes.
        snapshotUnreadable (error)
          This version cannot read the cluster's snapshot, and answers no client.
        socketFailed (error)
          The service has no socket for the store. Fields: detail.
        socketRestored (warning)
          The store's socket was gone, and the peer has created it again.
        standbyReady (info)
          The standby asks to lead. Fields: command, warmingMicroseconds.
        standbySlow (warning)
          The standby has still not asked to lead. Fields: command, warmingMicroseconds.
        standbyStarted (info)
          The command has started as a standby. Fields: command, pid.
        stateMachineBlocked (error)
          One call on the state machine of a RaftPeer has lasted for 10 s.
        stateMachineResumed (info)
          The blocked call on the state machine has returned.
        stopped (info)
          The peer has shut down.
        storeFull (error)
          The store is full, and has rejected a change. Fields: keys, bytes.
        storeResumed (info)
          A majority saves entries again, so the store answers.
        storeStalled (error)
          No majority saves entries, so the store takes no changes.
        suspicionLifted (info)
          The peer hears the suspected leader again. Fields: leader.
        systemdAnswers (info)
          After systemdSilent, systemd answers again.
        systemdSilent (warning)
          systemd has not answered for 10 s, so no unit can start or stop. Fields: command.
        termAdvanced (debug)
          The peer has learned of a later term. Fields: term, other.
        termLedTwice (error)
          A disk was rolled back, so two leaders got the same RAFT_TERM. Run raftctl transfer.
          Fields: term, leader, other.
        termsUsedUp (error)
          A forged term is the highest possible one, so no election can follow. Fields: term.
        tokenBegins (warning)
          RAFT_TERM begins at 1. If the cluster has run before, its data is lost.
        transferRefused (info)
          The peer cannot hand over. Fields: reason.
        transferStarted (info)
          The leader begins a hand-over. Fields: term, other.
        undrained (info)
          The peer is no longer drained.
        unencodable (error)
          A message to another peer cannot be encoded. Fields: other, detail.
        unsignedAccepted (warning)
          The peer has keys, but is set to accept unsigned datagrams too.
        unsignedBelieved (warning)
          The peer has accepted unsigned datagrams in the last minute. Fields: count.
        voteGranted (info)
          The peer votes for a candidate. Fields: term, other.
        voteRefused (info)
          The peer refuses a candidate its vote. Fields: term, other, reason.
        votingRightsAwaited (warning)
          The peer cannot vote until these peers answer. Fields: others.
        votingRightsRecovered (info)
          The peer has heard all others, and may vote in later terms. Fields: term.
        votingRightsVouched (info)
          The peer may vote, because the operator vouches for it.
        warmingHandOver (info)
          The leader is not ready, and hands over to a peer that is. Fields: other.
        workFailed (error)
          The work of a RaftPeer has thrown an error. Fields: term, detail.
        workLingers (error)
          The work of a RaftPeer ignores its cancellation, and the peer hands over anyway.
        workReturned (warning)
          The work of a RaftPeer has returned, and the peer leads on without it. Fields: term.
        workWaits (warning)
          A call of a RaftPeer's lead has waited 10 s on the leader behind other work.
        """#),
    .init(
        "Reasons",
        #"""
        The field reason of these events has one of these values. If a leader has given way because
        it could not reach a majority in time, leadershipLost, leaderSuspected, leadershipWon and
        following also have the field gaveWay, with the value noMajorityInTime.

        leaderSuspected, preVoteStarted, electionStarted, leadershipWon, following
          start, timeout, silent, refused, deposed, handover
        preVoteRefused, voteRefused
          staleTerm, alreadyVoted, logBehind, leaderIsAlive, noVotingRights
        leadershipLost
          higherTerm, lostQuorum, handover, handoverFailed
        transferRefused
          notLeader, noLiveFollower, unwilling, underWay
        givesWay
          drained, deaf, priority
        commandEnded
          itself, lease, ordered, check, lostGuard, address, shutdown, systemd
        """#),
]
