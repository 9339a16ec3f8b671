internal import Raft

/// The settings and time limits of a guard process, which are fixed when it starts.
///
/// The plan says what kind of service runs under the lease, whether there are floating addresses, a
/// health check and a cleanup, and how the service is stopped. `raftd` and its guard use the same
/// plan, so `raftd` can work out when the guard must have acted without asking it.
///
/// The most important limits count back from the end of the lease. The guard asks the service to
/// stop ``noticeBeforeEnd`` before the lease expires, and kills the service ``stopTimeAtLeaseEnd``
/// later. The remaining time is reserved for the kill to take effect, and for the cleanup.
package struct GuardPlan: Hashable, Sendable {
    /// The kind of service that the guard runs under the lease.
    package enum ServiceKind: Hashable, Sendable, CaseIterable {
        /// A command that runs as a child process of the guard.
        case command
        /// One or more systemd units, which the guard starts and stops together as one service.
        case units
        /// There is no process to run, and the guard only holds the floating addresses.
        case nothing
    }

    package let service: ServiceKind

    /// Whether the guard adds floating addresses before the service starts, and removes them when
    /// it has ended.
    package let holdsAddress: Bool

    /// How many floating addresses there are, if ``holdsAddress`` is true.
    private let addressCount: Int

    /// Whether a cleanup command runs each time the service has ended.
    package let hasCleanup: Bool

    /// The settings of the health check, or `nil` if there is no health check.
    package let check: HealthCheckPlan?

    /// How long the service may take to stop after its health check has failed, before it is
    /// killed.
    package let stopGrace: Duration

    /// How long the service may take to stop when the stop is planned, as in a hand-over.
    ///
    /// This limit applies to every stop, except one after a failed health check. An expiring lease
    /// cuts it short.
    package let plannedGrace: Duration

    /// The signal that asks the command to stop.
    package let stopSignal: StopSignal

    /// Whether the stop signal first goes only to the command's main process.
    ///
    /// The other processes of the command get the signal when the main process has exited.
    package let stopsMainFirst: Bool

    /// The cluster's shortest election timeout, from which several of the guard's time limits are
    /// derived.
    ///
    /// With a longer election timeout, the guard can afford to wait longer.
    let electionTimeout: Duration

    /// The time between the stop signal and the kill when the lease runs out.
    package let stopTimeAtLeaseEnd: Duration

    package init(
        hasCleanup: Bool = false, check: HealthCheckPlan? = nil, stopGrace: Duration = .seconds(10),
        plannedGrace: Duration? = nil, stopSignal: StopSignal = .terminate,
        stopsMainFirst: Bool = false,
        service: ServiceKind = .command, holdsAddress: Bool = false, addressCount: Int = 1,
        electionTimeout: Duration = .milliseconds(300)
    ) {
        self.electionTimeout = electionTimeout
        stopTimeAtLeaseEnd = Timing.serviceStopAllowance(forTimeout: electionTimeout)
        self.service = service
        self.holdsAddress = holdsAddress
        self.addressCount = addressCount
        self.hasCleanup = hasCleanup
        self.check = check
        self.stopGrace = stopGrace
        self.plannedGrace = plannedGrace ?? stopGrace
        self.stopSignal = stopSignal
        self.stopsMainFirst = stopsMainFirst
    }
}

extension GuardPlan {
    /// The margin between the last kill and the end of the lease.
    ///
    /// A kill needs this time to take effect.
    static let killMargin = Duration.milliseconds(10)

    /// The time that is reserved for the cleanup at the end of an expiring lease.
    static let reservedCleanupTime = Duration.milliseconds(50)

    /// How long a cleanup may run before it is killed, unless the lease runs out first.
    package static let cleanupTimeout = Duration.seconds(10)

    /// The longest time from killing the service until its processes have exited and its cleanup
    /// has finished.
    ///
    /// This is exceeded only if the kernel is unable to end a process.
    package var longestTimeAfterKill: Duration {
        .seconds(1) + (hasCleanup ? Self.cleanupTimeout : .zero)
    }

    /// How long the guard delays its last will so that the killed service can exit first.
    ///
    /// The last will tells the other peers that `raftd` has died. The wait is worthwhile because
    /// the last will can then also say that the service has ended.
    static let willDelayWithoutCleanup = Duration.milliseconds(40)

    /// How long the guard delays its last will so that the killed service can exit and its cleanup
    /// can finish.
    ///
    /// The last will tells the other peers that `raftd` has died.
    static let willDelayWithCleanup = Duration.milliseconds(100)

    /// The longest time for which the guard process keeps running after `raftd` has died or quit.
    package static let longestLifeAfterDaemon = Duration.milliseconds(900)

    /// How long the service may take to stop when `raftd` quits.
    ///
    /// The limit is short enough for the service to end before the guard exits.
    static let stopTimeoutAtQuit = Duration.milliseconds(600)

