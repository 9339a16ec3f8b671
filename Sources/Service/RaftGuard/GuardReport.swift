package import Raft

/// A report of the guard to the daemon, on one line.
///
/// The term zero stands for a standby that has no lease yet.
package enum GuardReport: Hashable, Sendable {
    /// The guard can start a command, because everything that a lost guard left behind is cleaned
    /// up.
    case ready

    /// systemd has the order to start the units, or restarts one of them.
    case activating(Term)

    /// A unit has crashed, and the run goes on, because systemd restarts the unit.
    case crashed(Term, CommandEnd)

    /// The guard stops the units without an order, because one of them or the address is gone.
    case deactivating

    /// This machine has the floating addresses, or no longer; the guard reports each renewal.
    case address(isHeld: Bool)

    /// The command runs: its program exists and could be run, or all units are active.
    ///
    /// The process is 0 if there is none.
    case started(Term, process: UInt32)

    /// The command could not be started; `errno` has the reason.
    ///
    /// There are also words if the number alone would mislead.
    case cannotStart(Term, errno: UInt32, because: String = "")

    /// The command and everything that it started have ended, and the clean-up begins.
    case cleaning(Term)

    /// The command and everything that it started have ended; the clean-up, if any, has run.
    case ended(Term, CommandEnd)

    /// A process that the command started cannot be ended; `errno` has the reason.
    ///
    /// Mostly, the process runs with other rights. This is reported once for each process.
    case cannotEnd(process: UInt32, errno: UInt32)

    /// The command was killed a second ago, but a part of it is still there, for this reason.
    case lingers(Term, because: String = "")

    /// A signal has stopped this process of the command; `nil` if none is stopped any longer.
    case stopped(process: UInt32?)

    /// The health check has a different result than before.
    case checked(CheckResult)

    /// The clean-up has failed or took too long.
    case cleanupFailed(TaskFailure)

    /// A repeat of the clean-up has ended, and nothing is left of it.
    case repeated(hasSucceeded: Bool)
}

extension GuardReport: GuardLine {
    /// The line, without its line feed.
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

    /// Parses a line without its line feed; `nil` if it is not a report.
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

    /// How a process ended.
    ///
    /// The inner `nil` stands for "none", the outer one for a word that makes no
    /// sense.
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

    /// A word and its number, such as `status:1`.
    private mutating func numbered() -> (Substring, UInt32)? {
        let parts = next()?.split(separator: ":", omittingEmptySubsequences: false) ?? []
        guard parts.count == 2, let number = UInt32(parts[1]) else { return nil }
        return (parts[0], number)
    }
}
