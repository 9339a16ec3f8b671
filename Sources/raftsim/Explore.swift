import CommandLine
import POSIX
import RaftExploration

/// `raftsim explore`: every order of events within some bounds.
struct Explore {
    private let options: ExploreOptions
    private let start = MonotonicClock.now
    private var lastLook: UInt64 = 0

    /// Explores, and prints what was found.
    ///
    /// - Returns: the exit status: 0 if the space is exhausted and nothing is wrong, 1 for a
    ///   violation, 2 if it was not exhausted.
    /// - Throws: `UsageError` for a value that a flag does not take.
    static func run(_ arguments: ParsedArguments) throws(UsageError) -> CInt {
        var explore = Explore(options: try ExploreOptions(arguments))
        return explore.run()
    }

    private init(options: ExploreOptions) { self.options = options }

    private mutating func run() -> CInt {
        var stop: String?
        let report = Explorer.explore(options.bounds) { progress in
            stop = look(at: progress)
            return stop == nil
        }
        ProgressLine.clear()
        StandardStream.output.write(table(report))
        switch report.end {
        case .exhausted:
            StandardStream.output.write("exhausted within the bounds, no violation\n")
            return 0
        case .stopped:
            StandardStream.output.write("not exhausted: \(stop ?? "stopped")\n")
            return 2
        case .violation(let story):
            StandardStream.output.write(text(story))
            return 1
        }
    }

    /// Checks the limits a few times a second, and returns the reason to stop, if any.
    private mutating func look(at progress: Explorer.Progress) -> String? {
        guard MonotonicClock.now - lastLook > 200_000 else { return nil }
        lastLook = MonotonicClock.now
        showProgress(progress)
        mostGibibytes = max(mostGibibytes, residentGibibytes)
        if seconds > options.seconds { return "reached the limit of \(options.seconds) s" }
        return mostGibibytes > options.gibibytes
            ? "reached the limit of \(options.gibibytes) GiB" : nil
    }

    /// The peak of the sampled memory use.
    private var mostGibibytes = 0.0

    private var seconds: Double { Double(MonotonicClock.now - start) / 1_000_000 }

    private var residentGibibytes: Double {
        let bytes = (try? ProcessStatistics(of: .current))?.residentBytes ?? 0
        return Double(bytes) / 1_073_741_824
    }

    private func showProgress(_ progress: Explorer.Progress) {
        ProgressLine.show(
            "\(progress.states) states, \(progress.waiting) still to explore, "
                + "depth \(progress.depth) ")
    }

    private func table(_ report: Explorer.Report) -> String {
        let (peer, messages) = (report.peerStates, report.messages)
        return """
            \(options.bounds)
            peer states  \(peer.all), of which \(peer.distinct) behave differently
            messages     \(messages.all), of which \(messages.distinct) behave differently
            states       \(report.progress.states)
            transitions  \(report.progress.transitions)
            depth        \(report.progress.depth)
            time         \(ExploreOptions.decimal(seconds)) s
            memory       \(Int(max(mostGibibytes, residentGibibytes) * 1_024)) MiB resident

            """
    }

    private func text(_ story: Explorer.Counterexample) -> String {
        let steps = story.lines.enumerated().map { "\($0 + 1). \($1)\n" }.joined()
        return "violation: \(story.violations.joined(separator: "; "))\n" + steps
    }
}
