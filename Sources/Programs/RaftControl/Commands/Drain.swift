internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Command {
    /// The `raftctl drain` command, which keeps a peer from leading, for example during
    /// maintenance.
    ///
    /// A follower is drained with a single request. If the peer leads, `Drain` also moves the
    /// service to another machine.
    static let drain = Command(
        syntax: CommandSyntax(
            "drain", "move the service off a machine, and keep it off until undrain",
            explanation: """
                Prepares a machine for maintenance. The peer hands over if it is the leader, and
                does not lead again until you run raftctl undrain, even after a restart. A drained
                peer still votes. Without ID, the command drains this machine's peer.

                On the leader, drain first waits for a standby that is still warming up. After the
                hand-over, it waits until the service has run on another machine for 2 s and has
                passed its health check. Without --timeout, it allows as long as the service takes
                to stop and start, and 30 s for a standby or a health check.

                If no other peer is willing to lead, the drained peer remains the leader. If every
                other machine is known to be unable to run the service, nothing is drained. If the
                service fails on all other machines after the hand-over, drain undoes itself and
                brings the service back.

                Exits with 1 if the peer refuses or still leads, or if the service fails. If the
                time runs out while the service is still starting elsewhere, it exits with 0. With
                --all, it exits with 0 only if this machine no longer leads any cluster, every
                service works elsewhere, and every cluster has a majority without this machine.

                This command needs the key file. If the cluster has no keys, run it on the peer's
                own machine.
                """,
            flags: [.all], operands: [.init("ID", isOptional: true)],
            examples: [
                "raftctl drain && apt-get upgrade", "raftctl drain --all && reboot",
                "raftctl drain db2 --timeout 5000",
            ])
    ) { context in
        let client = try context.makeClient()
        let context = context.extendingDefaultTimeout(
            forElectionTimeouts: 1, of: client.configuration.timing)
        let id = try context.peerToDrainOrUndrain(client)
        var drain = Drain([id], context, client)
        let state = try context.fetchState(of: id, client)
        if !state.isLeader {
            let reply = try context.withFreshDeadline.sendAndThrowIfRefused(
                .drain, to: id, client)
            // The peer may have become leader since it reported its state.
            if reply.leader != id {
                let machines = MachineNames(client.configuration)
                return try context.printOutcomeAndLeader(
                    "\(machines.namesJoinedByAnd([id])) is drained", reply, machines)
            }
            if !state.isDrained { drain.drainedByThisCommand = [id] }
        }
        try context.console.write(drain.handOver() + "\n")
        return .done
    }

    /// The `raftctl undrain` command, which allows a drained peer to lead again.
    static let undrain = Command(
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
        let machines = MachineNames(client.configuration)
        return try context.printOutcomeAndLeader(
            "\(machines.namesJoinedByAnd([id])) may lead", reply, machines)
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

    /// Prints the outcome of a drain or undrain, followed by the current leader according to the
    /// peer's reply.
    fileprivate func printOutcomeAndLeader(
        _ outcome: String, _ reply: ControlReply, _ machines: MachineNames
    ) throws
        -> ExitStatus
    {
        let leader =
            reply.leader.map { "; \(machines.describe(.init(leader: $0, term: reply.term)))" }
            ?? ""
        try console.write(outcome + leader + "\n")
        return .done
    }
}
