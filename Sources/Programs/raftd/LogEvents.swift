// Tests/System/Kit/events.py writes this file from the sources.

import RaftCommandLine

/// Every event of the log, for the manual page.
let logEvents: [ProgramSyntax.Section] = [
    .init(
        "Log events",
        #"""
        With --log-format json, each line is an object with time, level, event, cluster, peer,
        message and the event's fields. Names of events and fields are stable. The field other is
        the peer that the event is about, detail is text of the system or a file, and spans end
        in Microseconds. The event fatal is the last line before an exit with an error; if the
        configuration is to blame, cluster and peer are null.

        addressAdded (info)
          “the other peers have changed: listens at …” Fields: address.
        addressChanged (warning)
          “hears no other peer, and this machine has another address: listens at …” Fields:
          address.
        addressLost (error)
          “this machine no longer has the address …, so no other peer can reach this one: give the
          machine that address again, or correct its name or cluster.json on all machines” Fields:
          address.
        bootstrapped (info)
          “the cluster is new; may vote”
        cleanupFailed (error)
          “the clean-up …”
        cleanupSucceeded (info)
          “the clean-up was repeated, and has succeeded”
        clusterAwaited (warning)
          “waits to join a cluster, and founds none, because bootstrap is false in cluster.json;
          start a member, or if no peer has data, remove that key for one start”
        commandCannotEnd (error)
          “cannot end process … of …: …” Fields: command, pid.
        commandCannotStart (error)
          “cannot start …: …; retrying, at most every 10 s” Fields: command, detail.
        commandEnded (info, warning)
          “restarting in … ms / hands over the leadership / stops raftd as well” Fields: command,
          reason, status.
        commandHealthy (info)
          “the check of … passes” Fields: command.
        commandLacking (warning)
          “hands over to peer …: that peer has a command, and this one has none; give it the same
          command, or priority 0” Fields: other.
        commandLingers (error)
          “… was killed, but …; hands over, and starts nothing here until that is gone” Fields:
          command, detail.
        commandMissing (warning)
          “will not be able to start … if this peer leads: …” Fields: command, detail.
        commandResumed (info)
          “… continues” Fields: command.
        commandStarted (info)
          “started … (pid …): holds the lease of term …” Fields: term, command, pid.
        commandStopped (warning)
          “a signal has stopped process … of …; to let it continue, type kill -CONT …” Fields:
          command, pid.
        commandUnhealthy (warning)
          “the check of … …, … times in a row” Fields: command, failures, output.
        committed (debug)
          “entries up to … are committed” Fields: index.
        configurationRead (info, warning)
          “nothing has changed in the configuration” Fields: logLevel, restartKeys.
        configurationRefused (error)
          “configuration refused, the old one stays: …” Fields: detail.
        contradicted (warning)
          “ignores peer …, which contradicts what was decided in term …: a data directory was
          rolled back to a snapshot or a backup, two processes run under one id, or somebody
          forges datagrams” Fields: term, other.
        datagramsRefused (warning)
          “refused … datagrams within a minute: …” Fields: count, sources.
        diskFull (error)
          “the disk is full: make some room. Until then this peer votes, but saves no changes of
          the store: …” Fields: detail.
        diskHasRoom (info)
          “the disk has room again; all changes are saved”
        diskHung (error)
          “a write to the disk has not ended for 5 s: see dmesg. Until it does, this peer saves no
          change of the store and no vote, and falls silent in the next election”
        diskRecovered (info)
          “the write to the disk has ended”
        diskUnwritable (error)
          “cannot write to the data directory, so this peer neither votes nor saves changes.
          Repair the directory, or run raftctl export, before you stop this peer: …” Fields:
          detail.
        diskWritable (info)
          “can write to the data directory again”
        drained (info)
          “is drained: it does not lead until raftctl undrain says so”
        earlierPromise (info)
          “does not vote for … ms, because a leader may rely on a longer election timeout: …”
        earlierVersion (error)
          “peer … runs an earlier version, which cannot join a cluster that has recorded its
          members; upgrade it” Fields: other.
        electionLost (info)
          “lost the election for term …” Fields: term.
        electionStarted (info)
          “stands for election in term …, because …” Fields: term, reason.
        evenNumber (warning)
          “…”
        fatal (error)
          “…”
        filesRewritten (error)
          “files of the data directory were removed or replaced: …. This peer has written them
          anew from its memory, and nothing is lost; find out what touched them” Fields: files.
        following (info)
          “follows peer …, the leader of term …” Fields: term, leader, reason.
        foundingHeld (warning)
          “founds no cluster, because peer … at … already belongs to one; …” Fields: other,
          address.
        givesWay (warning, info)
          “hands over to peer …: …” Fields: other, reason.
        guardFailed (error)
          “cannot start another guard of the command: …; retrying every second” Fields: detail.
        guardLost (error)
          “the guard has ended; no command was running”
        heartbeatLate (debug)
          “no heartbeat from leader … in time; probes it” Fields: leader.
        heartbeatsDelayed (warning)
          “heartbeats left … ms late within 10 s, because this process did not get a processor:
          raise its limit (CPUQuota=, --cpus) or take load off the machine, or the leadership may
          be lost” Fields: delayMicroseconds.
        hookFailed (error)
          “cannot run the command of --on-change: …” Fields: detail.
        keysRead (info)
          “…” Fields: key, keys.
        keysRefused (error)
          “key file refused, the old keys stay: …” Fields: detail, key.
        leaderless (warning)
          “there has been no leader for … s: …” Fields: term, answering, peers.
        leadershipLost (info)
          “no longer leads term …: …” Fields: term, reason.
        leadershipWon (info)
          “leads term … with … of … votes, because …” Fields: term, votes, reason.
        leaderSuspected (info)
          “suspects leader …: …” Fields: leader, reason.
        leaseOutOfReach (warning)
          “cannot renew its lease in time: a majority takes … ms to answer; …” Fields:
          roundTripMicroseconds, electionTimeoutMicroseconds.
        linesLost (warning)
          “lost … lines of this log” Fields: lines.
        listening (info)
          “listens at …, one of … peers of cluster …; …” Fields: address, peers, term, version.
        logDamaged (error)
          “the log is damaged; this peer does not vote, and leaves its files untouched until the
          others can replace the log: …” Fields: detail.
        logReplaced (warning)
          “sets the damaged log aside as log.damaged, and gets a new one from the leader. Check
          the disk, and delete that file when this peer has entry … again” Fields: index.
        logSetAside (warning)
          “a recovery replaces this peer's log, which may have changes that the cluster lacks. A
          copy is in …: see "A replaced log" in the manual, or delete it” Fields: file.
        members (info)
          “the members are …” Fields: members.
        membersChange (info)
          “the members change from … to …” Fields: members, wanted.
        membersUnsaved (warning)
          “cannot save the members, so a change of them may have to wait; retrying: …” Fields:
          detail.
        membersWait (warning)
          “a change of the members waits: …” Fields: detail.
        memoryUnsaved (warning)
          “cannot save what this peer remembers of the others, which would show an old
          cluster.json or a rolled-back disk: …” Fields: detail.
        misconfigured (warning)
          “…”
        nameResolved (info)
          “peer … at … has the address …” Fields: other, address, hosts.
        nameUnknown (warning)
          “peer … at … has no address yet: …; retrying” Fields: other, address, detail.
        otherCluster (warning)
          “peer … is in cluster "…", this one in "…": …” Fields: other.
        otherConfiguration (error)
          “peer … has another cluster.json: …; neither believes the other until both have the
          same” Fields: other, detail.
        otherHistory (error)
          “peer … has another history than this peer, so they exchange no entries” Fields: other.
        otherLayout (warning)
          “peer … has another cluster.json: peers, addresses, priorities, probing or preempt
          differ; safe, but all should have the same” Fields: other.
        otherMembers (warning)
          “may not vote yet: cluster.json names peers …, but this peer last knew a leader of peers
          …. If the file is old, replace it and restart. Otherwise this peer votes when it hears a
          leader of these peers, …” Fields: known, peers.
        outOfDescriptors (error)
          “no file descriptor is free: close some, or raise the limit (ulimit -n). Until then this
          peer votes, but saves no commands: …” Fields: detail.
        peerBack (info)
          “peer … answers again: … of …; …” Fields: other, answering, peers.
        peerKeyUnknown (warning)
          “peer … signs with key …, which is not in the key file here, so it is ignored: add that
          key here, or give that peer a key that is in the file” Fields: other, key.
        peerSigned (warning)
          “peer … accepts only signed datagrams, and there is no key file here: give this peer the
          key file” Fields: other.
        peerSilent (warning)
          “peer … does not answer: … of … left; …” Fields: other, answering, peers.
        peerUnsigned (warning)
          “peer … does not sign and is ignored: give it the key file, or set "unsigned" to
          "accepted" here until it has one” Fields: other.
        portChanged (warning)
          “peer … speaks from port …, not …: a router (NAT, a published container port) has
          changed it; …” Fields: other, source.
        preVoteRefused (debug)
          “refuses peer … a pre-vote for term …: …” Fields: term, other, reason.
        preVoteStarted (debug)
          “asks if it could win term …, because …” Fields: term, reason.
        recoverAwaited (error)
          “the majority is lost, and bootstrap is false in cluster.json; bring the lost disks
          back, or type raftctl recover”
        recovered (warning)
          “the majority was lost, and the cluster goes on with the members …; …” Fields: members,
          term.
        recoveryHeld (warning)
          “begins no recovery, because member … runs at …; …” Fields: other, address.
        removed (warning)
          “this peer was removed, or another disk has its id: the members are …. It keeps its
          data, and neither votes nor leads; you can stop it” Fields: members.
        repaired (warning)
          “…”
        repairWaits (warning)
          “cannot replace its damaged log yet: waits for …” Fields: others.
        rolledBack (error)
          “the data directory was rolled back to a snapshot or a backup: it was at term …, and
          peer … remembers an answer of this peer in term …. This peer goes on as if the directory
          were empty, and votes when all others have answered” Fields: term, other, remembered.
        sameConfiguration (info)
          “peer … has the same cluster.json again” Fields: other.
        secondCluster (error)
          “peer … at … has another history of this cluster; …” Fields: other, address.
        segmentsDropped (warning)
          “peer … answers, but misses datagrams that leave joined (UDP segmentation offload):
          sends them one by one from now on. Check the network's drivers and filters” Fields:
          other.
        signalReceived (info)
          “received …, …” Fields: signal.
        snapshotTooLarge (error)
          “a snapshot of … bytes is too large to send, so the log keeps growing; shrink the state
          to at most … bytes” Fields: bytes.
        snapshotUnreadable (error)
          “cannot read the snapshot of the cluster's data, and answers no client; install the
          version of raftd that the other peers run, and restart”
        socketFailed (error)
          “the command cannot use the store: …” Fields: detail.
        socketRestored (warning)
          “made the store's socket again, because it was gone; keep cleaning jobs away from it”
        standbyReady (info)
          “… asks to lead, … ms after its start” Fields: command, warmingMicroseconds.
        standbySlow (warning)
          “… has not asked to lead within … s; with --standby, it must run raftctl lead or send
          POST /lead” Fields: command, warmingMicroseconds.
        standbyStarted (info)
          “started … (pid …) as a standby” Fields: command, pid.
        stopped (info)
          “stopped”
        storeFull (error)
          “refused a change, because the store is full: its keys use … of … bytes; make room with
          raftctl delete --prefix” Fields: keys, bytes.
        storeResumed (info)
          “a majority saves entries again, so the store answers”
        storeStalled (error)
          “no majority has saved an entry for 3 s, so the store takes no changes, and a new leader
          answers no reads: raftctl check shows which disks are full or hang”
        suspicionLifted (info)
          “leader … is heard again” Fields: leader.
        termAdvanced (debug)
          “learns of term … from peer …” Fields: term, other.
        termLedTwice (error)
          “two leaders had term …, first peer … and then peer …: the data directory of a peer was
          rolled back to a snapshot or a backup. RAFT_TERM … was given out twice; run "raftctl
          transfer" for a new one” Fields: term, leader, other.
        termsUsedUp (error)
          “term … is the highest possible one, so it was forged: no leader can be elected again;
          stop all peers, empty their data directories, and sign datagrams (raftctl keygen)”
          Fields: term.
        tokenBegins (warning)
          “RAFT_TERM begins at 1, because no peer remembers an earlier term. If this cluster has
          run before, its data directories are lost (containers need a volume), and a store that
          checks the token refuses every write”
        transferRefused (info)
          “cannot hand over: …” Fields: reason.
        transferStarted (info)
          “hands term … over to peer …” Fields: term, other.
        undrained (info)
          “is no longer drained: it may lead again”
        unencodable (error)
          “cannot send a message to peer …: …” Fields: other, detail.
        unsignedAccepted (warning)
          “accepts unsigned datagrams as well, because "unsigned" is "accepted"; remove that once
          all peers sign”
        unsignedBelieved (warning)
          “accepted … unsigned datagrams within a minute, because "unsigned" is "accepted"; remove
          that once all peers sign” Fields: count.
        voteGranted (info)
          “votes for peer … in term …” Fields: term, other.
        voteRefused (info)
          “refuses peer … its vote in term …: …” Fields: term, other, reason.
        votingRightsAwaited (warning)
          “cannot vote: waits for peer… …” Fields: others.
        votingRightsRecovered (info)
          “heard from every other peer; may now vote in terms above …” Fields: term.
        votingRightsVouched (info)
          “may vote, because the operator vouches for this peer”
        warmingHandOver (info)
          “hands over to peer …: that peer's standby is ready, and this one's is not” Fields:
          other.
        workLingers (error)
          “the work of RaftPeer's lead has ignored its cancellation for 10 s; hands over as after
          a death”
        """#),
    .init(
        "Reasons",
        #"""
        The field reason of these events has one of these words.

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
          itself, lease, ordered, check, address, shutdown
        """#),
]
