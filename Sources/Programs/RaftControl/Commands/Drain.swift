internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Flag {
    fileprivate static let drainTarget = Flag(
        "--to", .required("MACHINE"),
        "try the service on this machine only, and come back at its first failure")
    fileprivate static let monitor = Flag(
        "--monitor", .required("TIME"),
        "keep watching the proven service for this long, such as 30s")
}

extension ParsedArguments {
    /// Returns the value of `--monitor`, or `nil` if the flag is absent.
    ///
    /// It needs a unit, because a bare 30 means milliseconds to `--timeout`, but seconds to a reader.
    func monitoringTime() throws(UsageError) -> Duration? {
        guard let text = value(.monitor) else { return nil }
        guard Double(text) == nil, let time = Duration(parsing: text, defaultUnit: .seconds),
            time <= .seconds(86_400)
        else {
            throw invalidValueError(
                for: .monitor, expected: "a time with a unit, such as 30s, up to 24h", found: text)
        }
        return time
    }

    /// Checks the options of `drain --all`, so that no cluster is drained after a usage error.
    func validateDrainOfAllClusters() throws(UsageError) {
        _ = try monitoringTime()
        if has(.drainTarget) { throw usageError("--to and --all exclude each other") }
    }
}

extension Command {
    /// The `raftctl drain` command, which keeps a peer from leading, for example during
    /// maintenance.
    ///
    /// A follower is drained with a single request. If the peer leads, `Drain` also moves the
    /// service to another machine.
    package static let drain = Command(
        syntax: CommandSyntax(
            "drain", "move the service off a machine, and keep it off until undrain",
            explanation: """
                Prepares a machine for maintenance. The peer hands over if it is the leader, and
                does not lead again until you run raftctl undrain, even after a restart. A drained
                peer still votes. Without ID, the command drains this machine's peer.

                Work on one machine at a time. drain warns if the cluster has no majority without
                this machine and those that are already drained. The warning does not change the
                exit status, so it does not stop a reboot that follows &&.

                On the leader, drain first waits for a standby that is still warming up. After the
                hand-over, it waits until the service is proven on another machine: it has passed
                its health check and lasted 2 s or, without a check, has lasted 5 s. Without
                --timeout, drain allows 30 s plus the time that the service takes to stop and start,
                and then still waits for the result of the run that is in progress.

                If no other peer is willing to lead, the drained peer remains the leader. If every
                other machine is known to be unable to run the service, nothing is drained. If the
                service fails on all other machines, three times on one, or after the time is up,
                drain undoes itself and brings the service back.

                To try a new version, use --to on the leader. It hands the service to that machine
                only, and drains the old leader once the service is proven there. At the first failed
                run, or if that machine is lost or the time runs out, the service comes back.

                With --monitor, drain keeps watching after the proof, and holds the service on that
                machine even if another is preferred. A failed run or a change of the leader in that
                time undoes the drain. The time is added to --timeout. After it, drain waits until
                the next health check has passed or the run has ended, however long the check's
                interval is. A crash during that wait undoes the drain too, but a worker that exits
                with 0 does not, except under --on-exit exit. With that option, choose an interval
                that lets the check pass before the worker exits.

                Ctrl-C and SIGTERM lift an unfinished drain, and move the service back if a run has
                failed. The end of an ssh connection does not stop the command. If somebody runs
                raftctl pause meanwhile, drain stops, undoes nothing, and says what is still drained.

                Exits with 1 if the peer refuses or still leads, if the drain was undone or lifted, or
                if a pause has stopped it. If the time runs out while the service is starting
                elsewhere and no run has failed, it exits with 0, except with --to or --monitor. If
                only an address has moved, and the health check has not passed there by then, drain
                undoes itself. With --all, it exits with 0 only if every service is proven elsewhere,
                and every cluster has a majority without this machine.

                This command needs the key file. If the cluster has no keys, run it on the peer's
                own machine.
                """,
            flags: [.drainTarget, .monitor, .all], operands: [.init("ID", isOptional: true)],
            examples: [
                "raftctl drain --to db2 --monitor 30s",
                "raftctl drain && apt-get upgrade", "raftctl drain --all && reboot",
                "raftctl drain db2 --timeout 5000",
            ])
    ) { context in
        let client = try context.makeClient()
        // With `--to`, a late election would undo a good deploy, so it gets the time of a rehearsal.
        let usualTimeout: Duration =
            context.arguments.has(.drainTarget) ? .seconds(2) : context.timeout
        let context = context.withDefaultTimeout(usualTimeout).extendingDefaultTimeout(
            forElectionTimeouts: 1, of: client.configuration.timing)
        let id = try context.peerToDrainOrUndrain(client)
        // An ssh connection to the floating address ends with every drain of the leader.
        context.console.signals?.ignoreHangUp()
        var drain = try Drain([id], context, client)
        let target = try context.arguments.value(.drainTarget).map {
            try context.peerID(named: $0, client)
        }
        let state = try context.fetchState(of: id, client)
        if let target { try drain.requireTrial(on: target, isLeader: state.isLeader) }
        if state.isLeader {
            try drain.warnIfMajorityNeedsMachine()
        } else {
            let reply = try context.withFreshDeadline.sendAndThrowIfRefused(
                .drain, to: id, client)
            // This follows the request, so that one of two simultaneous drains sees the other.
            try drain.warnIfMajorityNeedsMachine()
            // The peer may have become leader since it reported its state.
            if reply.leader != id {
                if context.arguments.has(.monitor) {
                    context.console.printNotice("nothing moves, so there is nothing to monitor")
                }
                return context.printOutcomeAndLeader(of: id, "is drained", reply, client)
            }
            if !state.isDrained { drain.drainedByThisCommand = [id] }
        }
        let message = try drain.handOver(to: target)
        try? context.console.write(message + "\n")
        // After Ctrl-C at the last moment, `raftctl drain && reboot` must not go on either.
        return context.console.signals?.isInterrupted == true ? .no : .done
    }

