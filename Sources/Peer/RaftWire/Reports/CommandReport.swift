package import Raft

/// The state of the user's service on one peer, as part of that peer's ``StateReport``.
///
/// The service is the command or systemd unit that runs only on the peer that holds the leader
/// lease.
package struct CommandReport: Hashable, Sendable {
    package enum State: String, Hashable, Sendable, CaseIterable {
        /// The service is not supposed to run, because this peer does not hold the leader lease.
        case idle
        /// The peer has ordered the service to start, but it is not running yet.
        case starting
        /// The service is running.
        case running
        /// The service has been asked to stop, and has not exited yet.
        case stopping
        /// The service exited on its own, and will be restarted after a delay.
        case backingOff = "backing-off"
        /// The service could not be started, and the peer will try again after a delay.
        case cannotStart = "cannot-start"
        /// The service is running, but its health check fails.
        case failingCheck = "failing-check"
    }

    /// The state of a standby, which is a service that `--standby` starts ahead of time so that it
    /// can take over quickly.
    package enum StandbyState: String, Hashable, Sendable, CaseIterable {
        /// The standby service cannot take over yet.
        ///
        /// A standby asks to lead once it has warmed up. Either this one has not asked yet, or its
        /// peer is unwilling to lead.
        case warming
        /// The standby service has warmed up and asked to lead, and is waiting for its peer to
        /// become the leader.
        case ready
        /// The standby service has taken over: its peer became the leader, and told it the term.
        ///
        /// From then on, ``CommandReport/state`` describes the service.
        case answered
    }

    /// Why the service does not move from the leader, where it fails, to a follower that may work.
    package enum PassOverReason: String, Hashable, Sendable, CaseIterable {
        /// The follower cannot reach a majority well enough to hold a lease.
        case poorLinks = "links"
        /// `--on-exit restart` keeps a failing service where it is.
        case restartPolicy = "restart"
    }

    /// What the health check says about the user's server on one machine.
    package enum CheckState: String, Hashable, Sendable, CaseIterable {
        case pending, passing, failing
        /// A pause has turned the check off.
        case off
    }

    package var state: State

    /// Whether the peer starts no program, and only holds floating addresses while it leads.
    package var isAddressOnly = false

    /// The state of the health check, if only the address moves and this peer runs a check.
    package var check: CheckState?

    /// Whether the service works on this peer, and whether the peer could take it over.
    package var health: ServiceHealth { reportedHealth ?? ServiceHealth(derivedFrom: self) }

    /// The health as the peer sent it, or `nil` in a shortened reply.
    package var reportedHealth: ServiceHealth?

    /// The name of the service's systemd unit, such as `nginx`.
    ///
    /// It is `nil` unless the service consists of exactly one unit.
    package var unit: String?

    /// The state of a service that was started in advance with `--standby`.
    ///
    /// It is `nil` if the peer runs without `--standby`, or is a witness that never leads.
    package var standby: StandbyState?

    /// The state of a standby that is still waiting to take over, or `nil` if there is none.
    package var waitingStandby: StandbyState? { standby == .answered ? nil : standby }

    /// The process id of the service's command.
    ///
    /// It is `nil` while the command is not running.
    package var processID: UInt64?

    /// How long the service has been in its current state, sent in whole milliseconds.
    ///
    /// This is a duration rather than a timestamp, because the clocks of two hosts may disagree.
    package var timeInState: Duration

    /// The number of times that the service has exited on its own since the peer started.
    package var exits: UInt64

    /// The service's most recent exit status, as a shell would report it.
    package var lastStatus: UInt64?

    /// The time until the next attempt to start the service, sent in whole milliseconds.
    ///
    /// It is `nil` if no attempt is planned.
    package var timeUntilRestart: Duration?

    /// The reason why the service cannot be started or stopped, or the error of its check.
    package var error: ServiceError?

    /// The ``error`` as one text.
    package var reason: String? {
        get { error?.description }
        set { error = newValue.map { ServiceError($0) } }
    }

    /// The parts of ``reason``, if it is about a systemd unit that has ended.
    package var unitFailure: UnitFailure?

    /// Something that a unit lacks on this peer, but that its start might still provide.
    ///
    /// It is `nil` once the service has worked on this peer anyway.
    package var startDoubt: String?

    /// How many times in a row the service failed before its current run.
    ///
    /// It is `nil` unless the service is in a crash loop.
    package var failures: UInt64?

    /// Whether the service's last run was stopped because its health check failed.
    ///
    /// In that case ``lastStatus`` is meaningless.
    package var failedCheck = false

    /// Whether the service's last run ended because the peer's guard process died.
    ///
    /// The service is then not at fault, although ``lastStatus`` shows a kill.
    package var hasLostGuard = false

    /// The latest term whose last run on this peer was killed, because it took too long to obey an
    /// order to stop.
    package var killedTerm: Term?

    /// Whether the health check that is failing now, or that stopped the last run, took longer than
    /// `--check-timeout`.
    package var hasCheckTimedOut = false

    /// The number of times within the last hour that the service was stopped because the leader
    /// lease expired.
    ///
    /// It is `nil` if that has not happened.
    package var interruptions: UInt64?

    /// A longer election timeout that would have prevented the lease expiries counted in
    /// ``interruptions``.
    ///
    /// It is `nil` if even the longest allowed timeout is too short.
    package var suggestedElectionTimeout: Duration?

    /// How the service's `--cleanup` command failed, such as `took too long`.
    ///
    /// It is `nil` unless the peer is still retrying the cleanup.
    package var cleanupFailure: String?

    /// Whether the service could start processes as another user, which the peer would not be
    /// permitted to kill.
    package var mayEscape = false

    /// Whether the service has yet to pass its health check in the current run.
    ///
    /// It is false if the service has no health check.
    package var isUnchecked = false

    /// The latest failure of the check while the run ``isUnchecked``.
    ///
    /// Such a failure does not count, so it is no ``problem``, and only explains the wait.
    package var uncountedCheckError: ServiceError?

    /// Whether there is an ``uncountedCheckError``, although the start period is over.
    package var isCheckOverdue = false

    /// Whether systemd has not answered for 10 s on the peer's machine.
    package var isSystemdSilent = false

    /// Whether a running unit has lost its main process while systemd is silent, and no health check
    /// shows that the service still works.
    package var mayBeDown = false

    package var unitWarnings: Set<UnitWarning> = []

    /// The name of a systemd unit that can start the service without the leader lease.
    ///
    /// This happens if the configured unit is only a wrapper that pulls in a second unit. The
    /// wrapper has a gate (a drop-in that checks the lease), but the second unit has none. The
    /// value names the second unit, and is `nil` if there is no such unit.
    package var ungatedUnit: String?

    /// A file system path through which an ordinary user could gain root on the peer's machine, or
    /// `nil` if there is none.
    ///
    /// Before systemd starts the service's unit, it runs commands that check for the lease (the
    /// gate). Sometimes they have to run as root, and they still get the unit's environment. A user
    /// who can edit the unit's environment file, for example, could then make root load any code.
    package var pathThatExposesRoot: String?

    /// Whether the health check searches for processes, and so could pass by finding the peer's own.
    package var checkFindsPeer = false

    /// The most floating IPv6 addresses that a busy machine is sure to renew in time.
    ///
    /// Linux needs longer to renew an IPv6 address the more it has. With 15 % of a core, 1,024 of
    /// them kept expiring, whereas 256 held with 5 %.
    package static let maximumIPv6Addresses = 256

    /// Whether the service has more than ``maximumIPv6Addresses``.
    package var hasTooManyAddresses = false

    /// The service's floating IP addresses, in the form that ``summary(ofAddresses:)`` returns.
    ///
    /// It is `nil` if there are none.
    package var addresses: String?

    /// Whether the floating IP addresses are currently assigned to the peer's machine.
    package var holdsAddresses = false

    /// Whether the machine has one of the service's floating IP addresses although this peer did
    /// not assign it.
    ///
    /// Normally only the peer's guard process assigns these addresses.
    package var hasStrayAddress = false

    /// Whether the peer declines to lead because its machine cannot use the service's floating IP
    /// addresses.
    ///
    /// The cause is a problem with that machine's network.
    package var isUnfit = false

    /// The reason why the service does not work on this peer.
    ///
    /// While there is such a reason, other peers are preferred as the leader. The value is `nil` if
    /// the service is not failing, or if the peer does not report a reason.
    package var failing: Fitness.FailureReason?

    /// Why this follower does not get the service, or `nil` if the service has not just failed on the
    /// leader, or if the peer knows of no such reason.
    package var passOverReason: PassOverReason?

    /// What the peer does if its command ends, in spite of the pause.
    ///
    /// It is `nil` unless the peer is paused and the service is a command. The value is that of
    /// `--on-exit`.
    package var commandEndInPause: String?

    /// Whether the work of a `RaftPeer` has returned in the term that the peer leads.
    ///
    /// The ``state`` stays `running`, because work is allowed to return.
    package var hasWorkReturned = false

    /// What to do about a health check that has timed out.
    package static let checkTimeoutAdvice = "if the service is only slow, raise --check-timeout"

    /// What has happened to a service that has lost its guard, as a phrase that follows its name.
    package static let lostGuardPhrase = "ended because raftd's guard process was killed"

    /// Returns a short description of a list of addresses.
    ///
    /// Two peers with the same addresses get the same description, whatever the order.
    package static func summary(ofAddresses addresses: [String]) -> String {
        let sorted = addresses.sorted()
        let all = sorted.joined(separator: " ")
        guard all.utf8.count > 64 else { return all }
        // A longer list would swamp every message, so it becomes the first address and an FNV-1a hash.
        let hash = all.utf8.reduce(0x811C_9DC5 as UInt32) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return "\(sorted[0]) and \(sorted.count - 1) more (\(String(hash, radix: 16)))"
    }

    package init(
        state: State, processID: UInt64? = nil, timeInState: Duration, exits: UInt64 = 0,
        lastStatus: UInt64? = nil, timeUntilRestart: Duration? = nil, reason: String? = nil
    ) {
        self.state = state
        self.processID = processID
        self.timeInState = timeInState
        self.exits = exits
        self.lastStatus = lastStatus
        self.timeUntilRestart = timeUntilRestart
        self.reason = reason
    }

    /// Whether the report has text that a health check has printed.
    package var hasCheckOutput: Bool {
        error?.checkOutput != nil || uncountedCheckError?.checkOutput != nil
    }

    package mutating func removeCheckOutput() {
        error?.checkOutput = nil
        uncountedCheckError?.checkOutput = nil
    }
}

