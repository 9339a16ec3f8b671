internal import RaftClient
internal import RaftWire

// The findings about followers that could not take over the service.
extension Finding.Code {
    /// None of the electable followers is able to start the service.
    package static let noSuccessor = Finding.Code(
        "noSuccessor", .fault, causes: [.onSamePeers(.checkFails, .stillStopping, .systemdSilent)]
    ) {
        let failure = $0.haveLostGuards ? Wording.guardWasKilled : "it fails"
        return $0.detail.isEmpty
            ? Sentence(
                "no other peer can \($0.setup.take), because \(failure) on \($0.names)\($0.lastFailures)",
                remedy: $0.fixAndTry)
            : Sentence(
                "no other peer can \($0.setup.take) (\($0.detail))", remedy: $0.fixAndTransfer)
    }

    /// A follower reports that it cannot start the service.
    package static let cannotStart = Finding.Code(
        "cannotStart", .warning,
        causes: [.onSamePeers(.noSuccessor, .standbysFail, .systemdSilent)],
        label: .failure("cannot start")
    ) {
        Sentence("\($0.names) cannot \($0.setup.take) (\($0.detail))", remedy: $0.fixAndTransfer)
    }

    /// The service failed on a follower when it last ran there.
    ///
    /// That is a fault if it leaves no machine to take over.
    package static let failedBefore = Finding.Code(
        "failedBefore", .warning, causes: [.onSamePeers(.noSuccessor)], label: .failure("failed")
    ) {
        Sentence($0.earlierFailure + $0.lastFailures, remedy: $0.fixAndTry)
    }

    /// A follower lacks something that a unit needs, but the start might still provide it.
    package static let mayNotStart = Finding.Code(
        "mayNotStart", .warning
    ) {
        Sentence(
            "\($0.names) may be unable to start the service (\($0.detail))",
            remedy:
                "fix that there, or show that the service works anyway with \(.raftctl("rehearse"))"
        )
    }

    /// The health check fails on a follower.
    package static let checkFails = Finding.Code(
        "checkFails", .warning, label: .failure("failing")
    ) { $0.failingServerSentence }

    /// A preferred machine's server failed its check while it had the address, and will get it back.
    package static let failedAsLeader = Finding.Code(
        "failedAsLeader", .warning
    ) {
        Sentence(
            "the health check failed on \($0.names) while the address was there, so the failback waits longer after each failure",
            remedy: "\($0.seeLog), fix the error, and then skip the wait with \($0.transfer)")
    }

    /// The leader will hand over to a peer with a higher priority.
    ///
    /// The detail is the remaining wait.
    package static let failbackDue = Finding.Code(
        "failbackDue", .advice, causes: [.onSamePeers(.systemdSilent)]
    ) {
        Sentence(
            "\($0.names) is preferred, so \($0.whatMoves) will move there in about \($0.detail)",
            remedy: "to move it now, run \($0.transfer); to prevent that, run \($0.drain)")
    }

    /// The leader keeps the service from a peer with a higher priority, for an unknown time.
    ///
    /// The detail says what has to happen first.
    package static let failbackBlocked = Finding.Code(
        "failbackBlocked", .advice, causes: [.onSamePeers(.systemdSilent)]
    ) {
        Sentence(
            "\($0.names) is preferred, but \($0.whatMoves) moves there only when \($0.detail)",
            remedy: "to prevent the move, run \($0.drain)")
    }

    /// The service fails on the leader, and a follower that might work has poor links.
    package static let passedOverForLinks = Finding.Code(
        "passedOverForLinks", .warning
    ) {
        Sentence(
            "\($0.setup.subject) does not move to \($0.names), whose links are too slow or lossy for a lease",
            remedy: "repair the network there, or try it anyway with \($0.transfer)")
    }

    /// The service fails on the leader, and `--on-exit restart` keeps it there.
    package static let passedOverForRestart = Finding.Code(
        "passedOverForRestart", .warning
    ) {
        let cause = "\($0.setup.subject) does not move to \($0.names), because"
        // The script has no way to pass --on-exit.
        guard $0.view.script == nil else {
            return Sentence(
                "\(cause) this demo restarts it on the leader",
                remedy: "move it with \($0.transfer)")
        }
        return Sentence(
            "\(cause) --on-exit restart keeps it where it fails",
            remedy: "move it with \($0.transfer), or change to --on-exit resign")
    }

