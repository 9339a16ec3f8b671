internal import RaftCommandLine
package import RaftWire

extension CommandReport {
    /// A description of why the service is not working or cannot be stopped, such as `exited with
    /// status 1`.
    ///
    /// It is `nil` if there is no problem.
    package var problemDescription: String? {
        if isProblemLostGuard { return lostGuardDescription }
        return switch problem {
        case nil: nil
        case .obstructed: reason?.printable
        case .failsRepeatedly: repeatedFailureDescription
        case .exited:
            unitFailureInWords.map { "\($0.description): see \(unitJournalCommand ?? "")" }
                ?? exitDescription + reasonSuffix
        case .cannotStart: "cannot start: \((reason ?? "unknown reason").printable)"
        case .failsCheck: "fails its check" + (reason.map { ": \($0.printable)" } ?? "")
        }
    }

    /// The service's problem as a phrase that can follow its name, such as "exited with status 1".
    ///
    /// It is `nil` if there is no problem.
    package var problemPredicate: String? {
        problemDescription.map { problem == .obstructed ? "does not run, because \($0)" : $0 }
    }

    /// The cause of the last failure without any advice, or `nil` if the peer no longer reports it.
    ///
    /// Messages put it in parentheses, so it has none itself, except in the output of a program.
    var lastFailure: String? {
        guard problem != nil else { return nil }
        if isAddressOnly { return isProblemLostGuard ? Wording.guardWasKilled : reason }
        if let unitFailureInWords { return unitFailureInWords.description.withoutParentheses }
        if isProblemLostGuard { return lostGuardDescription.withoutParentheses }
        return problem == .exited
            ? exitDescription.withoutParentheses + reasonSuffix : problemDescription
    }

    private var reasonSuffix: String {
        reason.map { "\(failedCheck ? ":" : ",") \($0.printable)" } ?? ""
    }

    /// Advice in parentheses to append to a failure, which is empty unless the check has timed out.
    package var checkTimeoutNote: String {
        hasCheckTimedOut ? " (\(Self.checkTimeoutAdvice))" : ""
    }

    /// A phrase for a service that has lost its guard.
    ///
    /// The earlier failures may have had other causes, so the phrase only counts them.
    private var lostGuardDescription: String {
        if let failures { return "\(Self.lostGuardPhrase) (\(failures) failures in a row)" }
        return Self.lostGuardPhrase + (exits > 1 ? " (\(exits) failures in all)" : "")
    }

    /// A phrase for a service in a crash loop, such as `keeps failing with status 1, 3 times in a
    /// row`.
    private var repeatedFailureDescription: String {
        guard let failures else {
            return "has yet to prove that it works, after several failed runs in a row"
        }
        let status = lastStatus.map { " with status \($0)" } ?? ""
        let how = failedCheck ? " its check" : status
        return "keeps failing\(how), \(failures) times in a row"
    }

    /// How a systemd unit of the service has ended, such as `failed 8 times with status 1`, and the
    /// name of that unit.
    ///
    /// The value is `nil` if the service has another problem.
    var unitFailureInWords: (description: String, unit: String)? {
        guard state == .backingOff, let unitFailure else { return nil }
        let unit = unitFailure.unit.printable
        guard let event = unitFailure.event?.printable else {
            let failed = exits > 1 ? "failed \(exits) times" : "failed"
            return (lastStatus.map { "\(failed) with status \($0)" } ?? failed, unit)
        }
        return (exits > 1 ? "\(event) (\(exits) failures in all)" : event, unit)
    }

    /// The command that shows why a systemd unit of the service has ended, if one has.
    var unitJournalCommand: String? {
        unitFailureInWords.map { "journalctl -u \($0.unit.shellQuoted)" }
    }

    /// A description of how the service's last run ended, such as `exited with status 1`.
    private var exitDescription: String {
        guard !failedCheck else { return "failed its check" }
        guard let lastStatus else { return "exited" }
        return exits > 1
            ? "exited \(exits) times (status \(lastStatus))" : "exited with status \(lastStatus)"
    }
}

extension String {
    /// The phrase with a colon before its details, so `failed (signal)` becomes `failed: signal`.
    fileprivate var withoutParentheses: String {
        let parts = split(separator: "(")
        let details = parts.dropFirst().map { $0.prefix { $0 != ")" } }
        guard !details.isEmpty else { return self }
        return "\(parts[0].dropLast()): \(details.joined(separator: ", "))"
    }
}
