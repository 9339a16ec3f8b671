internal import Raft
internal import RaftSafetyChecker

/// One run: a cluster under one seed, first with faults, then healed.
package struct Simulation: Hashable, Sendable {
    package var settings: Settings

    /// For how many milliseconds faults strike before a majority is healed.
    package var faultyMilliseconds: Int64

    /// How often the members change; `nil` if the machines stay the same.
    package private(set) var changes: Int?

    /// Whether the run tests the verdict of `raftctl check`, in place of the trials.
    package var checksVerdict = false

    /// Whether the run has only hiccups, which the service must survive.
    private var hasHiccups = false

    /// Whether the service then fails on all machines except one, in place of the trials.
    private var hasDefects = false

    /// A run with faults for 5 s, and then with machines on which the service fails.
    package init(defectsAmong peers: Int, seed: UInt64) {
        settings = .resigning(peers: peers, seed: seed)
        faultyMilliseconds = 5_000
        hasDefects = true
    }

    /// A run with each kind of hiccup, and no other faults.
    package init(hiccupsAmong peers: Int, seed: UInt64) {
        settings = .installed(peers: peers, seed: seed)
        faultyMilliseconds = 0
        hasHiccups = true
    }

    /// A run with the mix of faults that a seed draws, which strike for this many seconds.
    package init(peers: Int, seed: UInt64, seconds: Double = 20) {
        settings = .swarm(peers: peers, seed: seed)
        faultyMilliseconds = Int64((seconds * 1_000).rounded())
    }

    /// A run in which the members change this many times, among the faults that a seed draws.
    package init(peers: Int, seed: UInt64, changes: Int) {
        settings = .changing(peers: peers, seed: seed)
        faultyMilliseconds = 0
        self.changes = changes
    }

    /// Runs to the end, or to the first violation.
    package func run() -> SimulatedCluster {
        var cluster =
            changes.map(changeMembers)
            ?? (hasHiccups ? testHiccups() : checksVerdict ? testVerdict() : strikeAndHeal())
        cluster.statistics[.runs] = 1
        cluster.statistics[.simulatedMilliseconds] = Int(cluster.now.microseconds / 1_000)
        for lineage in cluster.checker.lineages {
            cluster.statistics[.committed] += lineage.entries.committed.count
            cluster.statistics[.applied] += lineage.clients.appliedCommands
        }
        return cluster
    }

    private func strikeAndHeal() -> SimulatedCluster {
        var run = Operator(settings)
        run.cluster.run(for: .milliseconds(faultyMilliseconds))
        run.proveLiveness()
        run.healEverybody()
        run.proveStandbys()
        guard !hasDefects else {
            for _ in 0..<2 { run.provePlacement() }
            return run.cluster
        }
        run.provePriorities()
        run.proveTrial()
        run.proveMemory()
        run.proveStore()
        return run.cluster
    }

    private func testHiccups() -> SimulatedCluster {
        var run = Operator(settings)
        run.startInPeace()
        run.proveHiccups()
        run.cluster.checkOperations()
        return run.cluster
    }

    private func testVerdict() -> SimulatedCluster {
        var settings = settings
        // No service would run at all, so no verdict could be good.
        if !settings.leavesTimeForService {
            settings.latency = 50...250
            settings.flush = 0
        }
        if !settings.leavesTimeForService { settings.timing = Timing() }
        var run = Operator(settings)
        run.cluster.run(for: .milliseconds(faultyMilliseconds))
        run.cluster.isFaulty = false
        run.proveVerdictOnFaults()
        run.healEverybody()
        run.proveVerdictOnHealth()
        return run.cluster
    }

    private func changeMembers(_ count: Int) -> SimulatedCluster {
        var run = MembersOperator(settings)
        run.found()
        for _ in 0..<count where run.isSound { run.makeRandomChange() }
        run.cluster.checkOperations()
        return run.cluster
    }

    /// Shrinks the run to the shortest and simplest one that still has a violation, of any kind.
    ///
    /// Kinds of faults are switched off one by one and the time with faults is cut, as long as a
    /// violation remains. Each attempt is a separate run with the same seed. `report` gets each simpler
    /// run that still fails. A run without a violation stays as it is.
    package func shrunk(report: (Simulation) -> Void = { _ in }) -> Simulation {
        guard isBroken else { return self }
        var best = self
        while let simpler = best.simpler.first(where: \.isBroken) {
            best = simpler
            report(best)
        }
        return best
    }

    private var isBroken: Bool { !run().violations.isEmpty }

    /// The runs that are one step simpler than this one.
    ///
    /// They differ only in what the flags of `raftsim` can express, so a command reproduces each.
    private var simpler: [Simulation] {
        var candidates: [Simulation] = []
        for share in [Int64(2), 4, 8] where faultyMilliseconds >= share && !hasDefects {
            var shorter = self
            shorter.faultyMilliseconds -= faultyMilliseconds / share
            candidates.append(shorter)
        }
        for kind in settings.mix.kinds {
            var calmer = self
            calmer.settings.mix[kind] = 0
            candidates.append(calmer)
        }
        return candidates
    }
}
