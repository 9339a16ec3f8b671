package import Raft

/// What a peer knows at one moment, as far as it matters to the `PlacementPolicy`.
///
/// The defaults describe a healthy follower that knows no leader.
struct PlacementFacts: Sendable {
    let id: NodeID
    var now: Instant

    // MARK: The election

    var term = Term.zero
    var leader: NodeID?
    /// When this peer was elected, or `nil` if it does not lead.
    var electionTime: Instant?
    /// Whether this peer is preferred to its leader, and willing to take over.
    var awaitsFailback = false
    var hasPoorLinks = false

    // MARK: The service

    /// Whether this peer has a service, or has work in the library.
    var hasWork = true
    var workState = WorkState.ended
    var fitness = Fitness()
    var machine = MachineCondition()
    var isDiskFull = false
    /// Where the service last had a proven run, and where it has failed since, in that order.
    ///
    /// A run is *proven* after 2 s if it has passed its health check, or after 5 s without one.
    var recentRuns = RecentRuns()

    // MARK: The operator's choices

    var isPaused = false
    /// Whether a pause keeps the leadership here even if the service cannot run.
    var isHeldByPause = false
    var isServiceOutdated = false
    /// Whether the peers run with `--on-exit exit`.
    var exitsAfterFailedRun = false
    /// How long the health check may take to decide that a new run does not work.
    var longestCheckedStart = Duration.zero
    /// Whether the state machine runs on a thread of its own, as it does in the library.
    var isStateMachineDetached = false

    var isLeader: Bool { electionTime != nil }

    /// Whether another peer leads, on which the service has failed and has not been proven since.
    var isLeaderFailing: Bool {
        !isLeader && leader != nil && recentRuns.failedPeers.last == leader
    }
}

/// What `raftd` knows against its own machine, other than the failures of the service.
package struct MachineCondition: Hashable, Sendable {
    package var isBooting = false
    package var isSystemdSilent = false
    package var isProgramMissing = false
    /// Ten minutes after this peer last resigned for lack of the store's socket.
    package var endOfSocketResignation = Instant.zero

    package init() {}
}