    /// No follower is ready to take over, because the followers' standby services keep failing.
    package static let standbysFail = Finding.Code(
        "standbysFail", .fault
    ) {
        Sentence(
            "no standby is ready to take over, because it keeps failing on \($0.names)",
            remedy: $0.seeLog)
    }

    /// No follower is ready to take over, because the followers' standby services are still
    /// warming up.
    package static let standbysWarming = Finding.Code(
        "standbysWarming", .fault
    ) { _ in Sentence("no standby is ready to take over", remedy: "wait") }

    /// Only some of the peers run with `--standby`.
    package static let mixedStandbys = Finding.Code(
        "mixedStandbys", .advice
    ) {
        Sentence(
            "only some peers run with --standby",
            remedy: "add it on \($0.names), or the service starts cold there")
    }
}

extension Wording {
    /// The command that moves the service to the finding's first peer.
    ///
    /// Without `--to`, a transfer would choose a machine on which the service has not failed.
    fileprivate var transfer: AdvisedCommand { .raftctl("transfer", "--to", firstMachine) }

    fileprivate var drain: AdvisedCommand { .raftctl("drain", firstMachine) }

    fileprivate var whatMoves: String { view.serviceName == nil ? "the leadership" : setup.subject }

    fileprivate var firstMachine: String { peers.first.map(view.machines.argument) ?? "MACHINE" }

    static let guardWasKilled = "raftd's guard process was killed"

    /// Whether the last run on each of the finding's machines ended because the guard died.
    fileprivate var haveLostGuards: Bool {
        peers.allSatisfy { view.report(of: $0)?.command?.hasLostGuard == true }
    }

    fileprivate var lastFailures: String { haveLostGuards ? "" : errors(\.lastFailure) }

    /// What has happened when the service last ran on the finding's machines.
    fileprivate var earlierFailure: String {
        guard finding.severity >= .fault else {
            let ownFailure = setup == .address ? "a failure" : "it failed"
            let failure = haveLostGuards ? Self.guardWasKilled : ownFailure
            let work = setup == .address ? "held the address" : "run the service"
            return "\(names) \(have) not \(work) since \(failure) there"
        }
        let failure = haveLostGuards ? Self.guardWasKilled : "\(setup.program) failed"
        let lastRun = haveLostGuards ? "the service last ran" : "it last ran"
        let time = setup == .address ? "the address was last" : lastRun
        return "no other machine can take over, because \(failure) on \(names) when \(time) there"
    }

    /// The advice to repair the finding's machines, and to run the service on each of them.
    ///
    /// A preferred machine gets a transfer. A rehearsal would move the service back to the leader,
    /// and the failback would then interrupt the clients a third time.
    fileprivate var fixAndTry: Remedy {
        let preferredPeers = view.leaderReport.map { view.peersPreferred(to: $0.id) } ?? []
        let preferred = preferredPeers.map(\.id).first(where: peers.contains)
        let others = peers.filter { $0 != preferred }.map(view.machines.argument)
        var commands: [AdvisedCommand] = others.isEmpty ? [] : [.raftctl(["rehearse"] + others)]
        if let preferred {
            commands.append(.raftctl("transfer", "--to", view.machines.argument(for: preferred)))
        }
        if haveLostGuards { return "\(findGuardKiller), and then run \(commands)" }
        // A transfer does not wait to see whether the service works, so it is no test.
        let purpose = preferred == nil ? "test the fix" : "try it there again"
        return addingCheckTimeoutAdvice(
            to: "\(seeLog), fix the error, and then \(purpose) with \(commands)")
    }

    /// The advice for a machine that is known to be unable to start the service, which a rehearsal
    /// would skip.
    fileprivate var fixAndTransfer: Remedy {
        "fix that there; if this finding stays, test the fix with \(transfer)"
    }
}
