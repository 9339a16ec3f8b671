import POSIX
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
            try WholeFile.write(
                Page(playing: RecordedRuns(of: [recording]).json).html, to: page)
        }
        if let picture, let recording = cluster.recording {
            try WholeFile.write(recording.picture, to: picture)
        }
        StandardStream.output.write(
            showsTrace
                ? cluster.trace.text(withDetails: showsDetails)
                : "seed \(seed): \(simulation.settings.mix)\n\(cluster.statistics.summary)")
        guard !cluster.violations.isEmpty else { return true }
        StandardStream.output.write(report(on: cluster, of: simulation))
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
        StandardStream.output.write(
            isKept ? "seed \(seed) keeps every promise\n" : report(on: cluster, of: simplest))
        return isKept
    }

    /// Runs these seeds as a worker, reporting to the parent line by line.
    ///
    /// The lines are `begun SEED`, `done N` for N runs, `failed SEED`, and finally `statistics`.
    func work(on seeds: Range<UInt64>) {
        var total = RunStatistics()
        for (done, seed) in seeds.enumerated() {
            StandardStream.output.write("begun \(seed)\n")
            let cluster = simulation(of: seed).run()
            total.add(cluster.statistics)
            if !cluster.violations.isEmpty { StandardStream.output.write("failed \(seed)\n") }
            if done % 16 == 15 { StandardStream.output.write("done 16\n") }
        }
        StandardStream.output.write("done \(seeds.count % 16)\n")
        StandardStream.output.write("statistics \(total.line)\n")
    }

    /// Measures how much faster than real time one core simulates a healthy cluster.
    ///
    /// Takes the best of three, because other users of the core and its caches only slow it down.
    func measureSpeed() throws {
        let (peers, span) = (sizes.lowerBound, seconds * 25)
        let speeds = try (0..<3).map { _ in
            var cluster = SimulatedCluster(Settings(peers: peers, seed: 1))
            let start = try ProcessStatistics(of: .current).processorMicroseconds
            cluster.run(for: .seconds(span))
            let used = try ProcessStatistics(of: .current).processorMicroseconds - start
            return span * 1_000_000 / Double(max(1, used))
        }
        StandardStream.output.write(
            "\(Int(speeds.max() ?? 0)) simulated seconds of \(peers) healthy peers per CPU second\n"
        )
    }

    /// The text needed to understand and reproduce a violation.
    func report(on cluster: SimulatedCluster, of simulation: Simulation) -> String {
        let mix = simulation.settings.mix
        var lines = ["", "seed \(simulation.settings.seed) breaks a promise; its faults: \(mix)"]
        if !showsTrace { lines += cluster.trace.lines.suffix(60).map { "\($0)" } }
        lines += cluster.violations.map { "VIOLATION \($0)" }
        lines += ["to reproduce it: \(command(for: simulation)) --trace", ""]
        return lines.map { $0 + "\n" }.joined()
    }
}
