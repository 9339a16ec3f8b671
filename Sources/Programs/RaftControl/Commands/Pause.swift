internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftVerdict
internal import RaftWire

extension Command {
    /// The `raftctl pause` command, which suspends the leader's supervision of the service.
    ///
    /// The operator can then stop and start the service by hand.
    static let pause = Command(
        syntax: CommandSyntax(
            "pause", "leave the service to the operator until resume",
            explanation: """
                Type this on the leader's machine; elsewhere it exits with 1. The leader then runs no
                health check, ignores preempt, and keeps its address. You can stop and start its unit by
                hand. The peer never starts the unit, even after a restart, until raftctl resume or until
                it sees another leader.

                The lease holds as ever, and transfer and drain work. This needs the rights of drain.
                """,
            examples: ["raftctl pause && systemctl stop app && migrate && raftctl resume"])
    ) { context in
        try context.console.write(lines: [
            "\(context.setPaused(true)) is paused until raftctl resume.",
            "If this machine dies or is cut off, or its raftd stops, another one takes over and starts "
                + "the service. To prevent that, drain the others, and undrain them afterwards.",
        ])
        return .done
    }

    /// The `raftctl resume` command, which ends a `raftctl pause`.
    static let resume = Command(
        syntax: CommandSyntax(
            "resume", "end a pause",
            explanation: """
                Takes back raftctl pause on this machine. The leader starts its unit if that is stopped,
                and the health check gets a new grace. Exits with 1 unless this machine leads.
                """,
            examples: ["raftctl resume && raftctl wait --ready"])
    ) { context in
        try context.console.write("\(context.setPaused(false)) is no longer paused.\n")
        return .done
    }
}

extension CommandContext {
    /// Tells the leader to pause or resume its supervision of the service, and returns the name of
    /// the leader's machine.
    ///
    /// It is an error if the leader is not on this machine.
    fileprivate func setPaused(_ isPaused: Bool) throws -> String {
        let client = try makeClient()
        let context = withDefaultTimeout(.seconds(2))
            .extendingDefaultTimeout(forElectionTimeouts: 2, of: client.configuration.timing)
        let (found, view) = try client.waitForLeader(until: context.deadline)
        guard let leader = found?.leader else {
            throw CommandError(context.healthSummary(of: view))
        }
        let name = view.machines.namesJoinedByAnd([leader])
        guard
            (try? withFreshDeadline.localPeerIDs(client, named: nil, suggesting: ""))?.contains(
                leader) == true
        else {
            let host = client.configuration.peer(leader)?.address.host ?? name
            throw CommandError(
                "the leader is on \(host), "
                    + (isPaused ? "so type this there" : "which is in charge of the service"))
        }
        _ = try context.withFreshDeadline.sendAndThrowIfRefused(
            .pause(isPaused), to: leader, client)
        return name
    }
}
