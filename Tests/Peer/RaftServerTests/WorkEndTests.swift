import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite struct WorkEndTests {
    @Test(
        "each way in which the library's work can end has its own report, history, log and reaction",
        arguments: WorkEnd.all)
    func consequences(of end: WorkEnd) {
        #expect(end.summarize() == end.expected)
    }
}

/// One way in which the work of a `RaftPeer` can end, and everything that an operator then sees.
struct WorkEnd: Sendable, CustomTestStringConvertible {
    /// Something that happens to the leader of term 5, after it has started its work.
    enum Event: Sendable {
        /// The peer leads for this many seconds.
        case leads(Int)
        case returns
        case throwsError
        case obeysCancellation
        case followersAreDrained
        case transferIsRequested
        case peerIsStopped
        /// The work obeys so quickly that its end arrives in the same step as the request to stop.
        case peerIsStoppedWithQuickWork
        case leaseRunsOut
    }

    let testDescription: String
    let events: [Event]
    let expected: String

    init(_ name: String, _ events: [Event], _ expected: String) {
        testDescription = name
        self.events = events
        self.expected = expected
    }

    func summarize() -> String {
        var rig = Rig()
        rig.links = .unknown
        rig.take([.workExpected, .workWaiting])
        rig.lead()
        for event in events { rig.play(event) }
        var lines = rig.summarizeRuns()
        lines += rig.log.filter { $0.event.hasPrefix("work") }.map { "\($0.level): \($0.message)" }
        lines.append("reaction: \(rig.describeReaction())")
        return lines.joined(separator: "\n")
    }
}

extension Rig {
    fileprivate mutating func play(_ event: WorkEnd.Event) {
        switch event {
        case .leads(let seconds): leadOn(for: .seconds(seconds))
        case .returns: take([.workFinished(error: nil), .workEnded])
        case .throwsError: take([.workFinished(error: "broken"), .workEnded, .workWaiting])
        case .obeysCancellation: take([.workEnded, .workWaiting])
        case .followersAreDrained: isWillingToLead = false
        case .transferIsRequested: _ = ask(.transfer(to: nil))
        case .peerIsStopped: take(.stop)
        case .peerIsStoppedWithQuickWork: take([.stop, .workEnded])
        case .leaseRunsOut: run(for: .milliseconds(280))
        }
    }

    fileprivate mutating func describeReaction() -> String {
        Self.list([
            messages(of: "transferStarted").isEmpty ? nil : "hands over",
            state()?.hasLeaderGivenWay == true ? "gives way" : nil,
            server.node.host.fitness.mustNotPreempt ? "no failback" : nil,
        ])
    }
}

extension WorkEnd {
    static let all: [WorkEnd] = [
        WorkEnd(
            "the work returns",
            [.leads(1), .returns, .leads(5)],
            """
            report: running for 6000 ms, exits 0
            health: failed runs 0, failed on [], proven
            history: nothing
            warning: the work has returned in term 5; this peer leads on, and starts the work again only in its next term
            reaction: nothing
            """),
        WorkEnd(
            "the work throws",
            [.leads(1), .throwsError],
            """
            report: backingOff for 0 ms, exits 1, with the error broken
            health: failed runs 1, failed on [1], ranks as a failed run
            history: failed at 1303 ms
            error: the work has failed in term 5: broken; hands over, or tries again in 100 ms
            reaction: hands over, no failback
            """),
        WorkEnd(
            "the work throws twice, and runs again",
            [.followersAreDrained, .leads(1), .throwsError, .leads(1), .throwsError, .leads(1)],
            """
            report: running for 755 ms, exits 2, streak 2
            health: failed runs 2, failed on [1, 1], ranks as a failed run
            history: failed at 1303 ms, failed at 2303 ms
            error: the work has failed in term 5: broken; hands over, or tries again in 100 ms
            error: the work has failed in term 5: broken; hands over, or tries again in 200 ms
            reaction: no failback
            """),
        WorkEnd(
            "the work outlasts its probation",
            [.followersAreDrained, .leads(1), .throwsError, .leads(1), .throwsError, .leads(6)],
            """
            report: running for 5755 ms, exits 2
            health: failed runs 2, failed on [], proven
            history: failed at 1303 ms, failed at 2303 ms
            error: the work has failed in term 5: broken; hands over, or tries again in 100 ms
            error: the work has failed in term 5: broken; hands over, or tries again in 200 ms
            reaction: no failback
            """),
        WorkEnd(
            "the work throws again after a minute",
            [.followersAreDrained, .leads(1), .throwsError, .leads(61), .throwsError],
            """
            report: backingOff for 0 ms, exits 2, with the error broken
            health: failed runs 2, failed on [1], ranks as a failed run
            history: failed at 1303 ms, failed at 62303 ms
            error: the work has failed in term 5: broken; hands over, or tries again in 100 ms
            error: the work has failed in term 5: broken; hands over, or tries again in 100 ms
            reaction: nothing
            """),
        WorkEnd(
            "proven work is cancelled for a hand-over",
            [.leads(6), .transferIsRequested, .obeysCancellation],
            """
            report: idle for 0 ms, exits 0
            health: failed runs 0, failed on []
            history: requested at 6303 ms
            reaction: hands over
            """),
        WorkEnd(
            "the peer is stopped, and the work ends at once",
            [.leads(1), .peerIsStoppedWithQuickWork],
            """
            report: idle for 0 ms, exits 0
            health: failed runs 0, failed on []
            history: stopped at 1303 ms
            reaction: hands over
            """),
        WorkEnd(
            "the peer is stopped after the work has returned",
            [.leads(1), .returns, .leads(1), .peerIsStopped],
            """
            report: running for 2000 ms, exits 0
            health: failed runs 0, failed on []
            history: stopped at 2303 ms
            warning: the work has returned in term 5; this peer leads on, and starts the work again only in its next term
            reaction: hands over
            """),
        WorkEnd(
            "the work throws after its cancellation",
            [.leads(1), .transferIsRequested, .throwsError],
            """
            report: idle for 0 ms, exits 0
            health: failed runs 0, failed on []
            history: requested at 1303 ms
            reaction: hands over
            """),
        WorkEnd(
            "the work ignores its cancellation",
            [.leads(1), .transferIsRequested, .leads(10)],
            """
            report: stopping for 10000 ms, exits 0
            health: failed runs 0, failed on [], blocker stuck
            history: requested at 1303 ms
            error: the work of RaftPeer's lead has ignored its cancellation for 10 s; hands over as if this peer had crashed
            reaction: hands over
            """),
        WorkEnd(
            "the work loses its lease",
            [.leads(1), .leaseRunsOut, .obeysCancellation],
            """
            report: idle for 0 ms, exits 0
            health: failed runs 0, failed on []
            history: lease at 1519 ms
            reaction: gives way
            """),
        WorkEnd(
            "the work throws after it has lost its lease",
            [.leads(1), .leaseRunsOut, .throwsError],
            """
            report: idle for 0 ms, exits 0
            health: failed runs 0, failed on []
            history: lease at 1519 ms
            reaction: gives way
            """),
    ]
}