    /// The `raftctl undrain` command, which allows a drained peer to lead again.
    package static let undrain = Command(
        syntax: CommandSyntax(
            "undrain", "let a drained peer lead again",
            explanation: """
                Ends a raftctl drain, so that the peer may lead and run the service again. Without
                ID, it applies to this machine's peer.
                """,
            flags: [.all], operands: [.init("ID", isOptional: true)],
            examples: ["raftctl undrain 2"])
    ) { context in
        let client = try context.makeClient()
        let id = try context.peerToDrainOrUndrain(client)
        let reply = try context.sendAndThrowIfRefused(.undrain, to: id, client)
        return context.printOutcomeAndLeader(of: id, "may lead", reply, client)
    }
}

extension CommandContext {
    /// Returns the peer given on the command line, or by default the only peer on this machine.
    fileprivate func peerToDrainOrUndrain(_ client: ClusterClient) throws -> NodeID {
        let named = try arguments.operands.first.map { try peerID(named: $0, client) }
        let ids = try localPeerIDs(
            client, named: named, suggesting: "raftctl \(arguments.command ?? "drain") ID")
        guard ids.count == 1 else {
            throw arguments.usageError(
                "\(ids.asPeers) have an address of this machine: name one of them")
        }
        return ids[0]
    }

    /// Prints the outcome of a drain or undrain, followed by the leader that the peers agree on.
    ///
    /// The reply alone does not prove a leader. Without a majority, a follower names its last leader
    /// for ever.
    fileprivate func printOutcomeAndLeader(
        of id: NodeID, _ outcome: String, _ reply: ControlReply, _ client: ClusterClient
    ) -> ExitStatus {
        let deadline = withFreshDeadline(atMost: .milliseconds(500)).deadline
        let agreed =
            reply.leader == nil ? nil : try? client.waitForLeader(until: deadline).leadership
        let machines = MachineNames(client.configuration)
        let leader = agreed.map { "; \(machines.describe($0))" } ?? ""
        try? console.write("\(machines.namesJoinedByAnd([id])) \(outcome)\(leader)\n")
        return .done
    }
}
