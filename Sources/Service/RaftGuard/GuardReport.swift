package import Raft

/// A report that the guard process sends to `raftd`.
///
/// The term zero refers to a standby, which is a command that runs without a lease until its peer
/// leads.
package enum GuardReport: Hashable, Sendable {
    /// The guard is ready to start the service, and has cleaned up anything that a previous guard
    /// left behind.
    case ready

    /// systemd has been asked to start the units, or is restarting one of them.
    case activating(Term)

    /// A unit has crashed, but the run continues because systemd is restarting the unit.
    case crashed(Term, CommandEnd)

    /// The guard is stopping the units on its own, because a unit has ended or a floating address
    /// was lost.
    case deactivating

    /// This machine has gained, renewed or released the floating addresses.
    ///
    /// The guard sends this report after every renewal.
    case address(isHeld: Bool)

    /// The service is running, because its command could be executed or all of its units are
    /// active.
    ///
    /// `process` is the id of the main process, or 0 if there is none.
    case started(Term, process: UInt32)

    /// The command could not be started, for the reason in `errno`.
    ///
    /// `because` has an explanation if the error number alone would be misleading.
    case cannotStart(Term, errno: UInt32, because: String = "")

    /// All processes of the service have exited, and the cleanup is starting.
    case cleaning(Term)

    /// All processes of the service have exited, and the cleanup, if there is one, has run.
    case ended(Term, CommandEnd)

    /// The guard cannot kill a process of the command, for the reason in `errno`.
    ///
    /// Usually the process runs with other privileges than the guard. Each process is reported only
    /// once.
    case cannotEnd(process: UInt32, errno: UInt32)

    /// The service was killed a second ago, but a part of it has still not exited, for the given
    /// reason.
    case lingers(Term, because: String = "")

    /// A signal such as SIGSTOP has suspended this process of the command.
    ///
    /// The process is `nil` if no process is suspended any longer.
    case stopped(process: UInt32?)

    /// The health check has failed, or has begun to pass.
    case checked(CheckResult)

    /// The cleanup has failed or timed out.
    case cleanupFailed(TaskFailure)

    /// The retry of a cleanup has finished, and none of its processes is left.
    case repeated(hasSucceeded: Bool)
}

extension GuardReport: GuardLine {
    /// The report encoded as a line of text, without the trailing line feed.
    package var line: String {
        switch self {
        case .ready: "ready"
        case .deactivating: "deactivating"
        case .activating(let term): "activating \(term)"
        case .address(let isHeld): isHeld ? "address-held" : "address-released"
        case .started(let term, let process): "started \(term) \(process)"
        case .cannotStart(let term, let number, let words):
            "cannot-start \(term) \(number) \(word(words))"
        case .cleaning(let term): "cleaning \(term)"
        case .ended(let term, let end): "ended \(term) \(words(for: end))"
        case .crashed(let term, let end): "crashed \(term) \(words(for: end))"
        case .cannotEnd(let process, let number): "cannot-end \(process) \(number)"
        case .lingers(let term, let words): "lingers \(term) \(word(words))"
        case .stopped(let process): "stopped \(process.map { "\($0)" } ?? "none")"
        case .checked(.passing): "passing"
        case .checked(.failing(let count, let failure, let output)):
            "failing \(count) \(word(failure)) \(word(output))"
        case .cleanupFailed(let failure): "cleanup-failed \(word(failure))"
        case .repeated(let hasSucceeded): hasSucceeded ? "repeat-succeeded" : "repeat-failed"
        }
    }

    /// Parses a line that has no trailing line feed, or returns `nil` if the line is not a valid
    /// report.
    package init?(line: Substring) {
        var words = Words(line)
        guard let report = Self.read(&words), words.isAtEnd else { return nil }
        self = report
    }

