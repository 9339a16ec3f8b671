import RaftCommandLine
import RaftPOSIX
import RaftExploration

/// The `raftsim explore` command, which takes a small cluster through every possible order of
/// events within given bounds.
enum ExploreCommand {
    static let peers = Flag("--peers", .required("N"), "how many peers, 1 to 7 (default 3)")
    static let terms = Flag("--terms", .required("N"), "the highest term, 1 to 12 (default 2)")
    static let crashes = Flag(
        "--crashes", .required("N"), "how many crashes and restarts in total, 0 to 15 (default 0)")
    static let wipes = Flag(
        "--wipes", .required("N"), "how many disks are lost and replaced, 0 or 1 (default 0)")
    static let entries = Flag(
        "--entries", .required("N"), "how many entries a log may have, 0 to 4 (default 0)")
    static let snapshots = Flag("--snapshots", .none, "peers take snapshots, at any time")
    static let probing = Flag(
        "--probing", .none, "followers probe a late leader and detect refused connections")
    static let transfers = Flag(
        "--transfers", .none, "leaders are asked to hand over, at any time, to any follower")
    static let releases = Flag(
        "--releases", .none, "leaders without a timely majority give way and release their lease")
    static let fresh = Flag("--fresh", .none, "the peers start with empty disks")
    static let replace = Flag(
        "--replace", .required("WHAT"),
        "a joint consensus replaces a peer (the first by the last) or a disk (the last peer's)")
    static let thorough = Flag(
        "--thorough", .none, "expire each timer separately: slower, with the same number of states")
    static let seconds = Flag(
        "--seconds", .required("TIME"), "stop after this time, such as 90 or 2m (default 600)")
    static let memory = Flag(
        "--memory", .required("GIB"), "stop when GIB gibibytes of memory are in use (default 8)")

    static let syntax = CommandSyntax(
        "explore", "take a small cluster through every order of events",
        explanation: """
            Takes a cluster through every order in which messages arrive, are lost or duplicated,
            timers fire and peers crash, with the daemon's own Raft node, and checks every step.
            Exits with 0 if the space is exhausted within the bounds without a violation, with 1 for a
            violation, and with 2 if it stopped early.
            """,
        flags: [
            peers, terms, crashes, wipes, entries, snapshots, probing, transfers, releases, fresh,
            replace, thorough, seconds, memory,
        ], examples: ["raftsim explore --peers 3 --terms 2 --crashes 1"])

    /// Runs the exploration, prints its results, and returns the exit status.
    static func run(_ arguments: ParsedArguments) throws(UsageError) -> CInt {
        let timeLimit = try arguments.parseSeconds(seconds) ?? 600
        let memoryLimit = try arguments.decimal(memory, upTo: 1_000_000) ?? 8
        let bounds = try parseBounds(arguments)
        let line = ProgressLine()
        var lastProgressTime = -Double.infinity
        var peak = 0.0
        var stopReason = String?.none
        let report = Explorer.explore(bounds) { progress in
            guard line.elapsedSeconds - lastProgressTime > 0.2 else { return true }
            lastProgressTime = line.elapsedSeconds
            peak = max(peak, residentGibibytes)
            line.show(
                "\(progress.states) states, \(progress.unexpandedStates) still to explore, "
                    + "depth \(progress.depth) ")
            if peak > memoryLimit { stopReason = "reached the limit of \(memoryLimit) GiB" }
            if line.elapsedSeconds > timeLimit {
                stopReason = "reached the limit of \(timeLimit) s"
            }
            return stopReason == nil
        }
        line.clear()
        printLine(
            """
            \(bounds)
            peer states  \(report.peerStates), of which \(report.stateClasses) behave differently
            messages     \(report.messages), of which \(report.messageClasses) behave differently
            states       \(report.progress.states)
            transitions  \(report.progress.transitions)
            depth        \(report.progress.depth)
            time         \((line.elapsedSeconds * 10).rounded() / 10) s
            memory       \(Int(max(peak, residentGibibytes) * 1_024)) MiB resident
            """)
        return printOutcome(report.endReason, stoppedBecause: stopReason)
    }

    private static func parseBounds(_ arguments: ParsedArguments) throws(UsageError)
        -> Explorer.Bounds
    {
        var bounds = Explorer.Bounds.standard
        bounds.peers = try arguments.parseCount(peers, in: 1...7) ?? bounds.peers
        bounds.terms = try arguments.parseCount(terms, in: 1...12) ?? bounds.terms
        bounds.crashes = try arguments.parseCount(crashes, in: 0...15) ?? 0
        bounds.wipes = try arguments.parseCount(wipes, in: 0...1) ?? 0
        bounds.entries = try arguments.parseCount(entries, in: 0...4) ?? 0
        bounds.isProbing = arguments.has(probing)
        bounds.transfersLeadership = arguments.has(transfers)
        bounds.releasesLeases = arguments.has(releases)
        bounds.startsWithEmptyDisks = arguments.has(fresh)
        bounds.takesSnapshots = arguments.has(snapshots)
        bounds.isThorough = arguments.has(thorough)
        bounds.membershipScenario = try arguments.choice(replace)
        guard let replacement = bounds.membershipScenario else { return bounds }
        guard bounds.wipes == 0, !bounds.startsWithEmptyDisks else {
            throw UsageError("--replace goes with neither --wipes nor --fresh")
        }
        // A joint consensus needs a majority of the old disks.
        let least = replacement == .disk ? 3 : 2
        guard bounds.peers >= least else {
            throw UsageError("--replace \(replacement.rawValue) needs at least \(least) peers")
        }
        if replacement == .disk { bounds.wipes = 1 }
        return bounds
    }

    /// Prints how the exploration ended, and returns the corresponding exit status.
    private static func printOutcome(_ end: Explorer.EndReason, stoppedBecause reason: String?)
        -> CInt
    {
        switch end {
        case .exhausted:
            printLine("exhausted within the bounds, no violation")
            return 0
        case .violation(let story):
            printLine("violation: \(story.violations.joined(separator: "; "))")
            for (index, step) in story.lines.enumerated() { printLine("\(index + 1). \(step)") }
            return 1
        case .stopped:
            printLine("not exhausted: \(reason ?? "stopped")")
            return 2
        }
    }

    private static var residentGibibytes: Double {
        Double((try? ProcessStatistics(of: .current))?.residentBytes ?? 0) / 1_073_741_824
    }
}
