internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftConfiguration
package import RaftControlKit
internal import RaftGuard
internal import RaftPOSIX
internal import RaftVerdict
internal import RaftWire

extension Command {
    /// The `raftctl pause` command, which suspends the leader's supervision of the service.
    ///
    /// The operator can then stop and start the service by hand.
    package static let pause = Command(
        syntax: CommandSyntax(
            "pause", "let you stop and start the service by hand, without a failover",
            explanation: """
                Lets you stop and start your server by hand without causing a failover, for example
                to migrate its data. Run it on the leader's machine, and run raftctl resume when you
                are done.

                A paused leader keeps the floating address, and never starts a unit. It hands over
                neither to a preferred machine nor because the service cannot start. The pause
                survives a restart of the peer, but ends if the peer sees another leader.

                Once you have stopped a unit, no machine starts it until you resume, transfer or
                drain. If this machine is lost meanwhile, the next leader is paused too.

                With --check-on all, the health check goes on, and raftctl check reports its result.
                A pause turns off any other check, and any check that runs as root.

                During a pause, the leader changes only in these cases:

                  - This machine dies or shuts down, or its raftd stops.
                  - It hangs, is cut off, or loses the floating address's network.
                  - You run raftctl transfer, or drain this machine.
                  - It was drained before the pause, and finds a successor later.
                  - You remove it from the cluster, or make it a witness.
                  - Its data directory turns out to be an old copy.
                  - The service is a command, and ends under --on-exit resign, which init sets.
                  - Under --on-exit exit, a command ends, or the service cannot be started.

                Exits with 1 unless this machine is the leader. If the cluster has keys, this
                command needs the key file.
                """,
            examples: [
                "raftctl pause && systemctl stop app && migrate &&",
                "  systemctl start app && raftctl resume",
            ])
    ) { context in
        let client = try context.makeClient()
        let (name, report) = try context.setPaused(true, client)
        let command = report?.command
        let lines = [
            "\(name) is paused until you run: \(client.configuration.raftctl("resume"))",
            command?.check?.noticeAfterPause,
            command?.commandEndInPause.flatMap(ExitPolicy.init)?.noticeAfterPause,
            report?.isDrained == true
                ? "This machine is drained, so it still hands over as soon as another one can take "
                    + "over. To prevent that, undrain it."
                : nil,
            noticeAboutTakeover(of: command),
        ]
        try context.console.write(lines: lines.compactMap(\.self))
        return .done
    }

    /// The `raftctl resume` command, which ends a `raftctl pause`.
    package static let resume = Command(
        syntax: CommandSyntax(
            "resume", "end a pause, so that the cluster manages the service again",
            explanation: """
                Ends a raftctl pause, so that the cluster manages the service again. Run it on any
                machine. The leader starts its unit if that is stopped. If only an address
                moves, start your server yourself first; this command then waits up to 2 s for its
                check to pass. Failed checks count again after a new start period (--check-grace).

                Exits with 1 if another machine has taken over, and is not paused.
                """,
            examples: ["raftctl resume && raftctl wait --ready"])
    ) { context in
        let (name, report) = try context.setPaused(false, context.makeClient())
        try context.console.write("\(name) is no longer paused.\n")
        if report?.command?.check == .failing {
            context.console.printNotice(
                "the last health check on \(name) has failed; start your server there, unless you "
                    + "just have")
        }
        return .done
    }
}

private func noticeAboutTakeover(of command: CommandReport?) -> String {
    let loss = "If this machine dies, hangs or is cut off, or its raftd stops, another one"
    if let command, !command.isAddressOnly, command.commandEndInPause == nil {
        return "\(loss) takes over. It starts the service only if you have not stopped it here "
            + "with systemctl stop."
    }
    let takeover =
        command?.isAddressOnly == true ? "takes the address" : "takes over and starts the service"
    return "\(loss) \(takeover). To prevent that, drain the others, and undrain them afterwards."
}

extension CommandContext {
    /// Tells the leader to pause or resume its supervision of the service, and returns the name of
    /// the leader's machine and its report afterwards.
    ///
    /// It is an error if the leader is on another machine, unless that leader has a pause to end.
    fileprivate func setPaused(_ isPaused: Bool, _ client: ClusterClient) throws -> (
        name: String, StateReport?
    ) {
        let context = withDefaultTimeout(.seconds(2))
            .extendingDefaultTimeout(forElectionTimeouts: 2, of: client.configuration.timing)
        let (found, view) = try client.waitForLeader(until: context.deadline)
        guard let leader = found?.leader else {
            throw CommandError(try context.healthSummary(of: view, client))
        }
        let name = view.machines.namesJoinedByAnd([leader])
        let localIDs =
            (try? withFreshDeadline.localPeerIDs(client, named: nil, suggesting: "")) ?? []
        let endsPause = !isPaused && view.report(of: leader)?.isPaused == true
        guard localIDs.contains(leader) || endsPause else {
            let host = client.presentAddress(of: leader)?.host ?? name
            throw CommandError(
                "the leader is on \(host), "
                    + (isPaused ? "so run this there" : "which is in charge of the service"))
        }
        _ = try context.withFreshDeadline.sendAndThrowIfRefused(
            .pause(isPaused), to: leader, client)
        let limit = Instant.now + HealthCheckPlan.quickChecksTime
        while true {
            let report = try? context.withFreshDeadline.fetchState(of: leader, client)
            guard !isPaused, report?.command?.isAwaitingPass == true, .now < limit else {
                return (name, report)
            }
            Poll.sleep(for: .milliseconds(25))
        }
    }
}

extension CommandReport {
    /// Whether only the address moves, and the server has not passed its check since the pause.
    fileprivate var isAwaitingPass: Bool { check == .failing || (check != nil && isUnchecked) }
}

extension CommandReport.CheckState {
    fileprivate var noticeAfterPause: String {
        self == .off
            ? "Until then, nothing is being checked here, so raftctl check will not see an outage."
            : "The health check goes on, but the address stays here even if the check fails."
    }
}

extension ExitPolicy {
    fileprivate var noticeAfterPause: String {
        let consequence =
            switch self {
            case .restart: "raftd starts it again here"
            case .resign: "the service still moves to another machine"
            case .exit: "raftd exits, and the service still moves to another machine"
            }
        return "A pause cannot keep a command stopped. If the command ends, \(consequence) "
            + "(--on-exit \(rawValue))."
    }
}
