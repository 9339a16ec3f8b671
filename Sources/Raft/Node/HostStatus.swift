/// A change in what a node's *host*, the program that runs the node, knows about the work and the
/// disk.
///
/// The host passes it to `RaftNode.report`. A report is no step, so it sends and saves nothing. It
/// only influences later decisions.
package enum HostReport: Hashable, Sendable {
    /// Whether work is running under this peer's lease.
    case work(LeaderWorkStatus)
    /// How long a client or the work may rely on this peer's lease, even if the peer hands over.
    case leaseUsage(LeaseUsageDeadline)
    /// How well the service would work on this peer if the peer were the leader.
    case fitness(Fitness)
    /// Where the service has last worked and failed.
    case recentRuns(RecentRuns)
    /// Whether this peer is configured to hand over to a follower with a higher priority.
    case preemption(isOn: Bool)
    /// Whether the disk flush that is in progress has taken longer than a heartbeat interval.
    case flush(isSlow: Bool)
    /// Whether the disk has not answered for so long that it is not expected to save a vote.
    case disk(isHung: Bool)
    /// What the operator's pause means for the work.
    case pause(WorkPause)
    /// Whether the state machine is too far behind with applying entries to accept more of them.
    case stateMachine(isOverloaded: Bool)
}

/// What the host knows about the work that runs under the lease, such as the service.
package enum LeaderWorkStatus: Hashable, Sendable {
    /// The host does not say.
    ///
    /// A program that drives a node directly may rely on the whole lease, and may transmit only the
    /// public fields of a message. Its node therefore takes no part in the release of a lease.
    case unreported
    /// The work is running or still stopping.
    case running
    /// Nothing of the work is left.
    case ended
    /// Waiting for the work is pointless, but a part of it may still be running.
    case abandoned
}

/// What `raftctl pause` means for the leader's work.
///
/// A paused leader starts no systemd unit, not even one that an expired lease has stopped.
package enum WorkPause: Hashable, Sendable {
    /// The work starts whenever the leader has a lease.
    case notPaused
    /// The work is meant to run, but this leader would not start it again.
    case leftRunning
    /// The work is not running, usually because the operator has stopped it, and must start nowhere.
    case leftStopped
}

/// The time until which a client or the service may still rely on this leader's lease.
///
/// If the leader hands over, its successor must wait until then before it claims its own lease.
package enum LeaseUsageDeadline: Hashable, Sendable {
    /// The lease may be in use until the given time, because it was promised to a client for that
    /// long.
    case until(Instant)
    /// The leader cannot stop the work that it began under the lease.
    ///
    /// The next leader must therefore wait as long as it would after a crash.
    case unbounded
}

/// Everything that the host has reported to a node, and what follows from it.
///
/// The node's rules only read this value. Each ``HostReport`` explains one of its properties.
package struct HostStatus: Hashable, Sendable {
    private(set) var work = LeaderWorkStatus.unreported
    private(set) var leaseUsage = LeaseUsageDeadline.until(.zero)
    package private(set) var fitness = Fitness()

    /// Where the service has last worked and failed, or `nil` if the cluster has no service.
    package private(set) var recentRuns: RecentRuns?

    private(set) var isPreempting = false
    private(set) var isFlushSlow = false
    private(set) var isDiskHung = false
    private(set) var pause = WorkPause.notPaused

    /// The end of the log when the state machine became overloaded, or `nil` if it is not.
    private var lastAcceptableIndex: LogIndex?

    /// Records a report that arrives while the peer's log ends at `lastIndex`.
    mutating func apply(_ report: HostReport, lastIndex: LogIndex) {
        switch report {
        case .work(let status):
            assert(status != .unreported, "other peers rely on a host that has reported its work")
            work = status
        case .leaseUsage(let deadline):
            if case .until(let old) = leaseUsage, case .until(let new) = deadline {
                assert(new >= old, "a lease that was promised to a client is not taken back")
            }
            leaseUsage = deadline
        case .fitness(let fitness): self.fitness = fitness
        case .recentRuns(let runs): recentRuns = runs
        case .preemption(let isOn): isPreempting = isOn
        case .flush(let isSlow): isFlushSlow = isSlow
        case .disk(let isHung): isDiskHung = isHung
        case .pause(let pause): self.pause = pause
        case .stateMachine(let isOverloaded):
            lastAcceptableIndex = isOverloaded ? lastAcceptableIndex ?? lastIndex : nil
        }
    }

    /// Whether this peer takes part in link checks and in the release of a lease.
    var reportsWork: Bool { work != .unreported }

    /// Returns how long a lease may still be in use after this leader has handed over, or `nil` if
    /// that is unknown.
    ///
    /// `earlierLeasesEnd` is the time by which the leases of all earlier leaders have expired. The
    /// host asks for a hand-over only when its work has ended or cannot be stopped.
    func leaseAfterHandOver(earlierLeasesEnd: Instant, at now: Instant) -> Duration? {
        switch leaseUsage {
        case .until(let end): max(now, end, earlierLeasesEnd) - now
        case .unbounded: nil
        }
    }

    /// Returns the same for a leader that gives way, whose work may still be running.
    func leaseAfterGivingWay(earlierLeasesEnd: Instant, at now: Instant) -> Duration? {
        work == .ended ? leaseAfterHandOver(earlierLeasesEnd: earlierLeasesEnd, at: now) : nil
    }

    /// Returns the last entry that a follower acknowledges if it has saved those up to `saved`.
    ///
    /// While the state machine is overloaded, new entries are not acknowledged. To the leader, that
    /// looks like a slow disk, so it stops sending entries.
    func lastIndexToAcknowledge(saved: LogIndex) -> LogIndex {
        min(saved, lastAcceptableIndex ?? saved)
    }
}

// The explorer does not store the reports about the work in its states. It tries all of them in the
// steps that read them.
extension HostStatus {
    /// Forgets what the host has reported about the work, except that it reports at all.
    mutating func eraseWorkDetails() {
        if reportsWork { work = .ended }
        leaseUsage = .until(.zero)
    }

    /// Returns a copy for each report that the host can make about the work and the lease.
    func workVariants(at now: Instant, future: Instant) -> [HostStatus] {
        [LeaderWorkStatus.ended, .running, .abandoned].flatMap { work in
            [LeaseUsageDeadline.until(now), .until(future), .unbounded].map { leaseUsage in
                var variant = self
                variant.work = work
                variant.leaseUsage = leaseUsage
                return variant
            }
        }
    }
}
