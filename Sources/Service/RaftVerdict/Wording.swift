internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

// Puts each finding into words.
extension Verdict {
    /// The message for a finding, which consists of what is wrong and one next step for the
    /// operator.
    package typealias Sentence = (cause: String, remedy: String)

    /// Returns the message for a finding as a single line, with the cause followed by the remedy.
    package func text(of finding: Finding) -> String {
        let (cause, remedy) = sentence(for: finding)
        return remedy.isEmpty ? cause : "\(cause): \(remedy)"
    }

    /// Returns the cause and the remedy of a finding in words.
    ///
    /// The remedy is empty if the cause already includes the next step.
    package func sentence(for finding: Finding) -> Sentence {
        let ids = finding.peers
        let detail = finding.detail.printable
        let names = view.machines.namesJoinedByAnd(ids)
        let are = ids.count == 1 ? "is" : "are"
        let have = ids.count == 1 ? "has" : "have"
        let s = ids.count == 1 ? "s" : ""
        let log = view.script.map { "see \($0) logs" } ?? "see the journal there"
        let dmesg = "see dmesg there"
        let sameCommand = "give raftd the same command there, or priority 0"
        // Without --to, a transfer would choose a machine on which the service has not failed.
        let transfer = "raftctl transfer --to \(ids.first.map(view.machines.operand) ?? "MACHINE")"
        let rehearse = "raftctl rehearse \(ids.map(view.machines.operand).joined(separator: " "))"
        let retry = "fix the error in the journal there, and then test the fix with \(rehearse)"
        // A rehearsal skips a machine that is known to be unable to start the service.
        let repair = "fix that there; if this finding stays, test the fix with \(transfer)"
        let spread =
            "after raftctl update, invite every machine; otherwise copy the newer file to every machine, and reload"
        let makeRoom = "make room with raftctl delete --prefix"
        let file = view.fileName.printable
        let isLoopback = view.machines.areLoopback(view.peers.map(\.id))
        let key = "\"bootstrap\": false"
        return switch finding.code {
        case .twoHistories:
            (
                "there are two separate clusters with this name, \(detail)",
                "choose one to keep; then stop the peers of the other, empty their data directories, and start them"
            )
        case .secondCluster:
            (
                "\(names) hear\(s) peer \(detail), which belongs to another cluster with the same name",
                ForeignPeer.Kind.foreign.remedy
            )
        case .twoLeaders:
            (
                "\(names) lead term \(detail) at the same time, after forged datagrams or lost votes",
                "restart all of them but one, and sign datagrams (raftctl keygen)"
            )
        case .termsExhausted:
            (
                "\(names) \(are) in the highest possible term, which was forged",
                "save the store and use a signing key, as in \"Start over with a new cluster\" in the manual"
            )
        case .nothingToJoin:
            (
                "no peer that answers has a cluster to join, and \(key) forbids \(names) to create one",
                "start a member, or if all disks are new, set it to true for one start"
            )
        case .disksMissing:
            (
                "a majority of the members is down or has lost its data, and \(key) forbids an automatic recovery",
                "start the members, or mount their disks; if those are gone for good, run raftctl recover"
            )
        case .noEligiblePeer: view.noEligiblePeerSentence
        case .noMajority: (view.noMajorityCause, view.noMajorityRemedy(absent: ids))
        case .noLeader: view.noLeaderSentence
        case .strayAddress:
            (
                "another program has put a floating address (\(detail)) on \(names)",
                "stop keepalived or whatever adds it there, and remove it with ip address delete"
            )
        case .gateLost:
            (
                "\(names) \(have) lost the gate of a unit, or the gate does not work, so the unit may run twice",
                "write the gate's drop-in again with \(invitationCommand(for: ids))"
            )
        case .gateOutdated:
            (
                "\(names) \(have) an outdated gate, which may give the service's account root or keep the unit from starting",
                "run raftctl update \(view.cluster.shellQuoted) there; it restarts nothing"
            )
        case .gateExposesRoot:
            (
                "the gate on \(names) has to run as root, so a user who can change \(detail) can become root",
                "let only root change that path and its directories"
            )
        case .unstoppableWork:
            (
                "the unit on \(names) starts work outside its control group, which would survive a crash of raftd",
                "run raftd --check there to see what to change"
            )
        case .ungatedUnit:
            (
                "the unit on \(names) only pulls in \(detail), which has no gate and may run twice",
                "name that unit instead, with raftctl update \(view.cluster.shellQuoted) --unit UNIT"
            )
        case .stillStopping:
            (
                "the service on \(names) has outlived its lease, and may run twice",
                "if that lasts, \(log)"
            )
        case .paused:
            (
                "\(names) \(are) paused"
                    + (finding.severity == .outage ? ", and the service does not run" : ""),
                "when the work is done, run raftctl resume there"
            )
        case .leaderLacksCommand:
            ("\(names) \(have) no command, so the service runs nowhere", sameCommand)
        case .serviceFails:
            unitFailureSentence(on: ids) ?? ("the service on \(names) \(detail)", log)
        case .leaderWarming:
            ("the service does not work yet, because its standby on \(names) is warming", "wait")
        case .serviceNotRunning:
            ("the service \(detail) on \(names) at present", "if that lasts, \(log)")
        // These details come from validating the cluster file, and already include the next step.
        // `raftd --check` prints the same texts.
        case .badFile, .unsignedWithoutKeys, .evenNumber: (detail, "")
        case .reloadRefused:
            (
                "\(names) \(have) refused a reload" + (detail.isEmpty ? "" : " (\(detail))"),
                "correct the file, and reload"
            )
        case .otherTiming: view.timingMismatchSentence(for: ids)
        case .awaitsReload:
            (
                "\(names) \(have) a different list of peers than this machine's \(file)",
                spread
            )
        case .otherMembers:
            (
                "the members are \(names), not those of this machine's \(file)\(view.blockedChangeRemark)",
                "see raftctl members"
            )
        case .unreachable where ids.allSatisfy(view.needsInvitation):
            (view.unreachableSentence(for: ids).cause, adviceToInvite(ids))
        case .unreachable: view.unreachableSentence(for: ids)
        case .otherAddress:
            ("\(names) answers only at \(detail)", "restart it with this file, or correct the file")
        case .outdated:
            ("\(names) run\(s) an earlier version, which cannot join these members", "upgrade it")
        case .logDamaged:
            (
                "\(names) \(have) a damaged Raft log",
                "if the others cannot replace it, restart the peer with its data files moved elsewhere, "
                    + "and run raftctl recover if there is no leader then"
            )
        case .diskReadOnly: ("\(names) \(have) a read-only disk", dmesg)
        case .diskUnwritable: ("\(names) cannot write to the data directory", log)
        case .diskHung: ("a write to the disk of \(names) hangs", dmesg)
        case .diskFull:
            ("the disk\(ids.count == 1 ? "" : "s") of \(names) \(are) full", "make some room")
        case .filesRewritten:
            ("\(names) lost data files recently and wrote them again", "find out what removed them")
        case .storeStalled:
            ("the store waits until a majority can save entries", "repair the disks")
        case .storeFull: ("the store is full (\(detail))", makeRoom)
        case .narrowPath:
            (
                "the path to \(names) carries datagrams of \(Limits.queryBytes) bytes, but loses those "
                    + "of \(Limits.datagramBytes), so a long value would stop the store",
                "give the path an MTU of 1280 or more"
            )
        case .tooFar:
            (
                "\(names) \(are) too far from the leader to renew its lease in time",
                electionTimeoutAdvice(view.leaderReport?.suggestedElectionTimeout)
                    ?? Observation.advice(nil)
            )
        case .slowRoundTrip:
            (
                "the round trip to \(names) is too long for the timing",
                view.substitutingClusterFileName(in: detail)
            )
        case .noLease:
            (
                "the leader does not hold the lease",
                "if that lasts, \(isLoopback ? log : "check its network")"
            )
        case .commandMissing:
            ("\(names) \(have) no command, and cannot run the service", sameCommand)
        case .addressesDiffer where !view.peersWithOutdatedAddresses.isEmpty:
            view.addressUpdateSentence(detail: detail)
        case .addressesDiffer:
            (
                "the floating addresses differ (\(detail))",
                "give raftd the same --floating-ip everywhere; after raftctl update, invite and restart all"
            )
        case .cleanupFailed: ("the cleanup on \(names) \(detail), and is being retried", log)
        case .noSuccessor where !detail.isEmpty:
            (
                "no other peer can start the service (\(detail))",
                repair
            )
        case .noSuccessor:
            ("no other peer can start the service, because it fails on \(names)", retry)
        case .standbysFail:
            ("no standby is ready to take over, because it keeps failing on \(names)", log)
        case .standbysWarming: ("no standby is ready to take over", "wait")
        case .stateMachineBlocked:
            (
                "the state machine on \(names) is blocked in a read, a command or a snapshot",
                "if that lasts, kill the program there, and start it again"
            )
        case .stateMachineWarming:
            ("the state machine on \(names) is warming, with commands left to apply", "wait")
        case .snapshotFails:
            (
                "the Raft log of \(names) keeps growing",
                "find out why snapshot() is empty or over 64 MiB"
            )
        case .replyShortened:
            ("the state of \(names) is too long for a reply, so a part is unknown", log)
        case .reverted:
            (
                "\(names) may have been reverted to a virtual machine's snapshot, because "
                    + "\(ids.count == 1 ? "its" : "their") datagrams keep counting as replayed",
                "stop raftd there, empty its data directory, and start it, one machine at a time; "
                    + "the old data may lack votes that the peer has cast"
            )
        case .pathCut:
            (
                "the path between \(view.machines.namesJoinedByAnd([ids[0]])) and "
                    + "\(view.machines.namesJoinedByAnd(Array(ids.dropFirst()))) is cut",
                isLoopback
                    ? "check that they have the same keys"
                    : "check the firewalls, in both directions, and the keys"
            )
        case .clusterExists:
            (
                "\(names) create\(s) no cluster, because peer \(detail) already belongs to one",
                view.substitutingClusterFileName(in: ForeignPeer.Kind.elder.remedy)
            )
        case .memberHeard:
            (
                "\(names) hear\(s) the missing member \(detail), so no recovery begins",
                view.substitutingClusterFileName(in: ForeignPeer.Kind.member.remedy)
            )
        case .removed:
            (
                "\(names) \(have) been removed from the cluster, or replaced",
                view.isInstalled
                    ? "to rejoin, run raftctl update on a current member, not on \(view.machines.namesJoinedByOr(ids)); "
                        + "otherwise run raftctl leave \(view.cluster.shellQuoted) on \(names)"
                    : "stop raftd there, and use the cluster file of a member"
            )
        case .waitsToJoin: ("\(names) wait\(s) to join, because of \(key)", "see raftctl members")
        case .membersChanging:
            ("the members are changing\(view.blockedChangeRemark)", "see raftctl members")
        case .needsRestart:
            (
                view.isServiceOutdated(onAnyOf: ids)
                    ? "\(names) need\(s) a restart as part of an unfinished update of the service"
                    : "\(names) need\(s) a restart to use the reloaded \(detail)",
                restartAdvice(for: ids)
            )
        case .serviceDiffers:
            (
                "\(names) \(have) different options for the service than \(detail)",
                "repeat the last raftctl update where you ran it, and run the commands that it prints"
            )
        case .otherLayout:
            (
                "\(names) \(have) a different \(file), but the same ids and timing",
                spread
            )
        case .noVote where detail.isEmpty && ids.allSatisfy(view.mayHaveBeenReplaced):
            (
                "\(names) may not vote yet",
                "wait; but if a new machine has taken that name, run raftctl leave "
                    + "\(view.cluster.shellQuoted) on the old one"
            )
        case .noVote: ("\(names) may not vote yet", detail.isEmpty ? "wait" : "wait for \(detail)")
        case .catchingUp: ("\(names) \(are) catching up, with \(detail) to go", "wait")
        case .networkUnfit:
            ("\(names) cannot lead, because \(detail)", "check its network, and its --floating-ip")
        case .passedOverForLinks:
            (
                "the service does not move to \(names), whose links are too slow or lossy for a lease",
                "repair the network there, or try it anyway with \(transfer)"
            )
        case .passedOverForRestart:
            (
                "the service does not move to \(names), because --on-exit restart keeps it where it fails",
                "move it with \(transfer), or change to --on-exit resign"
            )
        case .checkFails: ("the health check fails on \(names)", log)
        case .cannotStart: ("\(names) cannot start the service (\(detail))", repair)
        case .failedBefore: ("\(names) \(have) not run the service since it failed there", retry)
        case .unchecked: ("the service has not passed its health check yet", "wait")
        case .mayNotStart:
            (
                "\(names) may be unable to start the service (\(detail))",
                "fix that there, or show that the service works anyway with raftctl rehearse"
            )
        case .hookFailed:
            (
                "the command of --on-change has failed on \(names)",
                "\(log); after a fix, raftctl transfer runs it again"
            )
        case .interrupted:
            (
                "an expired lease has stopped the service on \(names) \(detail) within an hour",
                electionTimeoutAdvice(
                    view.reports.compactMap(\.command?.suggestedElectionTimeout).max())
                    ?? "find out why \(isLoopback ? "a peer" : "the network or a machine") was silent"
            )
        case .successorsDrained, .drained:
            ("\(names) \(are) drained", undrainAdvice(for: ids))
        case .noSpare: (view.sparePeersDescription, "do not stop any machine")
        case .storeFilling: ("the store has little room left (\(detail))", makeRoom)
        case .sharedHost:
            (
                "\(names) are on one host, \(detail), and its loss leaves no majority",
                "give each peer its own machine"
            )
        case .notReady: ("\(names) \(are) not ready, because \(detail)", "if that lasts, \(log)")
        case .pathsUntried: ("\(names) \(have) not heard all others yet", "wait")
        case .lastUpgrade:
            (
                "after the upgrade of \(names) there is no way back, because the peers then record "
                    + "their members, and earlier programs refuse those data directories",
                "export the store first"
            )
        case .mixedBootstrap:
            (
                "\(key) prevents a second cluster only if every file has it",
                "add it to the \(file) of \(detail), and reload"
            )
        case .mixedStandbys:
            (
                "only some peers run with --standby",
                "add it on \(names), or the service starts cold there"
            )
        case .mayEscape:
            (
                "\(names) \(have) CAP_SETUID without CAP_KILL, so workers of another user would outlive the lease",
                "add CAP_KILL to AmbientCapabilities= and CapabilityBoundingSet="
            )
        case .singlePeer: ("a single peer survives no failure", "use three peers to survive one")
        }
    }

