internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

extension LogLine {
    static func commandStarted(_ name: String, _ process: UInt32, _ term: Term) -> LogLine {
        LogLine(
            .info, "commandStarted",
            [.term(term), .text("command", name), .number("pid", UInt64(process))],
            "started \(name) (pid \(process)): holds the lease of term \(term)")
    }

    static func leaseAbandoned(_ name: String, in term: Term, leaseLeft: Duration) -> LogLine {
        LogLine(
            .warning, "leaseAbandoned", [.term(term), .text("command", name)],
            "was replaced as the leader of term \(term) with \(leaseLeft.milliseconds) ms of its "
                + "lease left, and gives up \(name) at once. If this machine was frozen, the "
                + "service may have run on two machines for a moment; check the hypervisor's log. "
                + "Otherwise, check whether a firewall rejects the followers' packets")
    }

    static func standbyStarted(_ name: String, _ process: UInt32) -> LogLine {
        LogLine(
            .info, "standbyStarted", [.text("command", name), .number("pid", UInt64(process))],
            "started \(name) (pid \(process)) as a standby")
    }

    static func standbyReady(_ name: String, after duration: Duration) -> LogLine {
        LogLine(
            .info, "standbyReady", [.text("command", name), .duration("warming", duration)],
            "\(name) asks to lead, \(duration.milliseconds) ms after its start")
    }

    static func standbyWarmUpIsSlow(_ name: String, _ duration: Duration) -> LogLine {
        LogLine(
            .warning, "standbySlow", [.text("command", name), .duration("warming", duration)],
            "\(name) has not asked to lead within \(duration.milliseconds / 1_000) s; with --standby, "
                + "it must run raftctl lead or send POST /lead")
    }

    static func commandStartBlocked(_ name: String, _ problem: String) -> LogLine {
        LogLine(
            .warning, "commandMissing", [.text("command", name), .detail(problem)],
            "will not be able to start \(name) if this peer leads: \(problem)")
    }

    static func commandStartUnblocked(_ name: String) -> LogLine {
        LogLine(
            .info, "commandFound", [.text("command", name)],
            "will be able to start \(name) again if this peer leads")
    }

    static func commandCannotStart(_ name: String, _ failure: StartFailure) -> LogLine {
        LogLine(
            .error, "commandCannotStart", [.text("command", name), .detail("\(failure)")],
            "cannot start \(name): \(failure); retrying, at most every 10 s")
    }

    static func processCannotBeKilled(_ name: String, _ process: UInt32, _ reason: String)
        -> LogLine
    {
        LogLine(
            .error, "commandCannotEnd", [.text("command", name), .number("pid", UInt64(process))],
            "cannot end process \(process) of \(name): \(reason)")
    }

    static func commandSurvivedKill(_ name: String, _ reason: String) -> LogLine {
        LogLine(
            .error, "commandLingers",
            [.text("command", name)] + (reason.isEmpty ? [] : [.detail(reason)]),
            "\(name) was killed, but \(CommandRun.describeSurvivingProcesses(reason)); hands over, and starts nothing "
                + "here until they are gone")
    }

    static func commandMayRemain(_ name: String) -> LogLine {
        LogLine(
            .warning, "commandMayRemain", [.text("command", name)],
            "\(name) may have left work running outside its control group, so the next leader "
                + "waits until the lease has expired. Check that the service has ended here")
    }

    static func systemdSilent(_ name: String) -> LogLine {
        LogLine(
            .warning, "systemdSilent", [.text("command", name)],
            "systemd does not answer, so \(name) cannot be started or stopped here. If systemd "
                + "is not just reloading, reboot this machine")
    }

    static var systemdAnswers: LogLine {
        LogLine(.info, "systemdAnswers", [], "systemd answers again")
    }

    static func commandSuspended(_ name: String, _ process: UInt32) -> LogLine {
        LogLine(
            .warning, "commandStopped", [.text("command", name), .number("pid", UInt64(process))],
            "a signal has stopped process \(process) of \(name); to let it continue, run "
                + "kill -CONT \(process)")
    }

    static func commandResumed(_ name: String) -> LogLine {
        LogLine(.info, "commandResumed", [.text("command", name)], "\(name) continues")
    }

    static func commandEnded(
        _ settings: CommandSettings, _ end: CommandEnd,
        then reaction: FailureReaction?
    ) -> LogLine {
        let retry = settings.plan.service == .nothing ? "adding it again" : "restarting"
        let consequence =
            switch reaction {
            case nil: ""
            case .restart(let backoff): "; \(retry) in \(backoff.milliseconds) ms"
            case .resign: "; hands over the leadership"
            case .exit: "; stops raftd as well"
            }
        var fields = [LogField.text("command", settings.name), .reason(end.reason.rawValue)]
        if let status = end.exit?.shellExitStatus {
            fields.append(.number("status", UInt64(status)))
        }
        let isUnitKilled = settings.plan.service == .units && end.exit == .signal(9)
        let isExpected = reaction == nil || end.reason == .shutdown
        return LogLine(
            isExpected && !isUnitKilled ? .info : .warning, "commandEnded", fields,
            "\(settings.name) \(end.description(under: settings.plan))\(consequence)")
    }

