internal import RaftPOSIX
package import Raft
internal import RaftConfiguration
internal import RaftWire

// Lets a caller that asks the peers again and again wait only once for a silent one.
extension ClusterClient {
    /// Returns since when the client has been asking a peer in vain, or `nil` if it has not.
    package func startOfSilence(of id: NodeID) -> Instant? {
        index(of: id).flatMap { silence.startOfSilence(of: $0, at: .now) }
    }

    /// Returns the indices of the peers that have answered no request for `duration`, up to now.
    package func indicesOfPeers(silentFor duration: Duration) -> [Int] {
        let now = Instant.now
        return configuration.peers.indices.filter { index in
            silence.startOfSilence(of: index, at: now).map { now - $0 >= duration } ?? false
        }
    }

    /// Returns whether a view lacks only the replies of peers that have been silent for `timeout`.
    package func isComplete(_ view: ClusterView, exceptForPeersSilentFor timeout: Duration) -> Bool
    {
        let silent = indicesOfPeers(silentFor: timeout).map { configuration.peers[$0].id }
        // A peer whose port is closed soon gets that reason, which must not depend on earlier
        // queries.
        let refusing = view.reports.flatMap(\.refusingPeers)
        return view.withoutFormerMembers.ids(unreachableBecause: .noAnswer).allSatisfy {
            silent.contains($0) && !refusing.contains($0)
        }
    }

    /// Returns whether a query waits only for peers that have been silent for `timeout`.
    package func isFinished(_ query: PeerQuery, exceptForPeersSilentFor timeout: Duration) -> Bool {
        let silent = indicesOfPeers(silentFor: timeout)
        return query.targets.enumerated().allSatisfy { index, target in
            target.nextSendTime == nil || target.replies.isEmpty && silent.contains(index)
        }
    }
}
