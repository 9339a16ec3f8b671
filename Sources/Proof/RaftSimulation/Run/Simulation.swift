internal import Raft
internal import RaftSafetyChecker

/// The description of one simulation run, which can be executed, repeated and shrunk.
///
/// `raftsim` creates one simulation for each seed. The initializer chooses the kind of run, and
/// derives the ``Settings`` from the seed. ``run()`` then drives a new ``SimulatedCluster`` and
/// returns it with its trace, its statistics and any violations.
///
/// The usual run injects random faults for `faultyMilliseconds`, heals a majority and expects a
/// leader, and finally heals all peers and runs further tests on them. Other kinds of run change
/// the members, inject only brief disturbances, damage links, break the service on most machines,
/// combine those faults, or test the verdict of `raftctl check`.
///
/// A run is deterministic, so running the same value again reproduces a violation.
/// ``shrunkToSimplestFailure(report:)`` searches for a simpler run that still fails.
package struct Simulation: Hashable, Sendable {
    package var settings: Settings

    /// The number of milliseconds during which faults are injected before a majority is healed.
    package var faultyMilliseconds: Int64

    /// The number of membership changes in the run, or `nil` if the machines stay the same.
    package private(set) var changes: Int?

    /// Whether the run tests the health verdict of `raftctl check`.
    ///
    /// This replaces the usual tests that follow the period of faults.
    package var checksVerdict = false

    /// Whether the run injects only hiccups, which are brief disturbances that the service must
    /// survive.
    private var hasHiccups = false

    /// Whether the run gives the service lasting defects on some machines.
    ///
    /// This replaces most of the usual tests that follow the period of faults.
    private var hasDefects = false

    /// Whether the run's only fault is lasting damage to links.
    private var hasDamagedLinks = false

    /// Whether the run combines faults, and compares the result with a cluster that never gives way.
    private var combinesFaults = false

    /// Whether a second cluster compares its records of outages with what a client has seen.
    package var checksOutages = false

    /// Creates a run in which a fault of the network meets broken services, disks and machines.
    package init(combinedFaultsAmong peers: Int, seed: UInt64) {
        settings = .withCombinedFaults(peers: peers, seed: seed)
        faultyMilliseconds = 0
        combinesFaults = true
    }

    /// Creates a run in which links become, and stay, cut, slow, lossy or intermittent.
    package init(damagedLinksAmong peers: Int, seed: UInt64) {
        settings = .withDamagedLinks(peers: peers, seed: seed)
        faultyMilliseconds = 0
        hasDamagedLinks = true
    }

    /// Creates a run with five seconds of faults, after which the service gets lasting defects.
    ///
    /// If `hasResources` is true, the service is a unit or a floating address instead of a command.
    package init(defectsAmong peers: Int, seed: UInt64, hasResources: Bool) {
        settings = .withFailingService(peers: peers, seed: seed, hasResources: hasResources)
        faultyMilliseconds = 5_000
        hasDefects = true
    }

    /// Creates a run with no faults except hiccups, which are brief disturbances that the service
    /// must survive.
    package init(hiccupsAmong peers: Int, seed: UInt64) {
        settings = .typicalInstallation(peers: peers, seed: seed)
        faultyMilliseconds = 0
        hasHiccups = true
    }

    /// Creates a run that injects faults for this many seconds.
    ///
    /// The seed determines the mix of faults.
    package init(peers: Int, seed: UInt64, seconds: Double = 20) {
        settings = .swarmTest(peers: peers, seed: seed)
        faultyMilliseconds = Int64((seconds * 1_000).rounded())
    }

    /// Creates a run with this many membership changes, amid the faults that the seed determines.
    package init(peers: Int, seed: UInt64, changes: Int) {
        settings = .withMembershipChanges(peers: peers, seed: seed)
        faultyMilliseconds = 0
        self.changes = changes
    }

    /// Runs the simulation to its end or to the first violation, and returns the cluster in its
    /// final state.
    package func run() -> SimulatedCluster {
        var cluster = runScenario()
        cluster.statistics[.runs] = 1
        cluster.statistics[.simulatedMilliseconds] = Int(cluster.now.microseconds / 1_000)
        for tracked in cluster.checker.clusters {
            cluster.statistics[.committed] += tracked.entries.committedEntries.count
            cluster.statistics[.applied] += tracked.clients.appliedCommands
        }
        return cluster
    }

    private func runScenario() -> SimulatedCluster {
        if let changes { return testMembershipChanges(changes) }
        if hasHiccups { return testBriefDisturbances() }
        if hasDamagedLinks { return testDamagedLinks() }
        if checksOutages, let failed = findWrongOutageRecord() { return failed }
        if hasDefects { return testDefects() }
        if combinesFaults {
            var comparison = GivingWayComparison(settings)
            return comparison.run()
        }
        return checksVerdict ? testHealthVerdict() : injectFaultsAndHeal()
    }

    private func injectFaultsAndHeal() -> SimulatedCluster {
        var run = SimulatedOperator(settings)
        run.cluster.run(for: .milliseconds(faultyMilliseconds))
        run.healMajorityAndVerifyLiveness()
        run.healAllPeers()
        run.verifyOneReadyStandbySuffices()
        run.verifyHighestPriorityPeerLeads()
        run.runAndVerifyTrial()
        run.verifyStaleFileOrDiskIsDetected()
        run.verifyStore()
        run.verifyClusterOutlivesNameServer()
        return run.cluster
    }

    private func testDefects() -> SimulatedCluster {
        var run = SimulatedOperator(settings)
        run.cluster.run(for: .milliseconds(faultyMilliseconds))
        run.healMajorityAndVerifyLiveness()
        run.healAllPeers()
        run.verifyOneReadyStandbySuffices()
        run.cluster.record(.custom(.trial, settings.serviceDescription))
        if checksVerdict { run.monitorVerdict(of: run.clientFile) }
        for _ in 0..<2 { run.verifyServiceDespiteDefects() }
        run.verifyFailbackDelays()
        if checksVerdict {
            run.verifyVerdictRecovers()
            run.verifyMigration(run.generator.pick(SimulatedOperator.Migration.allCases))
        }
        run.verifyServiceDespiteSilentSystemd()
        run.verifyWorkOutsideIsAwaited()
        run.verifyRandomLossOfPausedLeader()
        // These tests come last, because they leave the leader paused.
        run.verifyDrainYieldsToPause()
        run.verifyPauseHoldsDespiteRandomDefect()
        return run.hasNoViolations ? findUnnoticedHang() ?? run.cluster : run.cluster
    }

    private func findUnnoticedHang() -> SimulatedCluster? {
        guard self.settings.peers > 1 else { return nil }
        var settings = Settings.withRareChecks(peers: self.settings.peers, seed: self.settings.seed)
        settings.keepsWholeTrace = self.settings.keepsWholeTrace
        settings.recordsDatagrams = self.settings.recordsDatagrams
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        run.cluster.record(.custom(.trial, settings.serviceDescription))
        run.verifyHangIsNoHealth()
        return run.hasNoViolations ? nil : run.cluster
    }

    private func findWrongOutageRecord() -> SimulatedCluster? {
        var settings = Settings.withIncidents(peers: self.settings.peers, seed: self.settings.seed)
        settings.keepsWholeTrace = self.settings.keepsWholeTrace
        settings.recordsDatagrams = self.settings.recordsDatagrams
        var night = NightOfIncidents(settings)
        night.run.cluster.record(.custom(.trial, settings.serviceDescription))
        night.verifyRandomIncidents()
        return night.run.hasNoViolations ? nil : night.run.cluster
    }

    private func testBriefDisturbances() -> SimulatedCluster {
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        run.verifyServiceSurvivesHiccups()
        run.cluster.checkStoreHistory()
        return run.cluster
    }

    private func testDamagedLinks() -> SimulatedCluster {
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        run.moveServiceToRandomMachine()
        if run.generator.oneIn(4) { run.queryLeasesRepeatedly() }
        if run.generator.oneIn(16) {
            run.verifyLeadershipRestsWhileAllLinksAreSlow()
        } else {
            run.verifyServiceSettlesDespiteDamagedLinks()
        }
        // What the peers have learned about their links must not get in the way later.
        if run.hasNoViolations, run.generator.oneIn(2) {
            run.repairLinksAndMachines()
            run.verifyServiceSettlesDespiteDamagedLinks(inStages: true)
        }
        run.cluster.checkStoreHistory()
        return run.cluster
    }

    private func testHealthVerdict() -> SimulatedCluster {
        var settings = settings
        // If the lease were too short for the latency, the service would never run and no verdict
        // could be good.
        if !settings.leavesTimeForService {
            settings.latency = 50...250
            settings.flushDuration = 0
        }
        if !settings.leavesTimeForService { settings.timing = Timing() }
        var run = SimulatedOperator(settings)
        run.cluster.run(for: .milliseconds(faultyMilliseconds))
        run.cluster.isFaulty = false
        run.verifyHealthVerdictUnderFaults()
        run.healAllPeers()
        run.verifyHealthVerdictAfterHealing()
        return run.cluster
    }

    private func testMembershipChanges(_ count: Int) -> SimulatedCluster {
        var run = MembershipChangeOperator(settings)
        run.bootstrapCluster()
        for _ in 0..<count where run.hasNoViolations { run.makeRandomChange() }
        run.cluster.checkStoreHistory()
        return run.cluster
    }

    /// Searches for the simplest variant of this run that still has a violation, and returns it.
    ///
    /// The search shortens the time with faults and switches off kinds of faults one by one, as
    /// long as a violation of any kind remains. Each attempt is a separate run with the same seed.
    /// `report` is called with each simpler run that still fails. A run without a violation is
    /// returned unchanged.
    package func shrunkToSimplestFailure(report: (Simulation) -> Void = { _ in }) -> Simulation {
        guard hasViolation else { return self }
        var best = self
        while let simpler = best.simplerVariants.first(where: \.hasViolation) {
            best = simpler
            report(best)
        }
        return best
    }

    private var hasViolation: Bool { !run().violations.isEmpty }

    /// The runs that are one step simpler than this run.
    ///
    /// They differ only in ways that the flags of `raftsim` can express, so that a command line can
    /// reproduce each of them.
    private var simplerVariants: [Simulation] {
        var candidates: [Simulation] = []
        for divisor in [Int64(2), 4, 8] where faultyMilliseconds >= divisor && !hasDefects {
            var shorter = self
            shorter.faultyMilliseconds -= faultyMilliseconds / divisor
            candidates.append(shorter)
        }
        for kind in settings.mix.enabledKinds {
            var calmer = self
            calmer.settings.mix[kind] = 0
            candidates.append(calmer)
        }
        return candidates
    }
}
