internal import Raft

/// The tasks of a guard, as far as they are known when it starts.
package struct GuardPlan: Hashable, Sendable {
    /// What runs under the lease.
    package enum Service: Hashable, Sendable, CaseIterable {
        /// A child of the guard.
        case command
        /// Units that systemd starts; the guard treats them together as its command.
        case units
        /// Nothing, so the guard only holds the address.
        case nothing
    }

    package let service: Service

    /// Whether this machine has floating addresses from before the command starts until its end.
    package let holdsAddress: Bool

    /// Whether a clean-up runs after each end of the command.
    package let hasCleanup: Bool

    /// How to check the command's health; `nil` if there is no check.
    package let check: CheckPlan?

    /// How long a command may take to end after its check failed.
    package let grace: Duration

    /// How long it may take at any other stop, as long as its lease is renewed.
    package let plannedGrace: Duration

    /// The signal that asks the command to end.
    package let stopSignal: StopSignal

    /// Whether the stop signal first goes only to the command's main process.
    ///
    /// The processes that it started get the signal when the main process has ended.
    package let stopsMainFirst: Bool

    /// The shortest election timeout; the longer it is, the more patience the guard can afford.
    let electionTimeout: Duration

    /// The time between the request to end and the kill, if the lease runs out.
    package let notice: Duration

    package init(
        hasCleanup: Bool = false, check: CheckPlan? = nil, grace: Duration = .seconds(10),
        plannedGrace: Duration? = nil, stopSignal: StopSignal = .terminate,
        stopsMainFirst: Bool = false,
        service: Service = .command, holdsAddress: Bool = false,
        electionTimeout: Duration = .milliseconds(300)
    ) {
        self.electionTimeout = electionTimeout
        notice = Timing.stopTime(at: electionTimeout)
        self.service = service
        self.holdsAddress = holdsAddress
        self.hasCleanup = hasCleanup
        self.check = check
        self.grace = grace
        self.plannedGrace = plannedGrace ?? grace
        self.stopSignal = stopSignal
        self.stopsMainFirst = stopsMainFirst
    }
}

extension GuardPlan {
    /// How long before the lease ends the command is killed, because killing takes time, too.
    static let margin = Duration.milliseconds(10)

    /// The time before the end of the lease that is reserved for a clean-up.
    static let cleanupTime = Duration.milliseconds(50)

    /// How long a clean-up may take if the lease continues.
    package static let longestCleanup = Duration.seconds(10)

    /// How long after its grace a command needs at most to end, including its clean-up.
    ///
    /// Only a process that the kernel cannot end takes longer.
    package var longestEnd: Duration { .seconds(1) + (hasCleanup ? Self.longestCleanup : .zero) }

    /// How long the will waits for the end of a killed command: after that end, it can promise
    /// more.
    static let patience = Duration.milliseconds(40)

    /// How long the will waits if there is also a clean-up.
    static let patienceWithCleanup = Duration.milliseconds(100)

    /// How long a guard outlives its daemon at most.
    package static let longestAfterDeath = Duration.milliseconds(900)

    /// How long a command has to end if its daemon quits, so that it ends before the guard does.
    static let longestStopAtQuit = Duration.milliseconds(600)

    /// How often a guard looks whether a signal has stopped its command.
    ///
    /// It wakes up for this only while its command is a standby.
    static let lookInterval = Duration.seconds(1)

    /// The pauses between attempts to kill a command that has not ended: the first and the longest.
    static let killPauses = Duration.milliseconds(2)...Duration.seconds(1)

    /// How long the kernel keeps an address that is not renewed, in seconds.
    ///
    /// The kernel may be a second late, and the address must be gone within 4 s.
    package static let addressLifetime: UInt32 = 2

    /// How often the guard renews the address; each time, every program that watches netlink wakes.
    static let renewalInterval = Duration.seconds(1)

    /// How soon the guard tries again if the kernel refuses a renewal.
    ///
    /// No renewal follows another one sooner, even if a program keeps removing the address.
    static let renewalRetry = Duration.milliseconds(50)

    /// How long a running service may lack the network of its addresses.
    ///
    /// That is about as long as it may lack its peers.
    package var networkPatience: Duration { electionTimeout - notice }

    /// How long the daemon waits for the next renewal.
    ///
    /// An address that expires in a pause comes back, so only a pause that outlasts a lease counts.
    var renewalLimit: Duration {
        max(.seconds(Self.addressLifetime), Self.renewalInterval + electionTimeout)
    }

    /// When the guard announces a new address, in milliseconds after it was added.
    ///
    /// An announcement may get lost, and a frozen machine may answer for the address for 3 s.
    static let announcements = [0, 50, 250, 1_000, 2_000, 3_000, 4_000, 4_900]

    /// How often the guard announces after that, because a router may trust its cache for hours.
    static let announcementInterval = Duration.seconds(10)

    /// How long before the end of its lease a command is killed.
    var killBeforeEnd: Duration { Self.margin + (hasCleanup ? Self.cleanupTime : .zero) }

    /// How long before the end of its lease a command is asked to end.
    ///
    /// An extension that comes later has no effect, so the daemon must not count on one.
    package var noticeBeforeEnd: Duration { killBeforeEnd + notice }

    /// How long the will waits for the end of the command.
    var patienceForEnd: Duration { hasCleanup ? Self.patienceWithCleanup : Self.patience }
}

/// How a command's health is checked.
package struct CheckPlan: Hashable, Sendable {
    /// The interval between two checks.
    package let interval: Duration

    /// How long a check may take; a longer one counts as failed.
    package let timeout: Duration

    /// How many failures in a row end the command.
    package let failures: UInt32

    /// How long after the start failures do not count, unless a check has passed.
    package let grace: Duration

    package init(
        interval: Duration = .seconds(1), timeout: Duration = .seconds(1), failures: UInt32 = 3,
        grace: Duration = .seconds(10)
    ) {
        self.interval = interval
        self.timeout = timeout
        self.failures = failures
        self.grace = grace
    }
}
