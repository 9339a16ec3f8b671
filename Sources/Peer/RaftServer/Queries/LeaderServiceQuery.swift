internal import Raft
internal import RaftWire

/// The state of the leader's service, as far as a follower needs to know it before shutting down.
package enum LeaderServiceState: Hashable, Sendable {
    /// The leader has no service.
    case absent
    /// The service is stopping, and will be killed if the leader loses its lease before the service
    /// has exited.
    case stopping
    /// The leader is not stopping a service under its lease.
    ///
    /// It may or may not have a service.
    case notStopping

    init(_ report: StateReport) {
        guard let command = report.command else {
            self = report.isShortened ? .notStopping : .absent
            return
        }
        // A service that has survived being killed is reported as stopping, but it no longer needs
        // the lease.
        let isStopping = command.state == .stopping && command.failing != .stuck
        self = isStopping && report.role == .leader ? .stopping : .notStopping
    }
}

/// A follower's latest query for the state of the leader's service.
///
/// It also holds the reply until the caller collects it.
struct LeaderServiceQuery: Hashable, Sendable {
    let leader: NodeID
    let query: StateQuery
    var reply: LeaderServiceState?
}

extension RaftServer {
    /// Asks the leader for the state of its service, if this peer is a follower and knows the
    /// leader.
    ///
    /// The query is sent as a client's GetState request, so a leader that runs an earlier release
    /// answers it too.
    package mutating func queryLeaderService(_ step: inout ServerStep) {
        guard let leader = node.leader, leader != node.id,
            let endpoint = peers.endpoint(of: leader, at: step.now)
        else { return }
        let last = leaderServiceQuery?.leader == leader ? leaderServiceQuery?.query : nil
        let query = sendStateQuery(at: (leader, endpoint), after: last, &step)
        leaderServiceQuery = query.map { LeaderServiceQuery(leader: leader, query: $0) }
    }

    /// Removes and returns the reply to ``queryLeaderService(_:)``.
    ///
    /// Returns `nil` if no new reply has arrived.
    package mutating func takeLeaderServiceReply() -> LeaderServiceState? {
        defer { leaderServiceQuery?.reply = nil }
        return leaderServiceQuery?.reply
    }

    /// Stores a datagram if it is the leader's reply to ``queryLeaderService(_:)``, and returns
    /// whether it was.
    mutating func receiveLeaderServiceReply(_ datagram: IncomingDatagram) -> Bool {
        guard let open = leaderServiceQuery, peers.peer(at: datagram.source) == open.leader,
            let (_, report) = open.query.decodeReply(in: datagram, codec)
        else { return false }
        leaderServiceQuery?.reply = LeaderServiceState(report)
        return true
    }
}