extension CommandReport: Report {
    static let blank = CommandReport(state: .idle, timeInState: .zero)

    static let fields: [ReportField<Self>] = [
        .init("state", \.state, .required),
        .init("pid", \.processID, json: .always),
        .init("since", \.timeInState, .required),
        .init("exits", \.exits, .required),
        .init("lastStatus", \.lastStatus, json: .always),
        .init("nextTry", \.timeUntilRestart, json: .always),
        .init("reason", \.error, json: .always),
        .init("output", \.error.checkOutput, json: .never),
        .init("onlyIPs", \.isAddressOnly, json: .named("addressOnly")),
        .init("check", \.check),
        .init("failures", \.failures),
        .init("doubt", \.startDoubt),
        .init("failedCheck", \.failedCheck),
        .init("lostGuard", \.hasLostGuard),
        .init("killedTerm", \.killedTerm, json: .never),
        .init("slowCheck", \.hasCheckTimedOut, json: .never),
        .init("interruptions", \.interruptions),
        .init("sparingTimeout", \.suggestedElectionTimeout),
        .init("cleanup", \.cleanupFailure),
        .init("mayEscape", \.mayEscape),
        .init("unchecked", \.isUnchecked),
        .init("lastCheck", \.uncountedCheckError),
        .init("lastOutput", \.uncountedCheckError.checkOutput, json: .never),
        .init("overdue", \.isCheckOverdue, json: .never),
        .init("systemdSilent", \.isSystemdSilent),
        .init("mayBeDown", \.mayBeDown),
        .init("lacksGate", \.[has: .lacksGate]),
        .init("unstoppable", \.[has: .unstoppableWork], json: .named("unstoppableWork")),
        .init("leavesContainer", \.[has: .leavesContainer]),
        .init("oldGate", \.[has: .outdatedGate], json: .named("gateOutdated")),
        .init("unit", \.unit, json: .never),
        .init("failedUnit", \.unitFailure, json: .never),
        .init("ungated", \.ungatedUnit, json: .never),
        .init("rootGate", \.pathThatExposesRoot, json: .named("gateExposesRoot")),
        .init("checkFindsPeer", \.checkFindsPeer),
        .init("ips", \.addresses, json: .named("floatingIPs")),
        .init("hasIPs", \.holdsAddresses, json: .never),
        .printed("holdsFloatingIPs") { $0.addresses == nil ? nil : $0.holdsAddresses },
        .init("strayIP", \.hasStrayAddress, json: .named("strayFloatingIP")),
        .init("tooManyIPs", \.hasTooManyAddresses, json: .named("tooManyFloatingIPs")),
        .init("unfit", \.isUnfit),
        .init("failing", \.failing),
        .init("standby", \.standby, json: .never),
        .printed("standby") { $0.waitingStandby },
        .init("passedOver", \.passOverReason, json: .never),
        .init("onExit", \.commandEndInPause, json: .never),
        .init("returned", \.hasWorkReturned),
        .init("health", \.reportedHealth, json: .never),
        .printed("proven") { $0.reportedHealth?.isProven == true ? true : nil },
        .printed("failedTrial") { $0.health.hasFailedTrial ? true : nil },
    ]

    private subscript(has warning: UnitWarning) -> Bool {
        get { unitWarnings.contains(warning) }
        set { if newValue { unitWarnings.insert(warning) } else { unitWarnings.remove(warning) } }
    }
}

extension CommandReport.State: FieldValue {}
extension CommandReport.CheckState: FieldValue {}
extension CommandReport.StandbyState: FieldValue {}
extension CommandReport.PassOverReason: FieldValue {}
extension Fitness.FailureReason: FieldValue {}
