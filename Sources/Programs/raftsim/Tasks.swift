import RaftPOSIX
import RaftPage
import RaftSimulation

// The tasks that need no command, except for `--seeds`.
extension Options {
    /// Runs one seed and writes the requested output; returns `true` if there was no violation.
    func runOne(_ seed: UInt64) throws -> Bool {
        let simulation = simulation(of: seed)
        let cluster = simulation.run()
        if let page, var recording = cluster.recording {
            recording.command = command(for: simulation)
            try WholeFile.write(Page(playing: recording.json).html, to: page)
        }
        if let picture, let recording = cluster.recording {
            try WholeFile.write(recording.picture, to: picture)
        }
        StandardStream.output.write(
            showsTrace
                ? cluster.trace.text(withDetails: showsDetails)
                : "seed \(seed): \(simulation.settings.mix)\n\(cluster.statistics.summary)")
        guard !cluster.violations.isEmpty else { return true }
        report(on: cluster, of: simulation)
        return false
    }

    /// Shrinks a failing run; returns `true` if the seed has no violation.
    func shrink(_ seed: UInt64) -> Bool {
        let simplest = simulation(of: seed).shrunk { simpler in
            let span = Double(simpler.faultyMilliseconds) / 1_000
            StandardStream.error.write("still fails: \(span) s, \(simpler.settings.mix)\n")
        }
        let cluster = simplest.run()
        let isKept = cluster.violations.isEmpty
        if isKept {
            say("seed \(seed) keeps every promise")
        } else {
            report(on: cluster, of: simplest)
        }
        return isKept
    }

    /// Runs these seeds as a worker, reporting to the parent line by line.
    ///
    /// The lines are `begun SEED`, then `kept SEED` or `failed SEED`, and finally `statistics`.
    func work(on seeds: Range<UInt64>) {
        var total = RunStatistics()
        for seed in seeds {
            say("begun \(seed)")
            let cluster = simulation(of: seed).run()
            total.add(cluster.statistics)
            say("\(cluster.violations.isEmpty ? "kept" : "failed") \(seed)")
        }
        say("statistics \(total.line)")
    }

    /// Measures how much faster than real time one core simulates a healthy cluster.
    ///
    /// Takes the best of three, because other users of the core and its caches only slow it down.
    func measureSpeed() throws {
        let peers = sizes.lowerBound
        let span = seconds * 25
        let speeds = try (0..<3).map { _ in
            var cluster = SimulatedCluster(Settings(peers: peers, seed: 1))
            let start = try ProcessStatistics(of: .current).processorMicroseconds
            cluster.run(for: .seconds(span))
            let used = try ProcessStatistics(of: .current).processorMicroseconds - start
            return span * 1_000_000 / Double(max(1, used))
        }
        say("\(Int(speeds.max() ?? 0)) simulated seconds of \(peers) healthy peers per CPU second")
    }

    /// Prints what is needed to understand and reproduce a violation.
    func report(on cluster: SimulatedCluster, of simulation: Simulation) {
        let settings = simulation.settings
        say("\nseed \(settings.seed) breaks a promise; its faults: \(settings.mix)")
        if !showsTrace { for line in cluster.trace.lines.suffix(60) { say("\(line)") } }
        for violation in cluster.violations { say("VIOLATION \(violation)") }
        say("to reproduce it: \(command(for: simulation)) --trace\n")
    }
}
