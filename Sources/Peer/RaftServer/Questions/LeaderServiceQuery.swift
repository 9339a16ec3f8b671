internal import Raft
internal import RaftWire

/// What the leader does with its service, as far as a follower that shuts down has to know.
package enum LeaderService: Hashable, Sendable {
    /// The leader has no service.
    case absent
    /// The service is ending, and is killed if the leader loses its lease before the end.
    case stopping
    case notStopping

    init(_ report: StateReport) {
        guard let command = report.command else {
            self = report.isShortened ? .notStopping : .absent
            return
        }
        // A run that has survived its kill is reported as stopping, but needs no lease.
        let isStopping = command.state == .stopping && command.failing != .stuck
        self = isStopping && report.role == .leader ? .stopping : .notStopping
    }
}

/// The latest query for a ``LeaderService``, and its answer until the owner takes it.
struct LeaderServiceQuery: Hashable, Sendable {
    let leader: NodeID
    let query: StateQuery
    var answer: LeaderService?
}

extension RaftServer {
    /// Asks the leader about its service, if this peer follows one.
    ///
    /// The request is a client's, so a leader of an earlier release answers it too.
    package mutating func askForLeaderService(_ turn: inout Turn) {
        guard let leader = node.leader, leader != node.id,
            let endpoint = peers.endpoint(of: leader, at: turn.now)
        else { return }
        let last = leaderServiceQuery?.leader == leader ? leaderServiceQuery?.query : nil
        let query = askForState(at: (leader, endpoint), after: last, &turn)
        leaderServiceQuery = query.map { LeaderServiceQuery(leader: leader, query: $0) }
    }

    /// Returns the answer to ``askForLeaderService(_:)`` once, after it has arrived.
    package mutating func takeLeaderService() -> LeaderService? {
        defer { leaderServiceQuery?.answer = nil }
        return leaderServiceQuery?.answer
    }

    /// Takes a datagram if it is that answer.
    mutating func receiveLeaderService(_ datagram: ArrivedDatagram) -> Bool {
        guard let open = leaderServiceQuery, peers.peer(at: datagram.source) == open.leader,
            let (_, report) = open.query.answer(in: datagram, codec)
        else { return false }
        leaderServiceQuery?.answer = LeaderService(report)
        return true
    }
}
