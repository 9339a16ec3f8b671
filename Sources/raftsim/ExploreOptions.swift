import CommandLine
import RaftExploration

/// The flags of `raftsim explore`.
private enum ExploreFlags {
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
    /// The name of `--transfers` in earlier releases.
    static let handOver = Flag("--hand-over", .none, "", isHidden: true)
    static let fresh = Flag("--fresh", .none, "the peers start with empty disks")
    static let thorough = Flag(
        "--thorough", .none, "expire each timer separately: slower, with the same number of states")
    static let seconds = Flag(
        "--seconds", .required("TIME"), "stop after this time, such as 90 or 2m (default 600)")
    static let memory = Flag(
        "--memory", .required("GIB"), "stop when GIB gibibytes of memory are in use (default 8)")

    static let all = [
        peers, terms, crashes, wipes, entries, snapshots, probing, transfers, handOver, fresh,
        thorough, seconds,
        memory,
    ]
}

extension Explore {
    /// The command line of `raftsim explore`.
    static let syntax = CommandSyntax(
        "explore", "take a small cluster through every order of events",
        explanation: """
            Takes a cluster through every order in which messages arrive, are lost or duplicated,
            timers fire and peers crash, with the daemon's own Raft node, and checks every step.
            Exits with 0 if the space is exhausted within the bounds without a violation, with 1 for a
            violation, and with 2 if it stopped early.
            """,
        flags: ExploreFlags.all, examples: ["raftsim explore --peers 3 --terms 2 --crashes 1"])
}

/// The parsed arguments of `explore`.
struct ExploreOptions {
    let seconds: Double
    let gibibytes: Double

    let bounds: Explorer.Bounds

    init(_ arguments: ParsedArguments) throws(UsageError) {
        seconds =
            try arguments.duration(ExploreFlags.seconds, in: Options.spans, unit: .seconds).map {
                $0 / .seconds(1)
            } ?? 600
        gibibytes = try arguments.decimal(ExploreFlags.memory, upTo: 1_000_000) ?? 8
        var bounds = Explorer.Bounds(
            peers: Int(try arguments.number(ExploreFlags.peers, in: 1...7) ?? 3),
            terms: Int(try arguments.number(ExploreFlags.terms, in: 1...12) ?? 2),
            crashes: Int(try arguments.number(ExploreFlags.crashes, in: 0...15) ?? 0),
            wipes: Int(try arguments.number(ExploreFlags.wipes, in: 0...1) ?? 0),
            entries: Int(try arguments.number(ExploreFlags.entries, in: 0...4) ?? 0),
            isProbing: arguments.has(ExploreFlags.probing),
            transfersLeadership: arguments.has(ExploreFlags.transfers)
                || arguments.has(ExploreFlags.handOver),
            startsFresh: arguments.has(ExploreFlags.fresh))
        bounds.takesSnapshots = arguments.has(ExploreFlags.snapshots)
        bounds.isThorough = arguments.has(ExploreFlags.thorough)
        self.bounds = bounds
    }

    /// Formats a number with one decimal place.
    static func decimal(_ number: Double) -> String { "\((number * 10).rounded() / 10)" }
}
