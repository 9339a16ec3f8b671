internal import Raft

/// This machine has the floating addresses from before the command starts until it has ended, and
/// never after the lease. A leader that finds itself replaced has them removed earlier.
extension Guard {
    /// Floating addresses that this machine has, or is about to have.
    struct HeldAddress: Hashable {
        var lastRenewal: Instant
        var nextRenewal: Instant
        /// The announcements that are left, in order.
        var announcements: [Instant] = []
        /// Whether the kernel has added the addresses.
        var isConfirmed = false
        /// Since when the kernel has refused to renew them; `nil` after a success.
        var refusedSince: Instant?
    }

    /// When the addresses next require an action.
    var addressDeadline: Instant? {
        address.map { addressLimit.orEarlier($0.nextRenewal).orEarlier($0.announcements.first) }
    }

    /// When the addresses must go, even if a part of the command is left.
    private var addressLimit: Instant {
        ((run?.leaseUntil ?? .zero) - GuardPlan.margin).orEarlier(exitLimit)
    }

    mutating func takeAddress(at now: Instant, _ actions: inout [GuardAction]) {
        address = HeldAddress(lastRenewal: now, nextRenewal: now + GuardPlan.renewalInterval)
        actions.append(.holdAddress)
    }

    mutating func releaseAddress(_ actions: inout [GuardAction]) {
        guard address.take() != nil else { return }
        actions += [.releaseAddress, .report(.address(isHeld: false))]
    }

    /// Announces a new address, and lets the command go on if it waits for that address.
    mutating func noteAddress(isNew: Bool, at now: Instant, _ actions: inout [GuardAction]) {
        guard let held = address, let run else { return }
        if isNew || !held.isConfirmed || held.refusedSince != nil { restartAnnouncements(at: now) }
        address?.isConfirmed = true
        address?.refusedSince = nil
        keepAddress(at: now, &actions)
        if address != nil { actions.append(.report(.address(isHeld: true))) }
        guard !held.isConfirmed else { return }
        // The kernel may have kept the guard waiting.
        switch (phase, now < termination(of: run)) {
        case (.starting, true): launch(run.term, at: now, &actions)
        case (.starting, false): cancel(run, CommandEnd(nil, because: .lease), &actions)
        case (.running, true): actions.append(.report(.started(run.term, process: run.process)))
        case (.running, false), (.idle, _), (.terminating, _), (.killing, _), (.cleaning, _): break
        }
    }

    mutating func restartAnnouncements(at now: Instant) {
        address?.announcements = GuardPlan.announcements.map { now + .milliseconds($0) }
    }

    mutating func hastenRenewal() {
        if let held = address { address?.nextRenewal = held.lastRenewal + GuardPlan.renewalRetry }
    }

    /// Ends a command that cannot have its address, or does not start it.
    ///
    /// A renewal is retried first, because a network manager removes a network while it reloads.
    mutating func loseAddress(
        because reason: String, at now: Instant, _ actions: inout [GuardAction]
    ) {
        let since = address?.refusedSince ?? now
        if address?.isConfirmed == true, now < since + plan.networkPatience {
            address?.refusedSince = since
            address?.nextRenewal = now + GuardPlan.renewalRetry
            return
        }
        switch phase {
        case .starting(let run):
            let cause = "was not started: \(reason)"
            cancel(run, CommandEnd(nil, because: .address, cause: cause), &actions)
        case .running(var run, let checks):
            run.cause = "was ended: \(reason)"
            releaseAddress(&actions)
            terminate(
                run, checks, because: .address, killAt: now + plan.plannedGrace, at: now, &actions)
        case .idle, .terminating, .killing, .cleaning: releaseAddress(&actions)
        }
    }

    private mutating func cancel(_ run: Run, _ end: CommandEnd, _ actions: inout [GuardAction]) {
        phase = .idle
        releaseAddress(&actions)
        actions.append(.report(.ended(run.term, end)))
    }

    /// Renews the addresses, announces them, or removes them, if that is due.
    mutating func keepAddress(at now: Instant, _ actions: inout [GuardAction]) {
        guard var held = address else { return }
        guard now < addressLimit else { return releaseAddress(&actions) }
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
        address = held
    }
}
