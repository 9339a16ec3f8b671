import Raft
import Testing

@testable import RaftGuard

/// Drives a `Guard` with a manual clock in milliseconds, and records every action that it takes.
///
/// No real process is started.
struct GuardRig {
    /// The guard under test.
    private(set) var subject: Guard
    private(set) var now: UInt64 = 0

    /// Every action that the guard has taken, in order.
    private(set) var timeline: [TimedAction] = []

    /// An action of the guard, and the millisecond at which the guard took it.
    struct TimedAction: Hashable, CustomStringConvertible {
        let at: UInt64
        let action: GuardAction
        var description: String { "\(at): \(action)" }
    }

    /// Creates a guard.
    ///
    /// If `term` is given, the guard replaces one that died in that term, and must run the cleanup
    /// first.
    init(_ plan: GuardPlan = GuardPlan(), cleaningUpAfter term: Term? = nil) {
        subject = Guard(plan)
        handle(.guardStarted(cleaningUpAfter: term))
    }

    /// Feeds an input to the guard and returns the immediate actions.
    ///
    /// The reports that only date or explain a check are only in the `timeline`.
    @discardableResult
    mutating func handle(_ input: GuardInput) -> [GuardAction] {
        let actions = subject.handle(input, at: instant(now))
        timeline += actions.map { TimedAction(at: now, action: $0) }
        return actions.filter {
            switch $0 {
            case .report(.checkFailed), .report(.checkIgnored), .report(.checkPassed): false
            default: true
            }
        }
    }

    /// Sends an order from `raftd` to the guard, and returns the immediate actions.
    @discardableResult
    mutating func order(_ order: GuardOrder) -> [GuardAction] { handle(.order(order)) }

    /// Advances the clock to `end`, and calls the guard at each of its deadlines on the way.
    mutating func advance(to end: UInt64) {
        var calls = 0
        while let deadline = subject.deadline, deadline <= instant(end), !hasExited {
            calls += 1
            guard calls < 1_000 else {
                Issue.record("the guard wants to be called again and again")
                break
            }
            now = max(now, (deadline.microseconds + 999) / 1_000)
            handle(.clockAdvanced)
        }
        now = end
    }

    /// Advances the clock to `end` without calling the guard, as if its machine were frozen.
    mutating func freeze(until end: UInt64) { now = end }

    /// Starts the service in term 7 with a lease that ends at `leaseUntil`.
    mutating func startService(leaseUntil: UInt64) {
        #expect(
            order(.start(Term(7), leaseUntil: instant(leaseUntil)))
                == [.spawn(.command, Term(7))])
        #expect(
            handle(.spawned(.command, process: 812))
                == [.report(.started(Term(7), process: 812))])
    }

    private var hasExited: Bool { timeline.last?.action == .exit }

    /// Returns when the guard first took this action, or `nil` if it never did.
    func time(of action: GuardAction) -> UInt64? { timeline.first { $0.action == action }?.at }

    /// The times at which the guard killed all processes.
    var killAllTimes: [UInt64] { timeline.filter { $0.action == .killAll }.map(\.at) }

    /// The datagrams that the guard has sent, each in the form "40: free to 3" (time, content and
    /// recipient).
    var sent: [String] {
        timeline.compactMap { deed in
            guard case .send(let bytes, let address) = deed.action else { return nil }
            return "\(deed.at): \(String(decoding: bytes, as: UTF8.self)) to "
                + String(decoding: address, as: UTF8.self)
        }
    }
}

/// Returns the instant at this many milliseconds on the machine's clock.
func instant(_ milliseconds: UInt64) -> Instant { Instant(microseconds: milliseconds * 1_000) }

extension CommandEnd {
    /// Returns the end of a service that was ordered to stop, and killed at its stop timeout.
    static func afterStopTimeout(_ exit: ProcessEnd) -> CommandEnd {
        var end = CommandEnd(exit, because: .ordered)
        end.hasStopTimedOut = true
        return end
    }
}

extension LastWill {
    /// Returns a last will that is sent to peer 2 after 0 and 5 ms, and to peer 3 after 40 ms.
    ///
    /// Its content is "free" if the service has ended and `freeFrom` has been reached, and "wait"
    /// otherwise.
    static func example(freeFrom: UInt64 = 0) -> LastWill {
        let versions = [
            ConditionalDatagram(
                Array("free".utf8), validFrom: instant(freeFrom), requiresServiceEnd: true),
            ConditionalDatagram(Array("wait".utf8), requiresServiceEnd: false),
        ]
        return LastWill([
            Message(
                to: Array("2".utf8), after: [.zero, .milliseconds(5)], alternatives: versions),
            Message(to: Array("3".utf8), after: [.milliseconds(40)], alternatives: versions),
        ])
    }
}
