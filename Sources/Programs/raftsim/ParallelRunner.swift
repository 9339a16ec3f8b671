import RaftPOSIX
import Raft
import RaftSimulation

/// The coordinator for `raftsim --seeds`, which divides a range of seeds among worker processes and
/// summarizes their results.
///
/// Each worker is another instance of `raftsim`, started with the hidden flag `--worker`. It prints
/// one line when it begins a seed, one when it has finished that seed, and its statistics at the
/// end. Workers send no traces. Because runs are deterministic, the coordinator repeats the first
/// few failed seeds itself to print their violations.
///
/// If a worker dies, the summary is marked as incomplete and `run()` throws, so that a crash cannot
/// pass for a run without violations.
struct ParallelRunner {
    let options: SimulationOptions
    let seeds: Range<UInt64>
    var finishedCount = 0
    var failedSeeds: [UInt64] = []
    var total = RunStatistics()
    let progress = ProgressLine()

    /// An error that indicates that some runs did not finish, so that violations might have been
    /// missed.
    private struct IncompleteRunsError: Error, CustomStringConvertible {
        let reasons: [String]

        var description: String { "some seeds were not run: \(reasons.joined(separator: "; "))" }
    }

    /// Runs all seeds, and returns `true` if there was no violation.
    mutating func run() throws -> Bool {
        let workers = try divideSeeds().map { try WorkerProcess(options, $0) }
        while !workers.allSatisfy(\.hasEnded) {
            _ = try Poll.wait(
                for: workers.filter { !$0.hasEnded }.map(\.descriptor),
                until: .now + .seconds(1))
            for worker in workers {
                for line in try worker.readNewLines() { handleOutputLine(line, from: worker) }
            }
            progress.show(
                "\(finishedCount) of \(seeds.count) runs (\(finishedCount * 100 / seeds.count) %), \(runsPerSecond) a second, "
                    + "\(failedSeeds.count) violations ")
        }
        let failures = try workers.compactMap { try $0.waitForExit() }
        let isComplete = failures.isEmpty && total[.runs] == seeds.count
        progress.clear()
        printSummary(isComplete: isComplete)
        guard isComplete else { throw IncompleteRunsError(reasons: failures) }
        return failedSeeds.isEmpty
    }

    /// Divides the seeds evenly into one range for each worker process.
    private func divideSeeds() -> [Range<UInt64>] {
        let count = UInt64(seeds.count)
        let jobs = min(UInt64(options.jobs), count)
        return (0..<jobs).map { job in
            seeds.lowerBound + count * job / jobs..<seeds.lowerBound + count * (job + 1) / jobs
        }
    }

    /// Updates the progress and the statistics from one line of a worker's output.
    private mutating func handleOutputLine(_ line: Substring, from worker: WorkerProcess) {
        let words = line.split(separator: " ", maxSplits: 1).map(String.init)
        guard words.count == 2 else { return }
        switch words[0] {
        case "begun": worker.seed = words[1]
        case "kept": finishedCount += 1
        case "failed":
            finishedCount += 1
            if let seed = UInt64(words[1]) { failedSeeds.append(seed) }
        case "statistics": if let more = RunStatistics(line: words[1]) { total.add(more) }
        default: break
        }
    }

    /// The average number of runs that have finished per second.
    private var runsPerSecond: Int {
        Int(Double(finishedCount) / max(progress.elapsedSeconds, 0.001))
    }

    /// Prints the statistics and the first few failed runs.
    private func printSummary(isComplete: Bool) {
        for simulation in failedSeeds.sorted().prefix(3).map(options.simulation) {
            options.printViolations(in: simulation.run(), of: simulation)
        }
        if total[.runs] > 0 { StandardStream.output.write(total.summary) }
        let fewest = options.sizes.lowerBound
        let most = options.sizes.upperBound
        let list = failedSeeds.sorted().prefix(20).map { "\($0)" }.joined(separator: ", ")
        printLine(
            """
            seeds \(seeds), \(fewest == most ? "" : "\(fewest) to ")\(most) peers: \
            \(Int(progress.elapsedSeconds)) s, \(runsPerSecond) runs a second
            violations: \(isComplete ? "" : "INCOMPLETE; at least ")\(failedSeeds.count)\
            \(failedSeeds.isEmpty ? "" : " (seeds \(list))")
            """)
    }
}
