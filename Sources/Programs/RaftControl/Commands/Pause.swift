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
            "pause", "let you stop and start the service by hand, without a failover",
            explanation: """
                Lets you stop and start the service's unit by hand without causing a failover, for
                example to migrate its data. Run it on the leader's machine, and run raftctl resume
                when you are done.

                While the leader is paused, it runs no health check and never starts the unit. It
                keeps the floating address, and does not hand over to a preferred machine. The pause
                survives a restart of the peer, but ends if the peer sees another leader.

                A pause does not prevent every failover. If this machine dies or is cut off, it
                still loses its lease, and another machine starts the service. raftctl transfer and
                raftctl drain also still work.

                Exits with 1 unless this machine is the leader. If the cluster has keys, this
                command needs the key file.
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
            "resume", "end a pause, so that the cluster manages the service again",
            explanation: """
                Ends a raftctl pause, so that the cluster manages the service again. Run it on the
                leader's machine. The leader starts the unit if it is stopped, and runs the health
                check again, with a new start period (--check-grace).

                Exits with 1 unless this machine is the leader.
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
                    + (isPaused ? "so run this there" : "which is in charge of the service"))
        }
        _ = try context.withFreshDeadline.sendAndThrowIfRefused(
            .pause(isPaused), to: leader, client)
        return name
    }
}
