package import Raft

/// An order that `raftd` sends to its guard process.
///
/// All instants are readings of this machine's clock, which both processes share. The guard carries
/// out the orders in sequence, including all those that `raftd` wrote before it died.
package enum GuardOrder: Hashable, Sendable {
    /// Start the service for the given term, under a lease that expires at `leaseUntil`.
    ///
    /// The guard ignores this order unless it is idle. It replies with
    /// ``GuardReport/started(_:process:)`` or ``GuardReport/cannotStart(_:errno:because:)``.
    case start(Term, leaseUntil: Instant)

    /// Start the command as a standby, which runs without a lease until this peer leads.
    ///
    /// `run` is a number that goes into the name of the command's socket. The guard replies as it
    /// does to ``start(_:leaseUntil:)``, but with zero as the term.
    case standBy(run: UInt64)

    /// Promote the standby to the service of the given term, under a lease that expires at
    /// `leaseUntil`.
    ///
    /// The guard ignores this order unless a standby is running. It confirms the lease with
    /// ``GuardReport/started(_:process:)``.
    case lead(Term, leaseUntil: Instant)

    /// Extend the lease of the running service to at least the given time.
    ///
    /// This has no effect once the guard has asked the service to stop because its lease was
    /// running out.
    case extend(until: Instant)

    /// Ask the service to stop now, and kill it at the given time, or earlier if the lease runs
    /// out.
    ///
    /// If the guard receives several of these orders, the earliest time applies.
    case stop(by: Instant)

    /// Remove the floating addresses now, even if the service is still running.
    ///
    /// The current run does not get them back.
    case releaseAddress

    /// Repeat the initial burst of announcements for the floating addresses, if this machine holds
    /// them.
    case announceAddress

    /// Retry the cleanup that followed the service's run in the given term.
    ///
    /// The term is zero if the service has not run yet.
    ///
    /// The guard ignores this order unless it is idle or runs only a standby. It replies with
    /// ``GuardReport/cleanupRetryEnded(hasSucceeded:)``.
    case cleanUp(after: Term)

    /// Enable or disable the health checks that run on leaders and followers alike (`--check-on
    /// all`).
    ///
    /// The guard only reports the failures of such checks, and does not stop the service.
    case checkMachine(Bool)

    /// Set whether failed health checks are ignored for the whole grace period, even after a check
    /// has passed.
    ///
    /// Normally the first pass ends the grace period. Turning this on takes effect immediately.
    /// Turning it off takes effect at the next grace period.
    case keepFullGracePeriod(Bool)

    /// Begin or end a pause (`raftctl pause`).
    ///
    /// During a pause, the guard counts no failed checks, starts no units, and does not treat a
    /// stopped unit as a failure.
    case pause(Bool)

    /// Replace the last will, which the guard sends after `raftd` has died.
    ///
    /// An empty last will revokes the previous one.
    case lastWill(LastWill)

    /// Stop the service if it is running, send the last will, and exit.
    ///
    /// `raftd` sends this order when it shuts down normally.
    case quit
}

extension GuardOrder: GuardMessage {
    /// The order encoded as a line of text, without the trailing line feed.
    package var line: String {
        switch self {
        case .start(let term, let until): "start \(term) \(until.microseconds)"
        case .standBy(let run): "stand-by \(run)"
        case .lead(let term, let until): "lead \(term) \(until.microseconds)"
        case .extend(let until): "extend \(until.microseconds)"
        case .stop(let limit): "stop \(limit.microseconds)"
        case .releaseAddress: "release-address"
        case .announceAddress: "announce-address"
        case .cleanUp(let term): "clean-up \(term)"
        case .lastWill(let will): (["will"] + will.words).joined(separator: " ")
        case .checkMachine(let isOn): isOn ? "check-on" : "check-off"
        case .keepFullGracePeriod(let isOn): isOn ? "keep-grace-on" : "keep-grace-off"
        case .pause(let isPaused): isPaused ? "pause" : "resume"
        case .quit: "quit"
        }
    }

    package static func parse(from words: inout WordScanner) -> GuardOrder? {
        switch words.next() {
        case "start":
            guard let term = words.readUInt64(), let until = words.readInstant() else { return nil }
            return .start(Term(term), leaseUntil: until)
        case "stand-by": return words.readUInt64().map { .standBy(run: $0) }
        case "lead":
            guard let term = words.readUInt64(), let until = words.readInstant() else { return nil }
            return .lead(Term(term), leaseUntil: until)
        case "extend": return words.readInstant().map { .extend(until: $0) }
        case "stop": return words.readInstant().map { .stop(by: $0) }
        case "release-address": return .releaseAddress
        case "announce-address": return .announceAddress
        case "clean-up": return words.readUInt64().map { .cleanUp(after: Term($0)) }
        case "will": return LastWill(&words).map { .lastWill($0) }
        case "check-on": return .checkMachine(true)
        case "check-off": return .checkMachine(false)
        case "keep-grace-on": return .keepFullGracePeriod(true)
        case "keep-grace-off": return .keepFullGracePeriod(false)
        case "pause": return .pause(true)
        case "resume": return .pause(false)
        case "quit": return .quit
        case _: return nil
        }
    }
}