    private static func read(_ words: inout Words) -> GuardReport? {
        switch words.next() {
        case "ready": return .ready
        case "deactivating": return .deactivating
        case "activating": return words.number().map { .activating(Term($0)) }
        case "address-held": return .address(isHeld: true)
        case "address-released": return .address(isHeld: false)
        case "passing": return .checked(.passing)
        case "repeat-succeeded": return .repeated(hasSucceeded: true)
        case "repeat-failed": return .repeated(hasSucceeded: false)
        case "lingers":
            guard let term = words.number(), let reason = words.text() else { return nil }
            return .lingers(Term(term), because: reason)
        case "stopped":
            if words.peek == "none" { return words.next().map { _ in .stopped(process: nil) } }
            return words.small().map { .stopped(process: $0) }
        case "started": return words.termAndNumber().map { .started($0, process: $1) }
        case "cleaning": return words.number().map { .cleaning(Term($0)) }
        case "cannot-start":
            guard let (term, number) = words.termAndNumber(), let reason = words.text() else {
                return nil
            }
            return .cannotStart(term, errno: number, because: reason)
        case "cannot-end":
            guard let process = words.small(), let number = words.small() else { return nil }
            return .cannotEnd(process: process, errno: number)
        case "ended": return words.termAndEnd().map { .ended($0, $1) }
        case "crashed": return words.termAndEnd().map { .crashed($0, $1) }
        case "failing":
            guard let count = words.small(), let failure = words.failure(),
                let output = words.text()
            else { return nil }
            return .checked(.failing(inARow: count, failure, output: output))
        case "cleanup-failed": return words.failure().map { .cleanupFailed($0) }
        case _: return nil
        }
    }
}

private func words(for end: CommandEnd) -> String {
    "\(end.reason.rawValue) \(word(end.exit))"
        + (end.leavesOthers ? " leaving-others" : "")
        + (end.cause.isEmpty ? "" : " \(word(end.cause))")
}

private func word(_ end: ProcessEnd?) -> String {
    switch end {
    case nil: "none"
    case .status(let status): "status:\(status)"
    case .signal(let number): "signal:\(number)"
    }
}

private func word(_ failure: TaskFailure) -> String {
    switch failure {
    case .ended(let end): word(end)
    case .tookTooLong: "late"
    case .couldNotStart(let number): "errno:\(number)"
    }
}

private func word(_ text: String) -> String { Array(text.utf8).hexadecimal }

extension Words {
    fileprivate mutating func termAndNumber() -> (Term, UInt32)? {
        guard let term = number(), let number = small() else { return nil }
        return (Term(term), number)
    }

    fileprivate mutating func termAndEnd() -> (Term, CommandEnd)? {
        guard let term = number(),
            let reason = next().flatMap({ CommandEnd.Reason(rawValue: String($0)) }),
            let exit = end()
        else { return nil }
        let leavesOthers = peek == "leaving-others"
        if leavesOthers { _ = next() }
        guard let cause = isAtEnd ? "" : text() else { return nil }
        let result = CommandEnd(exit, because: reason, leavingOthers: leavesOthers, cause: cause)
        return (Term(term), result)
    }

    /// Reads a word that says how a process ended, such as `status:1` or `signal:9`.
    ///
    /// The result is `.some(nil)` for the word `none`, and `nil` for a malformed word.
    fileprivate mutating func end() -> ProcessEnd?? {
        if peek == "none" { return next().map { _ in nil } }
        switch numbered() {
        case ("status", let number)?: return .status(number)
        case ("signal", let number)?: return .signal(number)
        case _: return nil
        }
    }

    fileprivate mutating func failure() -> TaskFailure? {
        switch peek {
        case "late"?: return next().map { _ in .tookTooLong }
        case let word? where word.hasPrefix("errno:"):
            return numbered().map { .couldNotStart(errno: $0.1) }
        case _: return end()?.flatMap { TaskFailure($0) }
        }
    }

    /// Reads a word that consists of a label and a number, such as `status:1`.
    private mutating func numbered() -> (Substring, UInt32)? {
        let parts = next()?.split(separator: ":", omittingEmptySubsequences: false) ?? []
        guard parts.count == 2, let number = UInt32(parts[1]) else { return nil }
        return (parts[0], number)
    }
}
