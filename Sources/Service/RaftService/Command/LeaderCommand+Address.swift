internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// The floating addresses, which the guard holds beside the command.
extension LeaderCommand {
    struct NetworkDoubt: Hashable {
        let problem: String
        let until: Instant
    }

    /// How long the kernel and the guard can disagree in a hand-over, because they report separately.
    private static let strayPatience = Duration.seconds(1)

    /// Notes whether the interfaces allow this machine to serve at the addresses.
    ///
    /// While this machine has the addresses, a problem counts only if it lasts: a carrier may blink.
    mutating func noteNetwork(problem: String?, _ turn: inout ServiceTurn) {
        let until = networkDoubt.take()?.until ?? turn.now + settings.plan.networkPatience
        if let problem, holdsAddress, networkProblem == nil, turn.now < until {
            return networkDoubt = NetworkDoubt(problem: problem, until: until)
        }
        guard problem != networkProblem else { return }
        networkProblem = problem
        turn.note(problem.map { .addressUnusable($0) } ?? .addressUsable)
    }

    /// Notes whether this machine has the addresses; a renewal is no news.
    mutating func noteAddress(isHeld: Bool, _ turn: inout ServiceTurn) {
        guard isHeld != holdsAddress else { return }
        holdsAddress = isHeld
        if addressSeen != nil { addressSeen = turn.now }
        let addresses = settings.addresses.joined(separator: ", ")
        turn.note(isHeld ? .addressAdded(addresses) : .addressRemoved(addresses))
    }

    func addAddresses(to report: inout CommandReport, at now: Instant) {
        guard settings.plan.holdsAddress else { return }
        report.addresses = CommandReport.summary(ofAddresses: settings.addresses)
        report.hasStrayAddress = !holdsAddress && now >= (addressSeen ?? now) + Self.strayPatience
        report.holdsAddresses = holdsAddress || report.hasStrayAddress
        guard let networkProblem else { return }
        report.isUnfit = true
        report.reason = networkProblem
        if run == nil { report.state = .cannotStart }
    }

    func addAddressMetrics(to text: inout PrometheusText) {
        guard settings.plan.holdsAddress else { return }
        text.gauge(
            "raft_floating_ip_held", "Whether this machine has the floating addresses.",
            holdsAddress || addressSeen != nil ? "1" : "0")
        text.gauge(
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
