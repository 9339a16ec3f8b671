package import Raft

/// A report that the guard process sends to `raftd`.
///
/// In a report about a standby, the term is zero. A standby is a command that runs without a lease
/// until its peer leads.
package enum GuardReport: Hashable, Sendable {
    /// The guard is ready to start the service, and has cleaned up anything that a previous guard
    /// left behind.
    case ready

    /// systemd has been asked to start the units, or is restarting one of them.
    case activating(Term)

    /// A unit has crashed, but the run continues because systemd is restarting the unit.
    case crashed(Term, CommandEnd)

    /// The guard is stopping the systemd units without an order from `raftd`, because a unit has
    /// ended or a floating address was lost.
    case deactivating

    /// During a pause, the operator has stopped a unit, or all units are active.
    case operatorStop(isStopped: Bool)

    /// The units were killed, and their work outside the control groups is not known to have ended.
    ///
    /// This report precedes `ended`.
    case workMayRemain

    /// systemd has not answered for 10 s, or answers again.
    ///
    /// If a run ends during the silence, the silence lasts until systemd has stopped the units.
    /// `raftd` must not order another start before that.
    case systemd(isSilent: Bool)

    /// A unit's main process has ended during the reported silence, but other work may remain.
    ///
    /// The guard repeats this report after each search for work.
    case mainProcessEnded

    /// This machine has gained, renewed or released the floating addresses.
    ///
    /// The guard sends this report after every renewal.
    case address(isHeld: Bool)

    /// Floating addresses had expired or were removed by another program, and have been added again.
    case addressesExpired(count: UInt32, first: String)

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

    /// The service has still not ended a second after it was killed.
    ///
    /// `because` describes what is holding it up.
    case lingers(Term, because: String = "")

    /// The command's process with this id was suspended by a signal such as SIGSTOP.
    ///
    /// The id is `nil` if no process is suspended any longer.
    case suspended(process: UInt32?)

    /// A health check that began at this time has failed, which dates an outage.
    ///
    /// This report precedes `checked`, and also comes in a grace period.
    case checkFailed(startedAt: Instant)

    /// A health check has failed while a pass is awaited, and no `checked` will say so.
    ///
    /// It was an extra check, or ran in the grace period. No decision depends on this report.
    case checkIgnored(TaskFailure, graceEnd: Instant, output: String = "")

    /// A health check that began at this time has passed, so the service worked then.
    ///
    /// This report comes for every pass. For the first one in a row, `checked` follows it.
    case checkPassed(startedAt: Instant)

    /// The health check has failed, or has begun to pass.
    case checked(HealthCheckResult)

    /// The cleanup has failed or timed out.
    case cleanupFailed(TaskFailure)

    /// The retry of a cleanup has finished, and none of its processes is left.
    case cleanupRetryEnded(hasSucceeded: Bool)
}

extension GuardReport: GuardMessage {
    /// The report encoded as a line of text, without the trailing line feed.
    package var line: String {
        switch self {
        case .ready: "ready"
        case .deactivating: "deactivating"
        case .operatorStop(let isStopped): isStopped ? "left-stopped" : "left-running"
        case .workMayRemain: "work-may-remain"
        case .mainProcessEnded: "main-process-ended"
        case .systemd(let isSilent): isSilent ? "systemd-silent" : "systemd-answers"
        case .activating(let term): "activating \(term)"
        case .address(let isHeld): isHeld ? "address-held" : "address-released"
        case .addressesExpired(let count, let first):
            "addresses-expired \(count) \(encodedWord(first))"
        case .started(let term, let process): "started \(term) \(process)"
        case .cannotStart(let term, let number, let detail):
            "cannot-start \(term) \(number) \(encodedWord(detail))"
        case .cleaning(let term): "cleaning \(term)"
        case .ended(let term, let end): "ended \(term) \(encodedWords(for: end))"
        case .crashed(let term, let end): "crashed \(term) \(encodedWords(for: end))"
        case .cannotEnd(let process, let number): "cannot-end \(process) \(number)"
        case .lingers(let term, let detail): "lingers \(term) \(encodedWord(detail))"
        case .suspended(let process): "stopped \(process.map { "\($0)" } ?? "none")"
        case .checkFailed(let start): "check-failed \(start.microseconds)"
        case .checkPassed(let start): "check-passed \(start.microseconds)"
        case .checkIgnored(let failure, let graceEnd, let output):
            "check-ignored \(encodedWord(failure)) \(graceEnd.microseconds) \(encodedWord(output))"
        case .checked(.passing): "passing"
        case .checked(.failing(let count, let failure, let output)):
            "failing \(count) \(encodedWord(failure)) \(encodedWord(output))"
        case .cleanupFailed(let failure): "cleanup-failed \(encodedWord(failure))"
        case .cleanupRetryEnded(let hasSucceeded):
            hasSucceeded ? "repeat-succeeded" : "repeat-failed"
        }
    }

