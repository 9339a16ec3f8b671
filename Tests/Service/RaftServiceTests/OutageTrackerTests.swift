import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What each event makes of each statement about the service")
struct OutageTrackerTests {
    /// The cause in the last statement, whose outage has lasted 1 s, or `nil` if the service was up.
    typealias Statement = Outage.Cause?

    private func tracker(after statement: Statement, from leader: UInt64, at now: Instant)
        -> OutageTracker
    {
        let time = LeaderTime(Term(5), sequence: 0)
        var outage = statement.map { Outage(.init($0, on: NodeID(leader)), id: time) }
        outage?.length = .seconds(1)
        var tracker = OutageTracker(of: NodeID(1), at: now)
        tracker.merge(Availability(outage, from: NodeID(leader), at: time), at: now)
        return tracker
    }

    private func describe(_ outage: Outage?) -> String {
        guard let outage else { return "up" }
        let causes = [outage.reason, outage.laterFailure].compactMap { $0?.cause.rawValue }
        return "\(causes.joined(separator: " then ")), \(outage.lengthInWords)"
    }

    @Test(
        "peer 1 is elected 3 s after the last statement of peer 2",
        arguments: [
            (nil, .leadershipTransfer, "idle, 3.0 s"),
            (nil, .timeout, "silent, at most 3.0 s"),
            (nil, .refused, "died, at most 3.0 s"),
            (nil, .deposed, "silent, at most 3.0 s"),
            (.idle, .leadershipTransfer, "idle, 4.0 s"),
            (.idle, .timeout, "idle, 4.0 s"),
            (.ended, .leadershipTransfer, "ended, 4.0 s"),
            (.ended, .timeout, "ended then silent, at most 4.0 s"),
            (.failed, .leadershipTransfer, "failed, 4.0 s"),
            (.failed, .timeout, "failed then silent, at most 4.0 s"),
            (.failed, .refused, "failed then died, at most 4.0 s"),
            (.failed, .deposed, "failed, 4.0 s"),
            (.stopped, .timeout, "stopped, 4.0 s"),
            (.lease, .timeout, "lease, 4.0 s"),
            (.died, .timeout, "died, 4.0 s"),
            (.silent, .refused, "died, 4.0 s"),
        ] as [(Statement, ElectionCause, String)])
    func election(statement: Statement, cause: ElectionCause, expected: String) {
        let outage = tracker(after: statement, from: 2, at: .zero)
            .outageWithoutLeader(endedBy: cause, Timing(), at: .zero + .seconds(3))
        #expect(describe(outage) == expected)
    }

    @Test(
        "a power cut of an hour follows an outage that is a lower bound",
        arguments: [(.lease, "lease, at most 1 h 0 min"), (.failed, "failed, unknown")]
            as [(Outage.Cause, String)])
    func powerCut(cause: Outage.Cause, expected: String) {
        var saved = tracker(after: cause, from: 2, at: .zero).availability(at: .zero)
        saved.outage?.bound = .atLeast
        var tracker = OutageTracker(of: NodeID(1), at: .zero)
        tracker.restore(saved, after: .seconds(3_600), at: .zero)
        let outage = tracker.outageWithoutLeader(endedBy: .timeout, Timing(), at: .zero)
        #expect(describe(outage) == expected)
    }

    enum RunEvent { case down(Outage.Cause), resting, possiblyUp, up }

    @Test(
        "peer 1 leads, and its run reports an event",
        arguments: [
            (nil, .down(.failed), "failed, 2.0 s"),
            (nil, .down(.ended), "ended, 2.0 s"),
            (nil, .down(.requested), "requested, 2.0 s"),
            (nil, .resting, "up"),
            (nil, .possiblyUp, "up"),
            (nil, .up, "no record"),
            (.idle, .down(.failed), "failed, 2.0 s"),
            (.idle, .down(.ended), "idle, 1.0 s"),
            (.idle, .down(.requested), "idle, 1.0 s"),
            (.idle, .resting, "idle, 1.0 s"),
            (.idle, .up, "no record"),
            (.ended, .down(.failed), "failed, 1.0 s"),
            (.ended, .down(.shutdown), "shutdown, 1.0 s"),
            (.ended, .down(.requested), "ended, 1.0 s"),
            (.ended, .resting, "up"),
            (.ended, .up, "recorded ended, 1.0 s"),
            (.failed, .down(.check), "failed, 1.0 s"),
            (.failed, .down(.requested), "failed, 1.0 s"),
            (.failed, .resting, "failed, 1.0 s"),
            (.failed, .possiblyUp, "failed, at most 1.0 s"),
            (.failed, .up, "recorded failed, 1.0 s"),
        ] as [(Statement, RunEvent, String)])
    func run(statement: Statement, event: RunEvent, expected: String) {
        var rig = Rig(command: CommandSettings(name: "app", exitPolicy: .restart))
        rig.lead()
        rig.leadOn(for: .seconds(2))
        let now = rig.now
        var tracker = tracker(after: statement, from: 1, at: now)
        switch event {
        case .down(let cause):
            tracker.markDown(
                cause, since: now - .seconds(2), isFromFailedCheck: false,
                on: rig.server.peer.node, at: now)
        case .resting: tracker.markResting()
        case .possiblyUp: tracker.markPossiblyUp()
        case .up:
            let outage = tracker.markUp(since: now)
            #expect(outage.map { "recorded \(describe($0))" } ?? "no record" == expected)
            #expect(tracker.isUp)
            return
        }
        #expect(describe(tracker.availability(at: now).outage) == expected)
    }
}