    /// Returns the phrase for the log that says how many health checks have failed in a row.
    private static func describeConsecutiveFailures(_ count: UInt32) -> String {
        // `raftctl init` and `join` search the journal for the last two phrases.
        switch count {
        case 0: "which does not count during a pause or the start period (--check-grace)"
        case 1: "once"
        default: "\(count) times in a row"
        }
    }

    static func healthCheckFinished(
        _ settings: CommandSettings, _ result: HealthCheckResult, isExtraCheck: Bool = false
    ) -> LogLine {
        let name = settings.name
        // A check of `localhost` says nothing about the floating address.
        let check =
            settings.plan.service == .nothing ? "the check of this machine" : "the check of \(name)"
        return switch result {
        case .passing:
            LogLine(
                .info, "commandHealthy", [.text("command", name)], "\(check) passes")
        case .failing(let count, let failure, let output):
            LogLine(
                .warning, "commandUnhealthy",
                [.text("command", name), .number("failures", UInt64(count))]
                    + (output.isEmpty ? [] : [.text("output", output)]),
                "\(check) \(describe(failure)), "
                    + (isExtraCheck
                        ? "which counts only at the next --check-interval"
                        : describeConsecutiveFailures(count))
                    + (output.isEmpty ? "" : ": \(output)")
                    + (failure == .tookTooLong ? "; \(CommandReport.checkTimeoutAdvice)" : ""))
        }
    }

    /// Returns the phrase for the log that says how a health check or a clean-up failed, such as
    /// `took too long`.
    static func describe(_ failure: TaskFailure) -> String {
        switch failure {
        case .ended(let end): "\(end)"
        case .tookTooLong: "took too long"
        case .couldNotStart(let number):
            "could not be started: \(StartFailure.refused(errno: number))"
        }
    }

    static func cleanupFailed(_ problem: String) -> LogLine {
        LogLine(.error, "cleanupFailed", [], "the cleanup \(problem)")
    }

    static func signalReceived(_ signal: ServerSignal, hasKeys: Bool) -> LogLine {
        let consequence =
            switch signal {
            case .terminate, .interrupt: "stopping"
            case .hangUp where hasKeys: "reading the configuration and the key file again"
            case .hangUp: "reading the configuration again"
            case .user1, .user2: "nothing to do"
            }
        return LogLine(
            .info, "signalReceived", [.text("signal", signal.rawValue)],
            "received \(signal.rawValue), \(consequence)")
    }

    static var shutdownDelayed: LogLine {
        LogLine(
            .info, "shutdownDelayed", [],
            "the leader is stopping the service and needs a majority for that, so this peer "
                + "exits afterwards")
    }

    static func hookFailed(_ reason: String) -> LogLine {
        LogLine(
            .error, "hookFailed", [.detail(reason)],
            "cannot run the command of --on-change: \(reason)")
    }

    static func hookEndedWithError(_ failure: String) -> LogLine {
        LogLine(
            .error, "hookFailed", [.detail(failure)],
            "the command of --on-change \(failure); it will not run again until the leader changes")
    }

    static var cleanupSucceeded: LogLine {
        LogLine(.info, "cleanupSucceeded", [], "the cleanup was retried, and has succeeded")
    }

    static func guardStartFailed(_ reason: String) -> LogLine {
        LogLine(
            .error, "guardFailed", [.detail(reason)],
            "cannot start another guard: \(reason); retrying every second")
    }

    static func guardLost(running service: CommandSettings?) -> LogLine {
        let consequence = service?.plan.service == .nothing ? "is removed" : "has ended too"
        let event =
            service.map { "the guard of \($0.name) has ended, so \($0.name) \(consequence)" }
            ?? "the guard has ended; it had nothing to stop"
        return LogLine(
            .error, "guardLost", [],
            "\(event). If nobody has killed raftd-guard, run journalctl -k to see whether the "
                + "kernel has done so for lack of memory")
    }
}

extension HealthCheckResult {
    /// The reason why the health check failed, or `nil` if it passed.
    var failure: ServiceError? {
        guard case .failing(_, let failure, let output) = self else { return nil }
        return ServiceError(failure, output: output)
    }
}

extension ServiceError {
    /// Describes a failed health check briefly enough to fit into a reply to a client.
    init(_ failure: TaskFailure, output: String) {
        self.init(
            LogLine.describe(failure),
            checkOutput: output.isEmpty ? nil : output.truncatedAtStart(toBytes: 160))
    }
}

extension LogLine {
    /// Returns a log line saying that the service cannot use the store, because its socket cannot
    /// be created.
    static func storeSocketFailed(_ reason: String) -> LogLine {
        LogLine(
            .error, "socketFailed", [.detail(reason)],
            "the command cannot use the store: \(reason)")
    }

    static var socketRestored: LogLine {
        LogLine(
            .warning, "socketRestored", [],
            "created the store's socket again, because it was gone; exclude it from jobs that delete old files"
        )
    }
}
