internal import Raft
internal import RaftGuard
internal import RaftServer

/// Keeps a follower running for a while after its stop signal, in case the leader is being stopped
/// too.
///
/// Suppose that a UPS shuts down peers 1, 2 and 3, and that the database on leader 1 needs a minute
/// to save its data. If peers 2 and 3 exited at once, peer 1 would lose its lease and kill the
/// database. So they keep running until peer 1 no longer reports that it is stopping the service.
struct FollowerShutdownDelay: Hashable, Sendable {
    /// The time at which the wait ends, regardless of what the leader reports.
    private let limit: Instant
    private let initialWait: Duration
    private var term: Term
    /// The time until which the follower waits for the leader to begin stopping its service.
    private var initialWaitEnd: Instant
    /// The time at which the follower stops trusting the leader's last reply that its service is
    /// still stopping.
    ///
    /// It is `nil` until the first such reply arrives.
    private var stopReportExpiry: Instant?
    private var nextQuery: Instant

    /// How long a follower whose machine shuts down waits for the leader to begin stopping its
    /// service.
    ///
    /// The machines do not get their shutdown signals at the same moment.
    static let waitAtShutdown = Duration.seconds(4)

    /// The same wait if only `raftd` is stopped, which is short because it slows every restart.
    ///
    /// It leaves time for the reply to the query that is sent after one second.
    static let waitAtPlainStop = Duration.milliseconds(1_100)

    /// The interval between queries to the leader.
    ///
    /// Only the reply to the latest query counts, so the interval is longer than any round trip.
    static let queryInterval = Duration.milliseconds(500)

    /// The extra time for which a follower may delay its exit, on top of the service's stop
    /// timeout.
    ///
    /// The leader may begin to stop its service a little later, and dependent systemd units need
    /// time to stop too.
    static let margin = Duration.seconds(30)

    /// The stop timeout to assume if the service's own timeout is unlimited or unknown.
    ///
    /// After this time, systemd forces the shutdown anyway.
    static let longestStop = Duration.seconds(1_800)

    /// Begins the wait.
    ///
    /// `longestStop` is the time that the service may take to stop, or `nil` if this peer does not
    /// know it.
    init(in term: Term, initialWait: Duration, longestStop: Duration?, at now: Instant) {
        self.initialWait = initialWait
        self.term = term
        limit = now + min(longestStop ?? Self.longestStop, Self.longestStop) + Self.margin
        initialWaitEnd = now + initialWait
        nextQuery = now
    }

    private var end: Instant { min(limit, max(initialWaitEnd, stopReportExpiry ?? .zero)) }

    var deadline: Instant { min(end, nextQuery) }

    /// Asks the leader whether it is stopping its service, if the next query is due.
    ///
    /// Signing the query needs random numbers, which are available only until the peer finishes its
    /// step. So call this before `RaftServer.finishStep`.
    mutating func queryLeaderIfDue<Machine>(
        of peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        guard step.now >= nextQuery else { return }
        nextQuery = step.now + Self.queryInterval
        peer.queryLeaderForServiceState(&step.peer)
    }

    /// Updates the wait from the leader's latest reply, and returns whether the follower must keep
    /// delaying its exit.
    mutating func shouldKeepWaiting<Machine>(
        on peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    )
        -> Bool
    {
        // A new leader may have started the service just before its own machine shuts down.
        if peer.node.leader != nil, peer.node.durable.term != term {
            term = peer.node.durable.term
            initialWaitEnd = step.now + initialWait
        }
        switch peer.takeServiceStateReply() {
        case nil: break
        case .absent?: return false
        case .notStopping?: if stopReportExpiry != nil { stopReportExpiry = step.now }
        case .stopping?:
            if stopReportExpiry == nil { step.log(.shutdownDelayed) }
            // A few replies may get lost. After an election timeout of silence, the leader's lease
            // is over.
            let silence = peer.node.timing.electionTimeout.lowerBound
            stopReportExpiry = step.now + silence + Self.queryInterval * 4
            // This keeps systemd from killing `raftd` at the `TimeoutStopSec=` of its own unit.
            step.actions.notifications.append(.extendTimeout(silence))
        }
        return step.now < end
    }
}

extension LeaderCommand {
    /// The longest time that a planned stop of the service may take, according to this machine's
    /// settings.
    var longestStop: Duration {
        let grace = settings.plan.plannedGrace
        return min(grace, inspection.longestStop ?? grace) + settings.plan.longestTimeAfterKill
    }
}