    /// How often the guard checks whether a signal such as SIGSTOP has suspended the command.
    ///
    /// Only a standby needs a timer for this. For a running service, the guard makes the check when
    /// it wakes up for another reason.
    static let suspensionCheckInterval = Duration.seconds(1)

    /// The first and the longest interval between repeated attempts to kill a service that has not
    /// exited.
    static let killIntervals = Duration.milliseconds(2)...Duration.seconds(1)

    /// How long the kernel keeps a floating address that is not renewed, in seconds.
    ///
    /// The manual promises that the address is gone within 4 s if `raftd` and its guard are killed
    /// or frozen. The lifetime is shorter than that, because the kernel may remove the address a
    /// second late.
    package static let addressLifetime: UInt32 = 2

    /// How much longer it may take to remove all floating addresses than to remove one.
    ///
    /// The removal begins that much earlier, because the last address must be gone before the next
    /// leader adds the first. It never begins before the stop signal, while the lease can still be
    /// extended.
    var extraRemovalTime: Duration {
        min(.microseconds(500) * max(0, addressCount - 1), stopTimeAtLeaseEnd)
    }

    /// How often the guard renews the floating addresses.
    ///
    /// Renewing more often has a cost, because each renewal wakes up every program that listens for
    /// netlink events.
    static let renewalInterval = Duration.seconds(1)

    /// How soon the guard tries again after the kernel has refused to renew a floating address.
    ///
    /// This is also the shortest time between two renewals, even if another program keeps removing
    /// the address.
    static let renewalRetryInterval = Duration.milliseconds(50)

    /// How long the service may keep running after the subnet of a floating address has disappeared
    /// from this machine.
    ///
    /// A leader that is cut off from its peers may keep running the service for about as long.
    package var networkLossTimeout: Duration { electionTimeout - stopTimeAtLeaseEnd }

    /// How long `raftd` waits for the guard to renew the floating addresses before it replaces the
    /// guard.
    ///
    /// A guard that is suspended briefly does not have to be replaced, because it adds any expired
    /// address again when it wakes up. So this timeout tolerates a suspension of up to one lease.
    var renewalTimeout: Duration {
        max(.seconds(Self.addressLifetime), Self.renewalInterval + electionTimeout)
    }

    /// When the guard announces a newly added floating address, in milliseconds after adding it.
    ///
    /// The announcement is repeated because it may get lost. Also, if the former leader's `raftd`
    /// is frozen, its machine may still claim the address for 3 s.
    static let initialAnnouncementDelays = [0, 50, 250, 1_000, 2_000, 3_000, 4_000, 4_900]

    /// How often the guard announces the floating addresses after the initial burst, because a
    /// router may trust a stale cache entry for hours.
    static let announcementInterval = Duration.seconds(10)

    /// The time from the kill of the service to the end of its lease.
    var killBeforeEnd: Duration {
        Self.killMargin + (hasCleanup ? Self.reservedCleanupTime : .zero)
    }

    /// How long before the end of the lease the guard sends the stop signal.
    ///
    /// Once the signal has been sent, extending the lease no longer keeps the service running. So
    /// `raftd` must extend the lease earlier.
    package var noticeBeforeEnd: Duration { killBeforeEnd + stopTimeAtLeaseEnd }

    /// How long before the end of the lease a unit's containers are killed.
    ///
    /// That kill goes through Docker's daemon, and so takes longer than the kill of a process. It
    /// gets half of the time after the stop signal, but at most 250 ms.
    package var containerKillBeforeEnd: Duration {
        killBeforeEnd + min(stopTimeAtLeaseEnd / 2, .milliseconds(250))
    }

    /// The longest time that the guard waits for the service to end before it tells the other peers
    /// that `raftd` is gone.
    var longestWillDelay: Duration {
        hasCleanup ? Self.willDelayWithCleanup : Self.willDelayWithoutCleanup
    }
}

/// The timing and the failure limit of the service's health check.
package struct HealthCheckPlan: Hashable, Sendable {
    /// How long extra checks follow each other quickly, and `raftctl resume` waits for their pass.
    package static let quickChecksTime = Duration.seconds(2)

    /// The interval between two checks.
    package let interval: Duration

    /// How long a check may run before it is killed and counts as failed.
    package let timeout: Duration

    /// How many consecutive failures cause the service to be stopped.
    package let failures: UInt32

    /// The grace period after the start of the service, during which failed checks are ignored.
    ///
    /// The first pass normally ends this period early.
    package let startupGrace: Duration

    /// Whether the check runs as root, and so might restart the server that it tests.
    ///
    /// A pause turns such a check off even under `--check-on all`.
    package var runsAsRoot = false

    /// How long a new run may last without ever passing the check.
    package var longestStart: Duration { startupGrace + (interval + timeout) * failures }

    package init(
        interval: Duration = .seconds(1), timeout: Duration = .seconds(1), failures: UInt32 = 3,
        startupGrace: Duration = .seconds(10)
    ) {
        self.interval = interval
        self.timeout = timeout
        self.failures = failures
        self.startupGrace = startupGrace
    }
}
