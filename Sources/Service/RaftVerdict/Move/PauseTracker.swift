package import Raft
package import RaftClient
internal import RaftWire

/// Notices that an operator has run `raftctl pause` while a drain or a rehearsal is under way.
///
/// A paused leader whose unit is stopped looks like a service that does not come up. But bringing the
/// service back would start it in the middle of that operator's work, so the command has to stop.
///
/// A pause from before the command does not count, because the command's user has decided to move
/// the service in spite of it.
package struct PauseTracker: Sendable {
    /// The first peer that has been paused since the first view.
    package private(set) var pausedPeer: NodeID?

    private var peersSeenUnpaused: [NodeID] = []
    private var firstLeader: NodeID?

    package init() {}

    package mutating func record(_ view: ClusterView) {
        firstLeader = firstLeader ?? view.leaderReport?.id
        pausedPeer = pausedPeer ?? view.reports.first(where: hasNewPause)?.id
        peersSeenUnpaused = (peersSeenUnpaused + view.ids { !$0.isPaused }).distinct
    }

    /// Returns whether a peer is paused, and was not when the command began.
    ///
    /// Suppose that peer 1 leads at first, and that peer 2 is paused in its first reply to arrive. If
    /// peer 2 now leads, the pause is new, because an older one would have ended under peer 1.
    /// Otherwise, peer 2 has just booted with an old pause, and has yet to hear of the leader.
    private func hasNewPause(_ peer: StateReport) -> Bool {
        let isLaterLeader = peer.isLeader && firstLeader != nil && firstLeader != peer.id
        return peer.isPaused && (peersSeenUnpaused.contains(peer.id) || isLaterLeader)
    }
}
