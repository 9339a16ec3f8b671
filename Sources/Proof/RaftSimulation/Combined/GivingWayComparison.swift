/// The test of `raftsim --combined`: giving way must never make things worse.
///
/// Two clusters go through the same `FaultCombination`. In one of them no leader gives way. The
/// clients of the other one must not be without a working service for much longer.
///
/// Elections and lost datagrams are random, so one round proves little. If the first round looks
/// worse, the faults are played again at slightly later moments. That goes on until as many rounds
/// were not worse as were worse, or until the worse rounds lead by `decisiveLead`.
struct GivingWayComparison {
    private let faults: FaultCombination
    private var shipped: SimulatedOperator
    private var baseline: SimulatedOperator

    /// By how many microseconds a round may be worse, which is the cost of two or three elections.
    private static let margin: Int64 = 2_500_000

    private static let decisiveLead = 8

    init(_ settings: Settings) {
        faults = FaultCombination(for: settings)
        shipped = SimulatedOperator(settings)
        var settings = settings
        settings.givesWay = false
        baseline = SimulatedOperator(settings)
    }

    /// Returns the cluster that gives way, as it is after the last round.
    mutating func run() -> SimulatedCluster {
        shipped.prepare(faults)
        baseline.prepare(faults)
        var lead = 0
        var firstRound: (harm: Int64, baselineHarm: Int64)?
        while true {
            var (run, baselineRun) = (shipped, baseline)
            let (harm, baselineHarm) = (run.play(faults), baselineRun.play(faults))
            guard baselineRun.hasNoViolations else { return baselineRun.cluster }
            firstRound = firstRound ?? (harm, baselineHarm)
            lead += harm > min(allowedHarm(given: baselineHarm), takeoverLimit) ? 1 : -1
            if lead == Self.decisiveLead, run.hasNoViolations {
                run.cluster.reportViolation(
                    "clients suffer for \(harm / 1_000) ms, and for \(baselineHarm / 1_000) ms "
                        + "without giving way: \(faults)")
            }
            if let firstRound, lead <= 0 || !run.hasNoViolations {
                run.cluster.statistics[.harm] = Int(firstRound.harm / 1_000)
                run.cluster.statistics[.baselineHarm] = Int(firstRound.baselineHarm / 1_000)
                run.verifyServiceReturns(after: faults)
                return run.cluster
            }
            let shift = Duration.microseconds(shipped.generator.number(in: 1_000...100_000))
            shipped.cluster.run(for: shift)
            baseline.cluster.run(for: shift)
        }
    }

    private func allowedHarm(given baselineHarm: Int64) -> Int64 {
        isUnavoidableLoss ? .max : baselineHarm + Self.margin
    }

    /// Whether the leader has lasting bad links, and cannot know that a spare is broken.
    ///
    /// `Algorithm.md` explains why it gives way nevertheless.
    private var isUnavoidableLoss: Bool {
        guard let damage = faults.damage?.kind else { return false }
        if case .lossy(let percent) = damage, percent <= 50 { return false }
        return faults.machines.contains { $0.canLead && $0.service == .brokenUnnoticed }
    }

    /// How long the service may be away if the leader's links are useless and all spares work.
    ///
    /// Without giving way, such a leader may stay for ever, so the comparison would accept anything.
    private var takeoverLimit: Int64 {
        let followers = faults.machines.dropFirst()
        guard let damage = faults.damage, faults.stall == nil, !faults.isInMaintenance,
            followers.count(where: \.canVote) >= shipped.quorum,
            followers.contains(where: \.canLead),
            followers.allSatisfy({ !$0.isBroken && $0.diskFault != .full })
        else { return .max }
        switch damage.kind {
        case .cut, .slow: return 5_000_000 + damage.kind.longestDelay
        case .lossy, .intermittent: return .max
        }
    }
}
