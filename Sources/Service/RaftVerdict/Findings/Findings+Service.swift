internal import RaftCommandLine
internal import RaftClient
internal import RaftWire

// The findings about the service on the machine where it runs, or has just run.
extension Finding.Code {
    /// The leader has no service configured, although other peers do.
    package static let leaderLacksCommand = Finding.Code(
        "leaderLacksCommand", .outage
    ) {
        Sentence(
            "\($0.names) \($0.have) no \($0.missingOption), so \($0.setup == .address ? "the address is" : "the service runs") nowhere",
            remedy: $0.addingResumeAdvice(to: $0.giveSameOption))
    }

    /// A follower that may lead has no service configured, although other peers do.
    ///
    /// It holds up no rolling restart, because that is how a new command is rolled out.
    package static let commandMissing = Finding.Code("commandMissing", .fault, holdsRollout: false)
    {
        Sentence(
            "\($0.names) \($0.have) no \($0.missingOption), and cannot \($0.setup.keep)",
            remedy: $0.giveSameOption
        )
    }

    /// The service is failing on the leader.
    package static let serviceFails = Finding.Code(
        "serviceFails", .outage, causes: [.onSamePeers(.systemdSilent)], label: .failure("failing")
    ) {
        $0.pausedStartSentence ?? $0.addressFailureSentence ?? $0.lostGuardSentence
            ?? $0.unitFailureSentence
            ?? Sentence(
                "the service on \($0.names) \($0.detail)",
                remedy: $0.addingCheckTimeoutAdvice(to: $0.seeLog))
    }

    /// The leader's standby, a service that is started ahead of time, is not ready to work yet.
    package static let leaderWarming = Finding.Code(
        "leaderWarming", .outage
    ) {
        Sentence(
            "the service does not work yet, because its standby on \($0.names) is warming",
            remedy: $0.addingResumeAdvice(to: "wait"))
    }

    /// The service is not running on the leader, although it has not failed there.
    package static let serviceNotRunning = Finding.Code(
        "serviceNotRunning", .outage,
        causes: [
            .onSamePeers(
                .noLease, .cleanupFailed, .paused, .stateMachineBlocked, .stateMachineWarming,
                .systemdSilent)
        ]
    ) {
        Sentence(
            $0.setup == .address
                ? "\($0.names) leads, but does not hold the address at present"
                : "the service \($0.detail) on \($0.names) at present",
            remedy: "if that lasts, \($0.seeLog)")
    }

    /// The service runs on the leader, but has not passed its health check yet.
    ///
    /// It is a fault if the check has failed, and the start period is over.
    package static let unchecked = Finding.Code(
        "unchecked", .warning, holdsRollout: true, causes: [.onSamePeers(.paused)]
    ) {
        let error = $0.errors(\.uncountedCheckError?.description)
        guard $0.command?.isCheckOverdue == true else {
            return Sentence(
                "\($0.setup.program) has not passed its health check yet\(error)", remedy: "wait")
        }
        return Sentence(
            "\($0.setup.program) on \($0.names) fails its health check\(error)",
            remedy: $0.setup == .address
                ? "start or repair your server there"
                : "if it is only slow to start, raise --check-grace; otherwise, \($0.seeLog)")
    }

    /// The service runs on the only member, which cannot know whether it is in a crash loop.
    package static let unproven = Finding.Code("unproven", .fault) {
        Sentence(
            "the service is not proven yet on \($0.names), and may have failed before raftd restarted",
            remedy: "if that lasts, \($0.seeLog)")
    }

    /// The service cannot be stopped on a former leader, so it may be running twice.
    package static let stillStopping = Finding.Code(
        "stillStopping", .outage, label: .failure("stopping")
    ) {
        Sentence(
            "the service on \($0.names) has outlived its lease, and may run twice",
            remedy: "if that lasts, \($0.seeLog)")
    }

    /// systemd has not answered `raftd` for 10 s.
    package static let systemdSilent = Finding.Code(
        "systemdSilent", .warning, holdsRollout: true,
        detection: .peers { $0.command?.isSystemdSilent == true }
    ) {
        Sentence(
            "systemd does not answer on \($0.names), so the service cannot be started or stopped there\($0.lostMainProcess)",
            remedy: "wait if systemd is reloading; otherwise, reboot")
    }

    /// The operator has paused a peer with `raftctl pause`.
    package static let paused = Finding.Code(
        "paused", .warning, holdsRollout: true, label: .condition("paused"),
        detection: .peers { $0.isPaused }
    ) {
        Sentence(
            "\($0.names) \($0.are) paused\($0.effectOfPause)",
            remedy: "when the work is done, \($0.runResume)")
    }

    /// The service's `--cleanup` command has failed on a peer, and is being retried.
    package static let cleanupFailed = Finding.Code(
        "cleanupFailed", .fault, label: .failure("cleanup failed"),
        detection: .peers(groupedBy: { $0.command?.cleanupFailure })
    ) {
        Sentence("the cleanup on \($0.names) \($0.detail), and is being retried", remedy: $0.seeLog)
    }

