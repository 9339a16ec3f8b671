internal import Raft
internal import RaftGuard

/// Checks that the service never runs on two machines at once, and that it always ends before its
/// lease expires.
///
/// The service is a command or a systemd unit. It can also have a floating address, or consist of
/// that address alone. A lease is measured by the clock of the machine that holds it. The checker
/// also verifies that fencing tokens never decrease, and that a cleanup runs between two runs of
/// the command.
///
/// All sets and dictionaries identify a peer by its machine index.
struct CommandChecker: Sendable {
    /// The lease expiry of each peer whose service command may still be running.
    private var leaseEnds: [Int: Instant] = [:]

    /// The peers that currently have the floating address.
    private var addressHolders: Set<Int> = []

    /// The peers whose systemd unit currently has processes.
    private var unitHolders: Set<Int> = []

    /// The peers whose systemd unit and floating address are exempt from the lease checks.
    ///
    /// At some point during the current lease, such a peer's daemon and guard process were both
    /// dead or suspended. Nothing could then stop the unit or remove the address in time.
    private var exemptPeers: Set<Int> = []

    /// The leader, with its term, whose clock has stood still during a hand-over.
    ///
    /// Suppose that peer 1 is stopping its service to hand over term 1 when its virtual machine is
    /// paused, and that peer 4 starts the service in term 2. If peer 1 wakes and reaches nobody, its
    /// hand-over fails, and it starts the service again under a lease that its clock shows as valid.
    ///
    /// Only that peer's starts in that term may overlap with another peer's service. The
    /// `SimulatedOperator` checks separately how long the overlap lasts.
    var frozenDuringHandOver: LeaderIndexAndTerm?

    /// The lease expiry that each peer has most recently promised to its guard process.
    private(set) var promisedLeaseEnds: [Int: Instant] = [:]

    /// For each peer, the index of the cluster chain in which it most recently led, where a missing
    /// entry means 0.
    ///
    /// A cluster chain is a series of clusters that are linked by lossless recoveries (see
    /// `TrackedCluster`). A run begins with chain 0. Another bootstrap begins a separate chain, and
    /// so does a recovery that may lose entries. Commands in separate chains may run at the same
    /// time.
    var clusterChains: [Int: Int] = [:]

    /// The latest fencing token of each cluster chain (clusters linked by lossless recoveries),
    /// together with the peer whose command received the token.
    private var tokens: [Int: LeaderIndexAndTerm] = [:]

    /// The time at which each peer learned that its command had ended without being asked to.
    private var unexpectedExitTimes: [Int: Instant] = [:]

    /// The peers that have asked their command to stop.
    private var stopRequested: Set<Int> = []

    /// The peers on which no cleanup has been attempted since their command last started.
    private var cleanupDue: Set<Int> = []

    /// The peers on which no cleanup has succeeded since their command last started.
    var notCleanedUp: Set<Int> = []

    private let hasCleanup: Bool

    /// The peers that could not run their cleanup, because they failed to start a guard process.
    ///
    /// A leader normally must finish its cleanup before it hands over the leadership, but these
    /// peers do not have to. Otherwise, a machine that cannot start any more processes would keep
    /// the service down.
    var lateCleanups: Set<Int> = []

    /// The number of commands that had to end because their lease was not renewed in time.
    private(set) var lateRenewals = 0

    /// The number of times that a peer has ordered its guard process to start the service or a
    /// standby.
    private(set) var startOrders = 0

    /// The minimum delay before restarting a command that exited by itself.
    private static let minimumRestartDelay = Duration.milliseconds(100)

    init(hasCleanup: Bool = false) { self.hasCleanup = hasCleanup }

