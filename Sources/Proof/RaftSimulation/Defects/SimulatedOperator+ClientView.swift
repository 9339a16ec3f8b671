internal import Raft
internal import RaftVerdict
internal import RaftWire

// If only the address moves, `raftctl check` and the history must agree with what a client sees.
extension SimulatedOperator {
    /// Why the address stays on a leader whose server is down.
    enum ReasonToStay: CaseIterable { case brokenSpares, drainedSpares, pause }

    /// How late a check can notice a change: one interval, one timeout, and a margin.
    static let checkDelay = Duration.milliseconds(2_500)

    /// Breaks the leader's server while the address cannot move, and then repairs it.
    mutating func verifyOutageIsReported(on host: Int, despite reason: ReasonToStay) {
        // The pause also keeps a preferred spare from taking over during the preparations.
        cluster.sendQuery(.pause(true), to: host)
        for spare in eligibleMachines where spare != host {
            if reason == .brokenSpares { assignRandomDefect(to: spare, works: false) }
            if reason == .drainedSpares { cluster.sendQuery(.drain, to: spare) }
        }
        cluster.run(for: Self.checkDelay)
        if reason != .pause { cluster.sendQuery(.pause(false), to: host) }
        cluster.runForAFewSeconds()

        let earlier = fetchOutages(from: host)
        let length = Duration.seconds(generator.pick([6, 15, 60]))
        assignRandomDefect(to: host, works: false)
        cluster.run(for: Self.checkDelay)
        verifyVerdict(on: host, isServing: false)
        cluster.run(for: length - Self.checkDelay)
        verifyVerdict(on: host, isServing: false)
        cluster.setDefect(nil, at: host)
        cluster.run(for: Self.checkDelay)
        verifyVerdict(on: host, isServing: true)
        verifyLastGap(on: host, hasLasted: length, after: earlier)
        cluster.sendQuery(.pause(false), to: host)
    }

    mutating func verifyVerdict(on host: Int, isServing: Bool) {
        guard hasNoViolations else { return }
        guard cluster.hasWorkingService(host) || (!isServing && cluster.hostsService(host)) else {
            return cluster.reportViolation("the service has not stayed", by: host)
        }
        let verdict = fetchView(of: clientFile, isLossy: false).verdict
        guard (verdict.severity == .outage) == isServing else { return }
        cluster.reportViolation(
            "clients are \(isServing ? "served" : "not served"), but the verdict is: \(verdict)")
    }

    private mutating func verifyLastGap(
        on host: Int, hasLasted length: Duration, after earlier: [OutageRecord]
    ) {
        let last = fetchOutages(from: host).last?.outage
        // A repeated failure is added to an earlier record.
        let folded = earlier.last { $0.outage.id == last?.id }?.outage
        let shown = (last?.knownLength ?? .zero) - (folded?.length ?? .zero)
        guard hasNoViolations, max(shown, length) - min(shown, length) > Self.checkDelay else {
            return
        }
        cluster.reportViolation(
            "its history has \(shown.milliseconds) ms of an outage of \(length.milliseconds) ms",
            by: host)
    }
}
