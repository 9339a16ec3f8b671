internal import Raft

/// Decides whether the service has failed on this peer for a reason that lies with this machine.
///
/// Suppose that the service works on peer 1, and that a new version fails on peer 2 before it is
/// proven. If the service then returns to peer 1 and is proven there without a failure, peer 2 has
/// *failed its trial*, and `raftctl check` does not count on it. If the service had failed on peer 1
/// too, the cause might have been a database that was down, and peer 2 might work again.
///
/// The evidence is the `RecentRuns` in the leaders' heartbeats. Whatever this peer has missed of
/// them counts in its favour.
struct FailedTrialTracker: Hashable, Sendable {
    private enum Evidence: Hashable {
        case none
        /// A run has failed here, and the service had last worked on `home`.
        case failed(home: NodeID)
        /// `home` leads this term, and has yet to prove the service again.
        case returned(home: NodeID, Term)
    }

    private(set) var hasFailedTrial = false
    private var evidence = Evidence.none

    /// Records a failed run on this peer, which `runs` already includes.
    mutating func recordFailure(_ runs: RecentRuns) {
        // After a proven run, the service has last worked here, so there is no fallback. After
        // failures on eight different peers, a full list may have lost that of the fallback.
        if let home = runs.fallbackPeer, !runs.isFull { evidence = .failed(home: home) }
    }

    /// Records what the leader of `term` says about the recent runs.
    mutating func update(_ runs: RecentRuns, from leader: NodeID, in term: Term, on peer: NodeID) {
        let home: NodeID
        switch evidence {
        case .none: return
        case .failed(let id), .returned(let id, _): home = id
        }
        guard runs.lastWorkingPeer == home, !runs.failedPeers.contains(home) else {
            return evidence = .none
        }
        guard !runs.failedPeers.contains(peer) else {
            return evidence = leader == home ? .returned(home: home, term) : evidence
        }
        // A proven run has emptied the list, unless `home` has restarted and leads the next term. A
        // rehearsal moves on at once, so the next leader may be the first to tell of the proof.
        if case .returned(_, let returnTerm) = evidence,
            term == returnTerm || term == returnTerm.next && leader != home
        {
            hasFailedTrial = true
        }
        evidence = .none
    }
}