    /// Checks that a peer does not promise its guard process a longer lease than the peer holds.
    mutating func checkGuardOrder(
        _ order: GuardOrder, of node: RaftNode, _ index: Int, at now: Instant
    )
        -> [String]
    {
        let until: Instant
        switch order {
        case .standBy: return checkRestartDelay(of: index, at: now)
        case .start(_, let leaseUntil), .lead(_, let leaseUntil):
            until = leaseUntil
            promisedLeaseEnds[index] = until
            let leadership = LeaderIndexAndTerm(peer: index, term: node.durable.term)
            if until > now, leadership != frozenDuringHandOver { exemptPeers.remove(index) }
            let violations = checkRestartDelay(of: index, at: now)
            guard violations.isEmpty else { return violations }
        case .extend(let leaseUntil):
            until = leaseUntil
            promisedLeaseEnds[index] = max(promisedLeaseEnds[index] ?? until, until)
            leaseEnds[index] = leaseEnds[index].map { max($0, until) }
        case .stop:
            stopRequested.insert(index)
            return []
        case .cleanUp, .lastWill, .quit, .checkMachine, .pause, .releaseAddress, .announceAddress,
            .keepFullGracePeriod:
            return []
        }
        // If a slow disk has delayed the order until after its lease ended, the order promises
        // nothing.
        guard until > now else { return [] }
        guard let lease = node.lease(at: now), now + lease >= until else {
            return ["it promises its command a longer lease than it has"]
        }
        return []
    }

    /// Checks that the service's command is not restarted too soon after an unexpected exit.
    ///
    /// This method also counts the start order.
    private mutating func checkRestartDelay(of index: Int, at now: Instant) -> [String] {
        stopRequested.remove(index)
        startOrders += 1
        guard let end = unexpectedExitTimes[index], now < end + Self.minimumRestartDelay else {
            return []
        }
        return ["it starts its command again \((now - end).milliseconds) ms after its end"]
    }

    /// Records a report from a guard process, and returns whether it says that the command ended
    /// without being asked to.
    mutating func recordReport(_ report: GuardReport, of index: Int, at now: Instant) -> Bool {
        guard case .ended(_, let end) = report else { return false }
        if end.reason == .lease { lateRenewals += 1 }
        guard end.reason == .itself || end.reason == .check, !stopRequested.contains(index)
        else { return false }
        unexpectedExitTimes[index] = now
        return true
    }

    /// Records that a guard process has tried to start a cleanup, whether or not it succeeded.
    mutating func recordCleanupAttempt(of index: Int) { cleanupDue.remove(index) }

    /// Resets a peer's state when its daemon starts.
    ///
    /// A new daemon knows nothing of earlier commands, and runs the cleanup before it starts
    /// listening.
    mutating func recordDaemonStart(of index: Int) {
        cleanupDue.remove(index)
        unexpectedExitTimes[index] = nil
        stopRequested.insert(index)
    }

    /// Checks that the service's command may start on this peer now.
    ///
    /// The peer needs a valid lease and a current fencing token. Any due cleanup must have been
    /// attempted, and no other command may be running.
    mutating func checkCommandStart(of index: Int, in term: Term, at now: Instant) -> [String] {
        var violations: [String] = []
        if cleanupDue.contains(index) {
            violations.append("its command starts before anybody has cleaned up after the last one")
        }
        if hasCleanup {
            cleanupDue.insert(index)
            notCleanedUp.insert(index)
        }
        lateCleanups.remove(index)
        let end = promisedLeaseEnds[index] ?? .zero
        if now < end, frozenDuringHandOver == LeaderIndexAndTerm(peer: index, term: term) {
            return violations
        }
        let clusterChain = clusterChains[index] ?? 0
        if let token = tokens[clusterChain] {
            let isOlder = term < token.term
            let isReusedByOtherPeer = term == token.term && index != token.peer
            if isOlder || isReusedByOtherPeer {
                let other = NodeID(at: token.peer)
                violations.append(
                    "its command gets term \(term) after peer \(other)'s got \(token.term)")
            }
        }
        tokens[clusterChain] = LeaderIndexAndTerm(peer: index, term: term)
        leaseEnds[index] = end
        if let other = leaseEnds.keys.filter({ $0 != index && sharesClusterChain($0, index) }).min()
        {
            violations.append("its command starts while peer \(NodeID(at: other))'s still runs")
        } else if now >= end {
            violations.append("its command starts when its lease has ended")
        }
        return violations
    }

