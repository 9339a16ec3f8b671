internal import Raft
internal import RaftGuard
internal import RaftServer

/// Keeps a follower answering while its machine shuts down, in case the leader's machine does too.
///
/// Suppose that a UPS shuts down peers 1, 2 and 3, and that the database on leader 1 needs a minute
/// to save. If peers 2 and 3 exited at once, peer 1 would lose its lease and kill the database. So
/// they stay until peer 1 no longer says that it is stopping the service.
struct ShutdownWait: Hashable, Sendable {
    /// When the wait ends, whatever the leader says.
    private let limit: Instant
    private var term: Term
    /// Until when the leader may still begin its stop.
    private var initialEnd: Instant
    /// Until when the leader's last report of a stop counts; `nil` before the first one.
    private var reportEnd: Instant?
    private var nextQuery: Instant

    /// How long to wait for a stop to begin, because machines do not get their signals together.
    static let initialWait = Duration.seconds(4)

    /// Only the answer to the latest query counts, so this is longer than any round trip.
    static let queryInterval = Duration.milliseconds(500)

    /// The time on top of the service's own limit, for the initial wait and for dependent units.
    static let margin = Duration.seconds(30)

    /// The limit if the service has none or is unknown; systemd forces a shutdown after this time.
    static let longestStop = Duration.seconds(1_800)

    /// Begins the wait; `longestStop` is the time that the service has to stop, if this peer knows.
    init(in term: Term, longestStop: Duration?, at now: Instant) {
        self.term = term
        limit = now + min(longestStop ?? Self.longestStop, Self.longestStop) + Self.margin
        initialEnd = now + Self.initialWait
        nextQuery = now
    }

    private var end: Instant { min(limit, max(initialEnd, reportEnd ?? .zero)) }

    var deadline: Instant { min(end, nextQuery) }

    /// Asks the leader if that is due.
    ///
    /// This must happen before the peer finishes its turn, because a signature needs random numbers.
    mutating func askLeader<Machine>(of peer: inout RaftServer<Machine>, _ turn: inout ServiceTurn)
    {
        guard turn.now >= nextQuery else { return }
        nextQuery = turn.now + Self.queryInterval
        peer.askForLeaderService(&turn.peer)
    }

    /// Handles the leader's answer, and returns whether the wait goes on.
    mutating func advance<Machine>(on peer: inout RaftServer<Machine>, _ turn: inout ServiceTurn)
        -> Bool
    {
        // A new leader may have started the service just before its own machine shuts down.
        if peer.node.leader != nil, peer.node.durable.term != term {
            term = peer.node.durable.term
            initialEnd = turn.now + Self.initialWait
        }
        switch peer.takeLeaderService() {
        case nil: break
        case .absent?: return false
        case .notStopping?: if reportEnd != nil { reportEnd = turn.now }
        case .stopping?:
            if reportEnd == nil { turn.note(.shutdownDelayed) }
            // A few answers may get lost. After an election timeout of silence, the lease is over.
            let silence = peer.node.timing.electionTimeout.lowerBound
            reportEnd = turn.now + silence + Self.queryInterval * 4
            // This keeps systemd from killing `raftd` at the `TimeoutStopSec=` of its own unit.
            turn.actions.notifications.append(.needs(silence))
        }
        return turn.now < end
    }
}

extension LeaderCommand {
    /// How long a planned stop of the service may take, according to this machine's settings.
    var longestStop: Duration {
        let grace = settings.plan.plannedGrace
        return min(grace, inspection.longestStop ?? grace) + settings.plan.longestEnd
    }
}
