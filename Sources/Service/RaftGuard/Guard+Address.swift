internal import Raft

/// The part of the guard that adds, renews, announces and removes the floating IP addresses.
///
/// The guard adds them before the service starts, and removes them after it has ended, but no later
/// than the end of the lease. If `raftd` learns that another peer has become the leader, it has the
/// guard remove them earlier.
extension Guard {
    /// When to renew and announce the floating IP addresses.
    ///
    /// The schedule exists while this machine holds the addresses or is adding them.
    struct FloatingAddressSchedule: Hashable {
        var lastRenewal: Instant
        var nextRenewal: Instant
        /// When to send the remaining announcements (ARP or neighbour advertisement), in ascending
        /// order.
        var announcements: [Instant] = []
        /// Whether the kernel has confirmed that the addresses were added.
        var isConfirmed = false
        /// When the kernel began to refuse the renewal of the addresses.
        ///
        /// The value is `nil` if the last renewal succeeded.
        var refusedSince: Instant?
    }

    /// When the floating addresses next have to be renewed, announced or removed.
    ///
    /// The value is `nil` if the machine does not hold them.
    var addressDeadline: Instant? {
        heldAddressSchedule.map {
            addressRemovalTime.orEarlier($0.nextRenewal).orEarlier($0.announcements.first)
        }
    }

    /// When the floating addresses must be removed, even if some of the service's processes are
    /// still running.
    private var addressRemovalTime: Instant {
        ((run?.leaseUntil ?? .zero) - GuardPlan.killMargin - plan.extraRemovalTime)
            .orEarlier(exitDeadline)
    }

    /// Adds the floating addresses to this machine, and schedules their first renewal.
    mutating func acquireAddress(at now: Instant, _ actions: inout [GuardAction]) {
        heldAddressSchedule = FloatingAddressSchedule(
            lastRenewal: now, nextRenewal: now + GuardPlan.renewalInterval)
        actions.append(.holdAddress)
    }

    mutating func releaseAddress(_ actions: inout [GuardAction]) {
        guard heldAddressSchedule.take() != nil else { return }
        actions += [.releaseAddress, .report(.address(isHeld: false))]
    }

    /// Handles the kernel's confirmation that the floating addresses were added or renewed.
    ///
    /// Newly added addresses are announced, and a service that was waiting for them is started.
    mutating func handleAddressConfirmation(
        isNew: Bool, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard let held = heldAddressSchedule, let run else { return }
        if isNew || !held.isConfirmed || held.refusedSince != nil { restartAnnouncements(at: now) }
        heldAddressSchedule?.isConfirmed = true
        heldAddressSchedule?.refusedSince = nil
        heldAddressSchedule?.nextRenewal = max(
            held.nextRenewal, now + GuardPlan.renewalRetryInterval)
        maintainAddress(at: now, &actions)
        if heldAddressSchedule != nil { actions.append(.report(.address(isHeld: true))) }
        guard !held.isConfirmed else { return }
        // Adding the addresses may have taken so long that the lease is now about to expire.
        switch (phase, now < stopSignalTime(of: run)) {
        case (.starting, true): launchService(run.term, at: now, &actions)
        case (.starting, false): cancelStart(run, CommandEnd(nil, because: .lease), &actions)
        case (.running, true): actions.append(.report(.started(run.term, process: run.process)))
        case (.running, false), (.idle, _), (.terminating, _), (.killing, _), (.cleaning, _): break
        }
    }

    mutating func restartAnnouncements(at now: Instant) {
        heldAddressSchedule?.announcements = GuardPlan.initialAnnouncementDelays.map {
            now + .milliseconds($0)
        }
    }

    /// Schedules an early renewal of the floating addresses, because one of them was removed or its
    /// network has changed.
    mutating func scheduleEarlyRenewal() {
        if let held = heldAddressSchedule {
            heldAddressSchedule?.nextRenewal = held.lastRenewal + GuardPlan.renewalRetryInterval
        }
    }

    /// Stops the service, or cancels its start, because the kernel has refused a floating address.
    ///
    /// A refused renewal is first retried for a short time, because a network manager briefly
    /// removes the network while it reloads.
    mutating func handleAddressRefusal(
        because reason: String, at now: Instant, _ actions: inout [GuardAction]
    ) {
        let since = heldAddressSchedule?.refusedSince ?? now
        if heldAddressSchedule?.isConfirmed == true, now < since + plan.networkLossTimeout {
            heldAddressSchedule?.refusedSince = since
            heldAddressSchedule?.nextRenewal = now + GuardPlan.renewalRetryInterval
            return
        }
        switch phase {
        case .starting(let run):
            let cause = "was not started: \(reason)"
            cancelStart(run, CommandEnd(nil, because: .address, cause: cause), &actions)
        case .running(var run, let schedule):
            run.endCause = "was ended: \(reason)"
            releaseAddress(&actions)
            beginGracefulStop(
                run, schedule, because: .address, killAt: now + plan.plannedGrace, at: now, &actions
            )
        case .idle, .terminating, .killing, .cleaning: releaseAddress(&actions)
        }
    }

    private mutating func cancelStart(
        _ run: ServiceRun, _ end: CommandEnd, _ actions: inout [GuardAction]
    ) {
        phase = .idle
        releaseAddress(&actions)
        actions.append(.report(.ended(run.term, end)))
    }

    /// Renews, announces or removes the floating addresses if it is time to do so.
    mutating func maintainAddress(at now: Instant, _ actions: inout [GuardAction]) {
        guard var held = heldAddressSchedule else { return }
        guard now < addressRemovalTime else { return releaseAddress(&actions) }
        if held.announcements.contains(where: { $0 <= now }) {
            held.announcements.removeAll { $0 <= now }
            if held.announcements.isEmpty {
                held.announcements = [now + GuardPlan.announcementInterval]
            }
            actions.append(.announceAddress)
        }
        if now >= held.nextRenewal {
            held.lastRenewal = now
            held.nextRenewal = now + GuardPlan.renewalInterval
            actions.append(.holdAddress)
        }
        heldAddressSchedule = held
    }
}