    /// A peer's `--on-change` hook has failed, and has not succeeded since.
    package static let hookFailed = Finding.Code(
        "hookFailed", .warning, detection: .peers { $0.hasFailedHook }
    ) {
        Sentence(
            "the command of --on-change has failed on \($0.names)",
            remedy: "\($0.seeLog); after a fix, \(.raftctl("transfer")) runs it again")
    }

    /// The health check searches for processes, and finds those of the peer itself.
    package static let checkFindsPeer = Finding.Code(
        "checkFindsPeer", .fault, holdsRollout: false,
        detection: .peers { $0.command?.checkFindsPeer == true }
    ) {
        Sentence(
            "the health check on \($0.names) finds the processes of raftd itself, so it can pass although the service is down",
            remedy:
                "use a --check-command that sends a request, or pgrep -x with the program's name")
    }

    /// The service can start processes as another user, so `raftd` might not be permitted to kill them.
    ///
    /// This is only advice, because the service may never use that right.
    package static let mayEscape = Finding.Code(
        "mayEscape", .advice, detection: .peers { $0.command?.mayEscape == true }
    ) {
        Sentence(
            "\($0.names) \($0.have) CAP_SETUID without CAP_KILL, so workers of another user would outlive the lease",
            remedy: "add CAP_KILL to AmbientCapabilities= and CapabilityBoundingSet=")
    }
}

extension Wording {
    fileprivate var missingOption: String { setup == .address ? "--floating-ip" : "command" }

    fileprivate var giveSameOption: Remedy {
        "give raftd the same \(missingOption) there, or priority 0"
    }

    fileprivate var lostMainProcess: String {
        let hasEnded = peers.contains { view.report(of: $0)?.command?.mayBeDown == true }
        return hasEnded ? "; its main process has ended, so it may be down" : ""
    }

    fileprivate var runResume: Remedy {
        // All peers of the script are on this machine.
        let there = view.script == nil ? " there" : ""
        return "run \(.raftctl("resume", on: .mentioned))\(there)"
    }

    /// Adds `raftctl resume` to the remedy for an outage, if a pause keeps the leader from handing over.
    fileprivate func addingResumeAdvice(to remedy: Remedy) -> Remedy {
        guard let leader = view.leaderHeldByPause else { return remedy }
        let name = view.machines.name(of: leader.id)
        return
            "\(remedy); \(name) does not hand over while it is paused, so to let another machine take over, \(runResume)"
    }

    /// The message for a paused leader that cannot start the service, or `nil` in any other case.
    fileprivate var pausedStartSentence: Sentence? {
        guard let error = view.startErrorHeldByPause else { return nil }
        return Sentence(
            "\(names) cannot \(setup.take) (\(error.printable)), and does not hand over because it is paused",
            remedy: "fix that error or, to let another machine take over, \(runResume)")
    }

    fileprivate var effectOfPause: String {
        if command?.mayBeDown == true { return ", and the service may be down" }
        guard setup == .address else {
            return finding.severity == .outage ? ", and the service does not run" : ""
        }
        if finding.severity == .outage { return ", and does not hold the address" }
        return switch command?.check {
        case nil: ""
        case .off: ", and nothing is being checked there"
        case .pending, .passing, .failing: ", so a failing check does not move the address"
        }
    }

    /// The message for a leader that moves only the address, or `nil` in any other setup.
    fileprivate var addressFailureSentence: Sentence? {
        guard let command, command.isAddressOnly else { return nil }
        if command.check == .off, command.problem == .failsCheck {
            return Sentence(
                "the health check failed on \(names) before the pause\(errors(\.reason))",
                remedy: "once your server works, run \(.raftctl("resume", on: .mentioned)) there")
        }
        if command.isServerFailing { return failingServerSentence }
        let isRetrying = command.problem == .failsRepeatedly
        let event =
            isRetrying
            ? "has only just taken the address after several failures" : "cannot keep the address"
        let remedy = isRetrying ? seeLog : addingResumeAdvice(to: seeLog)
        return Sentence(
            "\(names) \(event)\(errors(\.lastFailure))",
            remedy: command.isProblemLostGuard ? findGuardKiller : remedy)
    }

    /// The message for a leader whose guard has died, or `nil` if the service has another problem.
    ///
    /// A lost guard does not move the service, so the operator may have to.
    fileprivate var lostGuardSentence: Sentence? {
        guard command?.isProblemLostGuard == true else { return nil }
        return Sentence(
            "the service on \(names) \(detail)",
            remedy:
                "\(findGuardKiller); if it goes on, move the service with \(.raftctl("transfer"))")
    }

    /// The message for a systemd unit that has ended, or `nil` if the service has another problem.
    ///
    /// The unit's own journal explains such a failure better than that of `raftd`.
    fileprivate var unitFailureSentence: Sentence? {
        guard let command, let failure = command.unitFailureInWords else { return nil }
        return Sentence(
            "\(command.unit?.printable ?? "the service") on \(names) \(failure.description)",
            remedy: "to see why, run \(.journal(of: [failure.unit])) there")
    }
}
