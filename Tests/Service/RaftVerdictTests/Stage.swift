import Raft
import RaftClient
import RaftWire

@testable import ExampleViews
@testable import RaftVerdict

/// A cluster in simulated time whose service works on peer 1, together with a move.
struct Stage {
    var view: ClusterView
    var move: ServiceMove
    var now = Instant.zero
    var outcome: MoveOutcome?
    var requests: [Query] = []
    var losesReplies = false
    var narrator = MoveNarrator()
    /// What `raftctl` has told its user about the move.
    var narration: [String] = []

    init(
        _ goal: ServiceMove.Goal = .drain([NodeID(1)]), peers: Int = 3, timeout: Duration? = nil,
        monitor: Duration? = nil,
        before: (inout Stage) -> Void = { _ in }
    ) throws {
        view = try servingView(of: peers).withModifiedReports {
            $0.command?.reportedHealth = ServiceHealth()
        }
        let timeouts = ServiceMove.Timeouts(
            handOver: timeout ?? .seconds(4), isExplicit: timeout != nil)
        move = ServiceMove(goal, timeouts, monitoringFor: monitor, at: .zero)
        prove(on: 1)
        before(&self)
        run(for: 0.2)
    }

    var isDrained: Bool { view.reports[0].isDrained }
    var hasAskedForReturn: Bool { requests.contains(.transfer(to: NodeID(1))) }

    mutating func change(_ id: UInt64, _ body: (inout StateReport) -> Void) {
        view = view.withModifiedReports { if $0.id.number == id { body(&$0) } }
    }

    /// Elects a peer, and starts a run there that has not passed its check.
    mutating func start(on id: UInt64) {
        view = view.withModifiedReports { peer in
            let leads = peer.id.number == id
            peer.term = peer.term.next
            peer.leader = NodeID(id)
            peer.role = leads ? .leader : .follower
            peer.holdsLease = leads
            peer.command?.state = leads ? .running : .idle
            peer.command?.isUnchecked = leads
            peer.command?.reportedHealth?.isProven = false
        }
    }

    /// Counts a failed run, whose moment no view catches.
    mutating func fail(on id: UInt64) { change(id) { $0.command?.reportedHealth?.failedRuns += 1 } }

    mutating func prove(on id: UInt64) {
        change(id) {
            $0.command?.isUnchecked = false
            $0.command?.reportedHealth?.isProven = true
        }
    }

    mutating func run(for seconds: Double) {
        let end = now + .seconds(seconds)
        while now < end, outcome == nil {
            let action = move.step(view, at: now)
            narration += narrator.newLines(about: move, view)
            switch action {
            case .wait: break
            case .finish(let result): outcome = result
            case .send(let query, let peer):
                requests.append(query)
                if query == .drain || query == .undrain {
                    change(peer.number) { $0.isDrained = query == .drain }
                }
                if !losesReplies {
                    move.handleReply(ControlReply(isAccepted: true, leader: nil, term: .zero))
                }
            }
            now = now + .milliseconds(200)
        }
    }

    /// Lets the service fail on peer 2, and start on peer 3.
    mutating func failOnFirstSuccessor() {
        fail(on: 2)
        start(on: 3)
        run(for: 1)
    }
}