    package static func parse(from words: inout WordScanner) -> GuardReport? {
        switch words.next() {
        case "ready": return .ready
        case "deactivating": return .deactivating
        case "left-stopped": return .operatorStop(isStopped: true)
        case "left-running": return .operatorStop(isStopped: false)
        case "work-may-remain": return .workMayRemain
        case "main-process-ended": return .mainProcessEnded
        case "systemd-silent": return .systemd(isSilent: true)
        case "systemd-answers": return .systemd(isSilent: false)
        case "activating": return words.readUInt64().map { .activating(Term($0)) }
        case "address-held": return .address(isHeld: true)
        case "address-released": return .address(isHeld: false)
        case "addresses-expired":
            guard let count = words.readUInt32(), let first = words.readText() else { return nil }
            return .addressesExpired(count: count, first: first)
        case "check-failed": return words.readInstant().map { .checkFailed(startedAt: $0) }
        case "check-passed": return words.readInstant().map { .checkPassed(startedAt: $0) }
        case "passing": return .checked(.passing)
        case "repeat-succeeded": return .cleanupRetryEnded(hasSucceeded: true)
        case "repeat-failed": return .cleanupRetryEnded(hasSucceeded: false)
        case "lingers":
            guard let term = words.readUInt64(), let reason = words.readText() else { return nil }
            return .lingers(Term(term), because: reason)
        case "stopped":
            if words.skip("none") { return .suspended(process: nil) }
            return words.readUInt32().map { .suspended(process: $0) }
        case "started": return words.readTermAndNumber().map { .started($0, process: $1) }
        case "cleaning": return words.readUInt64().map { .cleaning(Term($0)) }
        case "cannot-start":
            guard let (term, number) = words.readTermAndNumber(), let reason = words.readText()
            else {
                return nil
            }
            return .cannotStart(term, errno: number, because: reason)
        case "cannot-end":
            guard let process = words.readUInt32(), let number = words.readUInt32() else {
                return nil
            }
            return .cannotEnd(process: process, errno: number)
        case "ended": return words.readTermAndCommandEnd().map { .ended($0, $1) }
        case "crashed": return words.readTermAndCommandEnd().map { .crashed($0, $1) }
        case "failing":
            guard let count = words.readUInt32(), let failure = words.readTaskFailure(),
                let output = words.readText()
            else { return nil }
            return .checked(.failing(inARow: count, failure, output: output))
        case "check-ignored":
            guard let failure = words.readTaskFailure(), let graceEnd = words.readInstant(),
                let output = words.readText()
            else { return nil }
            return .checkIgnored(failure, graceEnd: graceEnd, output: output)
        case "cleanup-failed": return words.readTaskFailure().map { .cleanupFailed($0) }
        case _: return nil
        }
    }
}

private func encodedWords(for end: CommandEnd) -> String {
    "\(end.reason.rawValue) \(encodedWord(end.exit))"
        + (end.leftProcessesRunning ? " leaving-others" : "")
        + (end.hasStopTimedOut ? " timed-out" : "")
        + encodedWords(for: end.unit)
        + (end.cause.isEmpty ? "" : " \(encodedWord(end.cause))")
}

private func encodedWords(for unit: CommandEnd.UnitEnd?) -> String {
    guard let unit else { return "" }
    return " unit \(encodedWord(unit.name)) \(encodedWord(unit.event)) \(unit.isPlainExit ? 1 : 0)"
        + (unit.isClean ? " clean" : "")
}

private func encodedWord(_ end: ProcessEnd?) -> String {
    switch end {
    case nil: "none"
    case .status(let status): "status:\(status)"
    case .signal(let number): "signal:\(number)"
    }
}

private func encodedWord(_ failure: TaskFailure) -> String {
    switch failure {
    case .ended(let end): encodedWord(end)
    case .tookTooLong: "late"
    case .couldNotStart(let number): "errno:\(number)"
    }
}

private func encodedWord(_ text: String) -> String { Array(text.utf8).hexadecimal }

extension WordScanner {
    fileprivate mutating func readTermAndNumber() -> (Term, UInt32)? {
        guard let term = readUInt64(), let number = readUInt32() else { return nil }
        return (Term(term), number)
    }

    fileprivate mutating func readTermAndCommandEnd() -> (Term, CommandEnd)? {
        guard let term = readUInt64(),
            let reason = next().flatMap({ CommandEnd.RunEndReason(rawValue: String($0)) }),
            let exit = readProcessEnd()
        else { return nil }
        let leavesOthers = skip("leaving-others")
        let hasStopTimedOut = skip("timed-out")
        var unit: CommandEnd.UnitEnd?
        if skip("unit") {
            guard let name = readText(), let event = readText(), let flag = readUInt32() else {
                return nil
            }
            unit = CommandEnd.UnitEnd(
                name: name, event: event, isPlainExit: flag == 1, isClean: skip("clean"))
        }
        guard let cause = isAtEnd ? "" : readText() else { return nil }
        var result = CommandEnd(
            exit, because: reason, leavingOthers: leavesOthers, cause: cause, unit: unit)
        result.hasStopTimedOut = hasStopTimedOut
        return (Term(term), result)
    }

    /// Reads a word that says how a process ended, such as `status:1` or `signal:9`.
    ///
    /// The result is `.some(nil)` for the word `none`, and `nil` for a malformed word.
    fileprivate mutating func readProcessEnd() -> ProcessEnd?? {
        if skip("none") { return .some(nil) }
        switch readLabelAndNumber() {
        case ("status", let number)?: return .status(number)
        case ("signal", let number)?: return .signal(number)
        case _: return nil
        }
    }

    fileprivate mutating func readTaskFailure() -> TaskFailure? {
        if skip("late") { return .tookTooLong }
        if peek?.hasPrefix("errno:") == true {
            return readLabelAndNumber().map { .couldNotStart(errno: $0.1) }
        }
        return readProcessEnd()?.flatMap { TaskFailure($0) }
    }

    /// Reads a word that consists of a label and a number, such as `status:1`.
    private mutating func readLabelAndNumber() -> (Substring, UInt32)? {
        let parts = next()?.split(separator: ":", omittingEmptySubsequences: false) ?? []
        guard parts.count == 2, let number = UInt32(parts[1]) else { return nil }
        return (parts[0], number)
    }
}
