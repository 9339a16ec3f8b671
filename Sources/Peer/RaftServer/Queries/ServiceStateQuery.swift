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
            self = report.mayHideCommand ? .notStopping : .absent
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
struct ServiceStateQuery: Hashable, Sendable {
    let leader: NodeID
    let query: StateQuery
    var reply: LeaderServiceState?
}

extension RaftServer {
    /// Asks the leader for the state of its service, if this peer is a follower and knows the
    /// leader.
    ///
    /// The query is sent as a client's GetState request, whose reply already has that state.
    package mutating func queryLeaderForServiceState(_ step: inout ServerStep) {
        guard let leader = node.leader, leader != node.id,
            let endpoint = peers.endpoint(of: leader, at: step.now)
        else { return }
        let last = serviceStateQuery?.leader == leader ? serviceStateQuery?.query : nil
        let query = sendStateQuery(at: (leader, endpoint), after: last, &step)
        serviceStateQuery = query.map { ServiceStateQuery(leader: leader, query: $0) }
    }

    /// Removes and returns the reply to ``queryLeaderForServiceState(_:)``.
    ///
    /// Returns `nil` if no new reply has arrived.
    package mutating func takeServiceStateReply() -> LeaderServiceState? {
        defer { serviceStateQuery?.reply = nil }
        return serviceStateQuery?.reply
    }

    /// Stores a datagram if it is the leader's reply to ``queryLeaderForServiceState(_:)``, and
    /// returns whether it was.
    mutating func receiveServiceStateReply(_ datagram: IncomingDatagram) -> Bool {
        guard let open = serviceStateQuery, peers.peer(at: datagram.source) == open.leader,
            let (_, report) = open.query.decodeReply(in: datagram, codec)
        else { return false }
        serviceStateQuery?.reply = LeaderServiceState(report)
        return true
    }
}