    /// Returns the message for a systemd unit that has ended on the given peer, or `nil` if the
    /// service has another problem.
    ///
    /// The unit's own journal explains such a failure better than that of `raftd`.
    private func unitFailureSentence(on ids: [NodeID]) -> Sentence? {
        guard let command = ids.first.flatMap(view.report(of:))?.command,
            let failure = command.unitFailureInWords
        else { return nil }
        let service = command.unit?.printable ?? "the service"
        return (
            "\(service) on \(view.machines.namesJoinedByAnd(ids)) \(failure.description)",
            "to see why, run journalctl -u \(failure.unit) there"
        )
    }

    /// Returns the advice for peers that need a restart to use their new settings.
    ///
    /// After a rollout that has failed on the followers, the leader's running peer has the last
    /// settings that work.
    private func restartAdvice(for ids: [NodeID]) -> String {
        if let script = view.script { return "run \(script) stop, and then \(script)" }
        guard let leader = view.leaderReport?.id, ids.contains(leader),
            leaderServiceStatus == .running, view.serviceSuccessors.isEmpty,
            worstFinding(among: [.noSuccessor, .failedBefore]) != nil
        else {
            return view.isServiceOutdated(onAnyOf: ids)
                ? ClusterView.adviceToFinishUpdate : "restart raftd there"
        }
        return
            "do not restart \(view.machines.namesJoinedByAnd([leader])) until the service works on another machine"
    }

