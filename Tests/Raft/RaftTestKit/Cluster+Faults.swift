import Raft
import Testing

extension Cluster {
    /// The leader that a majority of the configured peers recognizes in the same term.
    var leader: NodeID? {
        let nodes = machines.compactMap(\.node)
        return nodes.first { node in
            node.isLeader
                && nodes.count { $0.leader == node.id && $0.durable.term == node.durable.term }
                    >= membership.quorum
        }?.id
    }

    /// The leader's term.
    var term: Term? { leader.flatMap { self[$0].node?.durable.term } }

    /// Runs the cluster until the peers agree on a leader other than `former`, and returns that
    /// leader and the time that the election took.
    mutating func elect(
        otherThan former: NodeID? = nil, within limit: Duration = .seconds(5)
    ) throws -> (leader: NodeID, after: Duration) {
        let began = now
        run(until: began + limit) { $0.leader != nil && $0.leader != former }
        let leader = try #require(self.leader)
        #expect(leader != former)
        return (leader, now - began)
    }

    /// Kills the peer's process, so that its host answers datagrams with "connection refused".
    mutating func kill(_ id: NodeID) {
        self[id].node = nil
        self[id].writes = []
    }

    /// Takes the whole host down, so that datagrams are dropped silently.
    mutating func unplug(_ id: NodeID) {
        kill(id)
        self[id].isHostUp = false
    }

    /// Cuts the links between the peer `one` and each of `others`, in both directions.
    mutating func cut(_ one: NodeID, _ others: [NodeID]) {
        for other in others {
            cut.formUnion([Link(from: one, to: other), Link(from: other, to: one)])
        }
    }

    /// Cuts all links except those between the given pairs of peers, which stay up in both
    /// directions.
    mutating func cutAll(but pairs: [(NodeID, NodeID)]) {
        for one in membership.members {
            for other in membership.members where one != other {
                cut.insert(Link(from: one, to: other))
            }
        }
        for (one, other) in pairs {
            cut.subtract([Link(from: one, to: other), Link(from: other, to: one)])
        }
    }

    func others(than ids: NodeID...) -> [NodeID] {
        membership.members.filter { !ids.contains($0) }
    }

    /// The number of elections that have been won so far.
    var elections: Int { winners.count }

    /// Returns the observations since `start`, one per line, each with the elapsed milliseconds and
    /// the peer's id.
    func formattedTrace(since start: Instant) -> String {
        trace.filter { $0.at >= start }.map { entry in
            "\((entry.at - start).milliseconds) \(entry.id) \(entry.what)"
        }.joined(separator: "\n")
    }
}
