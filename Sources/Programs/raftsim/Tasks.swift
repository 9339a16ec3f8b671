import RaftPOSIX
import RaftPage
import RaftSimulation

// The tasks of `raftsim` that need no subcommand. The exception is `--seeds`, which
// `ParallelRunner` implements.
extension SimulationOptions {
    /// Runs one seed, writes the requested output, and returns `true` if there was no violation.
    func runSeed(_ seed: UInt64) throws -> Bool {
        let simulation = simulation(of: seed)
        let cluster = simulation.run()
        if let pagePath, var recording = cluster.recording {
            recording.command = commandLine(for: simulation)
            try FileUtilities.write(
                ClusterVisualizationPage(playing: recording.json).html, to: pagePath)
        }
        if let svgPath, let recording = cluster.recording {
            try FileUtilities.write(recording.svgImage, to: svgPath)
        }
        StandardStream.output.write(
            showsTrace
                ? cluster.trace.text(withDetails: showsDetails)
                : "seed \(seed): \(simulation.settings.mix)\n\(cluster.statistics.summary)")
        guard !cluster.violations.isEmpty else { return true }
        printViolations(in: cluster, of: simulation)
        return false
    }

    /// Searches for the simplest variant of a seed's run that still fails, and prints its
    /// violations.
    ///
    /// The result is `true` if the seed has no violation.
    func shrinkFailingRun(_ seed: UInt64) -> Bool {
        let simplest = simulation(of: seed).shrunkToSimplestFailure { simpler in
            let faultySeconds = Double(simpler.faultyMilliseconds) / 1_000
            StandardStream.error.write("still fails: \(faultySeconds) s, \(simpler.settings.mix)\n")
        }
        let cluster = simplest.run()
        let hasPassed = cluster.violations.isEmpty
        if hasPassed {
            printLine("seed \(seed) keeps every promise")
        } else {
            printViolations(in: cluster, of: simplest)
        }
        return hasPassed
    }

    /// Runs these seeds in a worker process, and reports the progress to the parent on standard
    /// output.
    ///
    /// For each seed, the worker prints `begun SEED` followed by `kept SEED` if there was no
    /// violation or `failed SEED` otherwise. The last line begins with `statistics`.
    func runWorker(seeds: Range<UInt64>) {
        var total = RunStatistics()
        for seed in seeds {
            printLine("begun \(seed)")
            let cluster = simulation(of: seed).run()
            total.add(cluster.statistics)
            printLine("\(cluster.violations.isEmpty ? "kept" : "failed") \(seed)")
        }
        printLine("statistics \(total.line)")
    }

    /// Measures how much faster than real time one core simulates a healthy cluster.
    ///
    /// The result is the best of three measurements, because other users of the core and its caches
    /// can only slow the simulation down.
    func measureSpeed() throws {
        let peers = sizes.lowerBound
        let simulatedSeconds = seconds * 25
        let speeds = try (0..<3).map { _ in
            var cluster = SimulatedCluster(Settings(peers: peers, seed: 1))
            let start = try ProcessStatistics(of: .current).processorMicroseconds
            cluster.run(for: .seconds(simulatedSeconds))
            let used = try ProcessStatistics(of: .current).processorMicroseconds - start
            return simulatedSeconds * 1_000_000 / Double(max(1, used))
        }
        printLine(
            "\(Int(speeds.max() ?? 0)) simulated seconds of \(peers) healthy peers per CPU second")
    }

    /// Prints the violations of a run, the end of its trace, and the command line that reproduces
    /// it.
    func printViolations(in cluster: SimulatedCluster, of simulation: Simulation) {
        let settings = simulation.settings
        printLine("\nseed \(settings.seed) breaks a promise; its faults: \(settings.mix)")
        if !showsTrace { for line in cluster.trace.lines.suffix(60) { printLine("\(line)") } }
        for violation in cluster.violations { printLine("VIOLATION \(violation)") }
        printLine("to reproduce it: \(commandLine(for: simulation)) --trace\n")
    }
}
