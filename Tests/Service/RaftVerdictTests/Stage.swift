import Raft
import RaftClient
import RaftWire
import Testing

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
    var losesRequests = false
    /// The reply with which the peers refuse every request, or `nil` if they accept them.
    var refusal: ControlReply?
    /// Only a test that reads `narration` sets this, because the narrator judges the cluster's
    /// health in every step, which takes far longer than the step itself.
    var narrator: MoveNarrator?
    /// What `raftctl` has told its user about the move.
    var narration: [String] = []

    init(
        _ goal: ServiceMove.Goal = .drain([NodeID(1)]), peers: Int = 3, timeout: Duration? = nil,
        monitor: Duration? = nil, alreadyDrained: [NodeID] = [], takesFirstStep: Bool = true,
        before: (inout Stage) -> Void = { _ in }
    ) throws {
        view = try servingView(of: peers).withModifiedReports {
            $0.command?.reportedHealth = ServiceHealth()
        }
        let timeouts = ServiceMove.Timeouts(
            handOver: timeout ?? .seconds(4), isExplicit: timeout != nil)
        move = ServiceMove(
            goal, timeouts, monitoringFor: monitor, alreadyDrained: alreadyDrained, at: .zero)
        prove(on: 1)
        before(&self)
        if takesFirstStep { run(for: 0.2) }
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

    mutating func run(for seconds: Double, pollingEvery interval: Duration = .milliseconds(200)) {
        let end = now + .seconds(seconds)
        while now < end, outcome == nil {
            _ = step()
            now = now + interval
        }
    }

    /// Takes a single step at the given second, and verifies what the move does.
    mutating func expect(
        _ expected: ServiceMove.Action, at seconds: Double,
        location: SourceLocation = #_sourceLocation
    ) {
        now = second(seconds)
        let action = step()
        guard action != expected else { return }
        Issue.record("expected:\n\(expected)\nfound:\n\(action)", sourceLocation: location)
    }

    private mutating func step() -> ServiceMove.Action {
        let action = move.step(view, at: now)
        narration += narrator?.newLines(about: move, view) ?? []
        switch action {
        case .wait: break
        case .finish(let result): outcome = result
        case .send(let query, let peer): send(query, to: peer)
        }
        return action
    }

    private mutating func send(_ query: Query, to peer: NodeID) {
        requests.append(query)
        guard !losesRequests else { return }
        if refusal == nil, query == .drain || query == .undrain {
            change(peer.number) { $0.isDrained = query == .drain }
        }
        guard !losesReplies else { return }
        move.handleReply(refusal ?? ControlReply(isAccepted: true, leader: nil, term: .zero))
    }

    /// Lets the service fail on peer 2, and start on peer 3.
    mutating func failOnFirstSuccessor() {
        fail(on: 2)
        start(on: 3)
        run(for: 1)
    }
}

extension Stage {
    /// Returns a move that has not taken a step yet.
    static func unstarted(
        _ goal: ServiceMove.Goal = .drainOfPeer1, peers: Int = 3, timeout: Duration? = nil,
        monitor: Duration? = nil
    ) throws -> Stage {
        try Stage(goal, peers: peers, timeout: timeout, monitor: monitor, takesFirstStep: false)
    }

    /// Returns a move that has been waiting since second 0 for the proof of a run on peer 2.
    static func proving(
        _ goal: ServiceMove.Goal = .drainOfPeer1, peers: Int = 3, timeout: Duration? = nil,
        monitor: Duration? = nil
    ) throws -> Stage {
        var stage = try unstarted(goal, peers: peers, timeout: timeout, monitor: monitor)
        _ = stage.step()
        stage.start(on: 2)
        _ = stage.step()
        return stage
    }

    mutating func silence(_ id: Int) { view.peers[id - 1].status = .unreachable(.noAnswer) }

    mutating func loseLeader() { view = view.withModifiedReports { $0.forgetLeader() } }
}

extension ServiceMove.Goal {
    static let drainOfPeer1 = drain([peer1])
    static let drainToPeer2 = drainTo(peer2, from: peer1)
    static let visitOfPeer2 = visit(peer2)
}

extension ServiceMove.Action {
    static func drain(_ peer: NodeID) -> Self { .send(.drain, to: peer) }
    static func undrain(_ peer: NodeID) -> Self { .send(.undrain, to: peer) }
    static func stay(on peer: NodeID) -> Self { .send(.stay(on: peer), to: peer) }

    static func transfer(from leader: NodeID, to peer: NodeID) -> Self {
        .send(.transfer(to: peer), to: leader)
    }

    static func end(
        _ ending: MoveOutcome.Ending, undrained: [NodeID] = [], stillDrained: [NodeID] = [],
        restoredOn: NodeID? = nil
    ) -> Self {
        var outcome = MoveOutcome(ending: ending, undrained: undrained, stillDrained: stillDrained)
        outcome.restoredOn = restoredOn
        return .finish(outcome)
    }
}

func second(_ seconds: Double) -> Instant { instant(UInt64((seconds * 1_000).rounded())) }
