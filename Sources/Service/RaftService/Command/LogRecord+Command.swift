internal import Raft
internal import RaftGuard
internal import RaftServer

extension LogRecord {
    static func commandStarted(_ name: String, _ process: UInt32, _ term: Term) -> LogRecord {
        LogRecord(
            .info, "commandStarted",
            [.term(term), .text("command", name), .number("pid", UInt64(process))],
            "started \(name) (pid \(process)): holds the lease of term \(term)")
    }

    static func standbyStarted(_ name: String, _ process: UInt32) -> LogRecord {
        LogRecord(
            .info, "standbyStarted", [.text("command", name), .number("pid", UInt64(process))],
            "started \(name) (pid \(process)) as a standby")
    }

    static func standbyReady(_ name: String, after span: Duration) -> LogRecord {
        LogRecord(
            .info, "standbyReady", [.text("command", name), .span("warming", span)],
            "\(name) asks to lead, \(span.milliseconds) ms after its start")
    }

    static func standbySlow(_ name: String, _ span: Duration) -> LogRecord {
        LogRecord(
            .warning, "standbySlow", [.text("command", name), .span("warming", span)],
            "\(name) has not asked to lead within \(span.milliseconds / 1_000) s; with --standby, "
                + "it must run raftctl lead or send POST /lead")
    }

    static func commandMissing(_ name: String, _ problem: String) -> LogRecord {
        LogRecord(
            .warning, "commandMissing", [.text("command", name), .detail(problem)],
            "will not be able to start \(name) if this peer leads: \(problem)")
    }

    static func commandCannotStart(_ name: String, _ failure: StartFailure) -> LogRecord {
        LogRecord(
            .error, "commandCannotStart", [.text("command", name), .detail("\(failure)")],
            "cannot start \(name): \(failure); retrying, at most every 10 s")
    }

    static func commandCannotEnd(_ name: String, _ process: UInt32, _ reason: String) -> LogRecord {
        LogRecord(
            .error, "commandCannotEnd", [.text("command", name), .number("pid", UInt64(process))],
            "cannot end process \(process) of \(name): \(reason)")
    }

    static func commandLingers(_ name: String, _ reason: String) -> LogRecord {
        LogRecord(
            .error, "commandLingers",
            [.text("command", name)] + (reason.isEmpty ? [] : [.detail(reason)]),
            "\(name) was killed, but \(CommandRun.remainder(reason)); hands over, and starts nothing "
                + "here until that is gone")
    }

    static func commandStopped(_ name: String, _ process: UInt32) -> LogRecord {
        LogRecord(
            .warning, "commandStopped", [.text("command", name), .number("pid", UInt64(process))],
            "a signal has stopped process \(process) of \(name); to let it continue, type "
                + "kill -CONT \(process)")
    }

    static func commandResumed(_ name: String) -> LogRecord {
        LogRecord(.info, "commandResumed", [.text("command", name)], "\(name) continues")
    }

    static func commandEnded(
        _ settings: CommandSettings, _ end: CommandEnd, then next: CommandHistory.Consequence?
    ) -> LogRecord {
        let consequence =
            switch next {
            case nil: ""
            case .restart(let pause): "; restarting in \(pause.milliseconds) ms"
            case .resign: "; hands over the leadership"
            case .exit: "; stops raftd as well"
            }
        var fields = [LogField.text("command", settings.name), .reason(end.reason.rawValue)]
        if let status = end.exit?.statusOfShell { fields.append(.number("status", UInt64(status))) }
        return LogRecord(
            next == nil ? .info : .warning, "commandEnded", fields,
            "\(settings.name) \(end.description(askedBy: settings.plan.stopSignal))\(consequence)")
    }

    static func commandChecked(_ name: String, _ result: CheckResult) -> LogRecord {
        switch result {
        case .passing:
            LogRecord(
                .info, "commandHealthy", [.text("command", name)], "the check of \(name) passes")
        case .failing(let count, let failure, let output):
            LogRecord(
                .warning, "commandUnhealthy",
                [.text("command", name), .number("failures", UInt64(count))]
                    + (output.isEmpty ? [] : [.text("output", output)]),
                "the check of \(name) \(text(failure)), \(count) times in a row"
                    + (output.isEmpty ? "" : ": \(output)"))
        }
    }

    static func text(_ failure: TaskFailure) -> String {
        switch failure {
        case .ended(let end): "\(end)"
        case .tookTooLong: "took too long"
        case .couldNotStart(let number):
            "could not be started: \(StartFailure.refused(errno: number))"
        }
    }

    static func cleanupFailed(_ problem: String) -> LogRecord {
        LogRecord(.error, "cleanupFailed", [], "the clean-up \(problem)")
    }

    static func signalReceived(_ signal: ServerSignal, hasKeys: Bool) -> LogRecord {
        let consequence =
            switch signal {
            case .terminate, .interrupt: "stopping"
            case .hangUp where hasKeys: "reading the configuration and the key file again"
            case .hangUp: "reading the configuration again"
            case .user1, .user2: "nothing to do"
            }
        return LogRecord(
            .info, "signalReceived", [.text("signal", signal.rawValue)],
            "received \(signal.rawValue), \(consequence)")
    }

    static func hookFailed(_ reason: String) -> LogRecord {
        LogRecord(
            .error, "hookFailed", [.detail(reason)],
            "cannot run the command of --on-change: \(reason)")
    }

    static var cleanupSucceeded: LogRecord {
        LogRecord(.info, "cleanupSucceeded", [], "the clean-up was repeated, and has succeeded")
    }

    static func guardFailed(_ reason: String) -> LogRecord {
        LogRecord(
            .error, "guardFailed", [.detail(reason)],
            "cannot start another guard of the command: \(reason); retrying every second")
    }

    static func guardLost(running command: String?) -> LogRecord {
        LogRecord(
            .error, "guardLost", [],
            command.map { "the guard of \($0) has ended, and \($0) with it" }
                ?? "the guard has ended; no command was running")
    }
}

extension CheckResult {
    /// Why the check failed, short enough for a reply to a client; `nil` if it passed.
    var failure: String? {
        guard case .failing(_, let failure, let output) = self else { return nil }
        return LogRecord.text(failure) + (output.isEmpty ? "" : ": \(output.prefix(80))")
    }
}

extension LogRecord {
    /// The guarded command cannot reach the store.
    static func socketFailed(_ reason: String) -> LogRecord {
        LogRecord(
            .error, "socketFailed", [.detail(reason)],
            "the command cannot use the store: \(reason)")
    }

    static var socketRestored: LogRecord {
        LogRecord(
            .warning, "socketRestored", [],
            "made the store's socket again, because it was gone; keep cleaning jobs away from it")
    }
}
