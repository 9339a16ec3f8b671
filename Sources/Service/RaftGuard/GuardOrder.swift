package import Raft

/// An order of the daemon to its guard, on one line.
///
/// All instants are readings of this machine's clock, which both processes share. The guard obeys
/// the orders in sequence, including all those that the daemon wrote before it died.
package enum GuardOrder: Hashable, Sendable {
    /// Run the command for this leadership, whose lease holds until this instant.
    ///
    /// The guard obeys only while nothing runs. It answers with ``GuardReport/started(_:process:)``
    /// or ``GuardReport/cannotStart(_:errno:because:)``.
    case start(Term, leaseUntil: Instant)

    /// Run the command without a lease; the number of this run is the name of its socket.
    ///
    /// The guard obeys and answers as for ``start(_:leaseUntil:)``, with the term zero.
    case standBy(run: UInt64)

    /// The standby becomes the command of this leadership, whose lease holds until this instant.
    ///
    /// The guard obeys only while a standby runs. It confirms the lease with
    /// ``GuardReport/started(_:process:)``.
    case lead(Term, leaseUntil: Instant)

    /// The lease of the running command holds at least until this instant.
    ///
    /// This has no effect after the command was asked to end because of its lease.
    case extend(until: Instant)

    /// End the command now, and kill it at this instant, or earlier if the lease ends.
    ///
    /// Of two such orders, the earlier instant counts.
    case stop(by: Instant)

    /// Remove the floating addresses now, even if the command still runs; this run never gets them back.
    case releaseAddress

    /// Announce the floating addresses as often as new ones, if this machine has them.
    case announceAddress

    /// Repeat the clean-up after the command of this term; zero if no command has run.
    ///
    /// The guard obeys only while nothing runs except a standby. It answers with
    /// ``GuardReport/repeated(hasSucceeded:)``.
    case cleanUp(after: Term)

    /// Begin or end to run the check whether or not this peer leads; its failures then end nothing.
    case checkMachine(Bool)

    /// Whether the check's grace period lasts its whole time, instead of ending at the first pass.
    ///
    /// `true` also applies to a grace period that has begun, and `false` only to later ones.
    case keepGrace(Bool)

    /// Begin or end a pause, in which the guard runs no check, and neither starts nor misses a unit.
    case pause(Bool)

    /// Send this when the daemon is dead, in place of the previous will; an empty will revokes that
    /// one.
    case will(Will)

    /// End the command if one runs, then send the will, and exit. The daemon ends in an orderly
    /// way.
    case quit
}

extension GuardOrder: GuardLine {
    /// The line, without its line feed.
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
        case .will(let will): (["will"] + will.words).joined(separator: " ")
        case .checkMachine(let isOn): isOn ? "check-on" : "check-off"
        case .keepGrace(let isOn): isOn ? "keep-grace-on" : "keep-grace-off"
        case .pause(let isPaused): isPaused ? "pause" : "resume"
        case .quit: "quit"
        }
    }

    /// Parses a line without its line feed; `nil` if it is not an order.
    package init?(line: Substring) {
        var words = Words(line)
        guard let order = Self.read(&words), words.isAtEnd else { return nil }
        self = order
    }

    private static func read(_ words: inout Words) -> GuardOrder? {
        switch words.next() {
        case "start":
            guard let term = words.number(), let until = words.instant() else { return nil }
            return .start(Term(term), leaseUntil: until)
        case "stand-by": return words.number().map { .standBy(run: $0) }
        case "lead":
            guard let term = words.number(), let until = words.instant() else { return nil }
            return .lead(Term(term), leaseUntil: until)
        case "extend": return words.instant().map { .extend(until: $0) }
        case "stop": return words.instant().map { .stop(by: $0) }
        case "release-address": return .releaseAddress
        case "announce-address": return .announceAddress
        case "clean-up": return words.number().map { .cleanUp(after: Term($0)) }
        case "will": return Will(&words).map { .will($0) }
        case "check-on": return .checkMachine(true)
        case "check-off": return .checkMachine(false)
        case "keep-grace-on": return .keepGrace(true)
        case "keep-grace-off": return .keepGrace(false)
        case "pause": return .pause(true)
        case "resume": return .pause(false)
        case "quit": return .quit
        case _: return nil
        }
    }
}
