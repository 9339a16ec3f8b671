internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// The floating IP addresses, which the guard process holds on this machine while the service runs.
extension LeaderCommand {
    /// A network problem that is ignored for a short time, because it may go away by itself.
    struct PendingNetworkProblem: Hashable {
        let problem: String
        /// The time at which the problem takes effect if it still exists.
        let until: Instant
    }

    /// How long a floating address may be on this machine unexpectedly before it is reported as
    /// stray.
    ///
    /// An address is unexpected if the kernel has it although the guard process does not claim to
    /// hold it. The kernel and the guard report separately, so they can disagree briefly during a
    /// hand-over.
    private static let strayAddressDelay = Duration.seconds(1)

    /// Records and logs whether a network problem keeps this machine from using the floating IP
    /// addresses.
    ///
    /// `problem` is `nil` if the network is usable. A link may lose its carrier for just a moment.
    /// So while this machine holds the addresses, a new problem is ignored until it has lasted for
    /// `networkLossTimeout`.
    mutating func updateNetworkStatus(problem: String?, _ step: inout ServiceStep) {
        let until =
            pendingNetworkProblem.take()?.until ?? step.now + settings.plan.networkLossTimeout
        if let problem, holdsAddress, networkProblem == nil, step.now < until {
            pendingNetworkProblem = PendingNetworkProblem(problem: problem, until: until)
            return
        }
        guard problem != networkProblem else { return }
        networkProblem = problem
        step.log(problem.map { .addressUnusable($0) } ?? .addressUsable)
    }

    /// Records whether the guard process holds the floating addresses, and logs any change.
    ///
    /// The guard also reports each renewal of the addresses, which is ignored.
    mutating func updateAddressStatus(isHeld: Bool, _ step: inout ServiceStep) {
        guard isHeld != holdsAddress else { return }
        holdsAddress = isHeld
        if addressPresentSince != nil { addressPresentSince = step.now }
        let addresses = settings.addresses.joined(separator: ", ")
        step.log(isHeld ? .addressAdded(addresses) : .addressRemoved(addresses))
    }

    /// Adds the state of the floating addresses and of their network to a report for clients.
    func addFloatingAddressStatus(to report: inout CommandReport, at now: Instant) {
        guard settings.plan.holdsAddress else { return }
        report.addresses = CommandReport.summary(ofAddresses: settings.addresses)
        report.hasTooManyAddresses = settings.ipv6AddressCount > CommandReport.maximumIPv6Addresses
        let presentSince = addressPresentSince ?? now
        report.hasStrayAddress = !holdsAddress && now >= presentSince + Self.strayAddressDelay
        report.holdsAddresses = holdsAddress || report.hasStrayAddress
        report.isUnfit = networkProblem != nil
    }

    func addAddressMetrics(to text: inout PrometheusText) {
        guard settings.plan.holdsAddress else { return }
        text.addGauge(
            "raft_floating_ip_held", "Whether this machine has the floating addresses.",
            holdsAddress || addressPresentSince != nil ? "1" : "0")
        text.addGauge(
            "raft_floating_ip_usable",
            "Whether this machine has the interface, the network and the carrier for them.",
            networkProblem == nil ? "1" : "0")
    }
}

extension LogLine {
    static func addressAdded(_ addresses: String) -> LogLine {
        LogLine(
            .info, "floatingIPAdded", [.text("addresses", addresses)],
            "added \(addresses) to this machine")
    }

    static func addressRemoved(_ addresses: String) -> LogLine {
        LogLine(
            .info, "floatingIPRemoved", [.text("addresses", addresses)],
            "removed \(addresses) from this machine")
    }

    static func addressesExpired(count: UInt32, first: String) -> LogLine {
        let others = count > 1 ? " and \(count - 1) more" : ""
        return LogLine(
            .warning, "floatingIPExpired", [.text("address", first)],
            "added \(first)\(others) again, which had expired because this machine was too busy, "
                + "or which another program had removed")
    }

    static func addressUnusable(_ problem: String) -> LogLine {
        LogLine(
            .warning, "floatingIPUnusable", [.detail(problem)],
            "votes, but does not lead, because \(problem); check the network, and --floating-ip")
    }

    static var addressUsable: LogLine {
        LogLine(
            .info, "floatingIPUsable", [], "can lead again: the floating address has its network")
    }
}