    /// Returns the next step for machines that are not members yet, and do not answer.
    ///
    /// A machine that has joined looks the same if a firewall blocks it.
    private func adviceToInvite(_ ids: [NodeID]) -> String {
        "\(ids.count == 1 ? "it has" : "they have") not joined yet, so run \(invitationCommand(for: ids)); "
            + "if you have done that, check the firewall there"
    }

    private func invitationCommand(for ids: [NodeID]) -> String {
        let hosts = ids.map { view.address(of: $0)?.host.shellQuoted ?? "MACHINE" }
        return hosts.map { "raftctl invite \(view.cluster.shellQuoted) | ssh \($0) raftctl join" }
            .joined(separator: " && ")
    }

    private func undrainAdvice(for ids: [NodeID]) -> String {
        let command = view.machines.undrainCommand(for: ids)
        return leaderServiceStatus == .failing
            ? "the service is down, so if it can run there, run \(command)"
            : "when the work there is done, run \(command)"
    }

    /// Returns advice on how to raise the election timeout to the given value, or `nil` if no value
    /// is given.
    private func electionTimeoutAdvice(_ shortestTimeout: Duration?) -> String? {
        shortestTimeout.map {
            "run raftctl update \(view.cluster.shellQuoted) "
                + "--election-timeout \($0.milliseconds)ms, or "
                + view.substitutingClusterFileName(
                    in: Observation.advice(Timing(shortestTimeout: $0).electionTimeout))
        }
    }
}
