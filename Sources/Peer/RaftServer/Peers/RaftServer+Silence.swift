package import Raft

extension RaftServer {
    /// Returns the other members that have been silent for at least the minimum election timeout.
    ///
    /// A leader that was replaced because it fell silent is already in this list when the new
    /// leader's lease begins.
    package func silentMembers(at now: Instant) -> [NodeID] {
        let timeout = node.timing.electionTimeout.lowerBound
        return node.others.filter { peers.isSilent($0, for: timeout, at: now) }
    }

    /// Sends a probe to every other member, so that none of them considers this peer silent.
    package mutating func probeOtherMembers(_ step: inout ServerStep) {
        for peer in node.others { sendProbe(to: peer, &step) }
    }
}