    /// Returns whether two peers last led in the same cluster chain (clusters linked by lossless
    /// recoveries), so that their commands must not overlap.
    private func sharesClusterChain(_ first: Int, _ second: Int) -> Bool {
        clusterChains[first, default: 0] == clusterChains[second, default: 0]
    }

    /// Carries the latest fencing token over from the cluster chain `earlier` to its replacement
    /// `clusterChain`.
    ///
    /// A cluster chain is a series of clusters that are linked by lossless recoveries (see
    /// `TrackedCluster`). A recovery that may lose entries begins a new chain, whose fencing tokens
    /// must nevertheless be higher than the old ones.
    mutating func inheritFencingToken(of earlier: Int, in clusterChain: Int) {
        tokens[clusterChain] = tokens[earlier]
    }

    /// Records that a peer's command has ended, and checks that it did not outlive its lease.
    mutating func checkCommandEnd(of index: Int, at now: Instant) -> [String] {
        guard let end = leaseEnds.removeValue(forKey: index), now > end else { return [] }
        return ["its command outlives its lease by \((now - end).microseconds) µs"]
    }

    /// Checks that a leader has stopped its service and released the floating address before it
    /// orders another peer to take over.
    ///
    /// If the successor has to wait for the lease, the address may stay until the lease ends.
    func checkServiceStoppedBeforeHandOver(_ index: Int, keepsLease: Bool = false) -> [String] {
        if addressHolders.contains(index), !keepsLease {
            return ["it hands over while it has the floating address"]
        }
        return leaseEnds[index] != nil || unitHolders.contains(index)
            ? ["it hands over while its command runs"] : []
    }
}

// At most one machine may have the floating address or a running systemd unit, and only while that
// machine holds the lease.
extension CommandChecker {
    mutating func checkAddressHeld(of index: Int, at now: Instant) -> [String] {
        if !exemptPeers.contains(index) { addressHolders.insert(index) }
        return checkExclusiveUse(
            of: "the floating address", among: addressHolders, by: index, at: now)
    }

    mutating func checkUnitStart(of index: Int, at now: Instant) -> [String] {
        if !exemptPeers.contains(index) { unitHolders.insert(index) }
        return checkExclusiveUse(of: "a running unit", among: unitHolders, by: index, at: now)
    }

    mutating func checkAddressRelease(of index: Int, at now: Instant) -> [String] {
        addressHolders.remove(index) == nil
            ? [] : checkLeaseOverrun(of: "the floating address", index, at: now)
    }

    mutating func checkUnitEnd(of index: Int, at now: Instant) -> [String] {
        unitHolders.remove(index) == nil
            ? [] : checkLeaseOverrun(of: "a running unit", index, at: now)
    }

    /// Exempts a peer's floating address and systemd unit from the lease checks until the peer's
    /// next lease.
    ///
    /// Call this method when the daemon and its guard process are both dead or suspended, so that
    /// neither can release the address or stop the unit.
    ///
    /// - Returns: A violation if the address or the unit has already outlived the lease.
    mutating func waiveAddressAndUnitChecks(of index: Int, at now: Instant) -> [String] {
        exemptPeers.insert(index)
        return checkAddressRelease(of: index, at: now) + checkUnitEnd(of: index, at: now)
    }

    /// Checks that a peer is the only holder of a resource, and that its lease has not expired.
    private func checkExclusiveUse(
        of resource: String, among holders: Set<Int>, by index: Int, at now: Instant
    ) -> [String] {
        guard holders.contains(index) else { return [] }
        let others = holders.filter { $0 != index && sharesClusterChain($0, index) }
        guard let other = others.min() else {
            return checkLeaseOverrun(of: resource, index, at: now)
        }
        return ["it has \(resource) while peer \(NodeID(at: other)) has that too"]
    }

    private func checkLeaseOverrun(of resource: String, _ index: Int, at now: Instant) -> [String] {
        guard let end = promisedLeaseEnds[index], now > end else { return [] }
        return ["it has \(resource) \((now - end).microseconds) µs after its lease"]
    }
}
