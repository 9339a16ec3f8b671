package import Raft

extension RaftServer {
    /// The other members from which no datagram has come for the shortest election timeout.
    ///
    /// A leader that was replaced for its silence is among them when its successor's lease begins.
    package func silentMembers(at now: Instant) -> [NodeID] {
        let timeout = node.timing.electionTimeout.lowerBound
        return node.others.filter { peers.isSilent($0, for: timeout, at: now) }
    }

    /// Sends each other member a probe, so that none of them takes this peer for silent.
    package mutating func probeOthers(_ turn: inout Turn) {
        for peer in node.others { probe(peer, &turn) }
    }
}
