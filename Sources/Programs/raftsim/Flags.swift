import RaftCommandLine
import RaftSimulation

extension Flag {
    static let seed = Flag(
        "--seed", .required("N"),
        "run one seed and print its statistics, or its events with --trace")
    static let seeds = Flag(
        "--seeds", .required("A..B"),
        "run the seeds A to B-1 (A-B includes B), with progress and a summary")
    static let shrink = Flag(
        "--shrink", .required("N"),
        "find a shorter run, with fewer faults, that still breaks a promise")
    static let speed = Flag("--speed", .none, "measure how fast a healthy cluster is simulated")
    static let stories = Flag(
        "--stories", .directory,
        "write lessons as web pages: what Raft is, a split vote, and so on")
    static let worker = Flag(
        "--worker", .required("A..B"), "many runs, reported to a pipe", isHidden: true)
    static let peers = Flag(
        "--peers", .required("N"), "how many peers, 1 to 101 (default 5); all: 1 to 7, in turn")
    static let seconds = Flag(
        "--seconds", .required("TIME"),
        "how long to inject faults before a majority is healed (default 20, in seconds); with "
            + "--speed, how long to measure")
    static let pace = Flag(
        "--pace", .required("N"), "inject faults N times as often, 1 to 64 (default 1)")
    static let clients = Flag(
        "--clients", .required("N"),
        "how many programs use the store, 0 to 64 (default: half of the runs have some)")
    static let burst = Flag(
        "--burst", .required("N"),
        "in runs without a store, propose up to N commands at once, 1 to 1024")
    static let changes = Flag(
        "--changes", .required("N"),
        "change the members N times in each run, 1 to 100, while machines come and go")
    static let fixed = Flag(
        "--fixed", .none, "give the disks no ids, so that the peers never record their members")
    static let standby = Flag(
        "--standby", .none, "run a command with --standby, which asks, withdraws and freezes")
    static let resources = Flag(
        "--resources", .none, "hold a floating address: with a command, with a unit, or alone")
    static let verdict = Flag(
        "--verdict", .none, "test what raftctl check says, by killing each peer in a copy")
    static let hiccups = Flag(
        "--hiccups", .none, "inject only stalls and other hiccups, which must not end the service")
    static let defects = Flag(
        "--defects", .none,
        "break the service on some machines, and test failovers and drains; add --resources "
            + "for units, and --verdict to test raftctl check and history")
    static let links = Flag(
        "--links", .none,
        "damage links around a healthy majority, where the service must settle; --peers all "
            + "then means 3 to 5")
    static let combined = Flag(
        "--combined", .none,
        "combine bad links with broken services, disks and machines, where giving way must not "
            + "make things worse; --peers all then means 3 to 5")
    static let electionTimeout = Flag(
        "--election-timeout", .required("TIME"),
        "give every run the timing that raftctl init writes for TIME, such as 3s")
    static let jobs = Flag(
        "--jobs", .required("N"), "how many processes share the work of --seeds (default 1)")
    static let with = Flag(
        "--with", .required("F,G"),
        "enable these kinds of faults and their prerequisites in every run")
    static let without = Flag("--without", .required("F,G"), "disable these kinds of faults")
    static let trace = Flag("--trace", .none, "print the events as the daemon logs them")
    static let details = Flag("--details", .none, "with --trace: also the debug-level events")
    static let page = Flag("--page", .file, "write a page that plays the run, for a browser")
    static let svg = Flag("--svg", .file, "draw the run as an SVG image")
}

extension FaultKind {
    /// The names that `--with` and `--without` accept, five per line.
    fileprivate static var allNames: String {
        let names = allCases.map(\.description)
        return stride(from: 0, to: names.count, by: 5).map { start in
            names[start..<min(start + 5, names.count)].joined(separator: ", ")
        }.joined(separator: ",\n")
    }
}

let syntax = ProgramSyntax(
    "raftsim", "simulate Raft clusters under faults",
    explanation: """
        Runs whole clusters of the daemon's own Raft node in one thread, on simulated time, while
        the network, the disks, the clocks and the processes fail in every way they can. After
        every step the whole history is checked against the promises of Raft. The same seed gives
        the same history, always.
        """,
    flags: [],
    withoutCommand: [
        .seed, .seeds, .shrink, .stories, .speed, .peers, .seconds, .pace, .clients, .burst, .jobs,
        .standby, .resources, .changes, .fixed, .verdict, .hiccups, .defects, .links, .combined,
        .electionTimeout, .with, .without, .trace, .details, .page, .svg, .worker,
    ],
    commands: [ExploreCommand.syntax, DistanceCommand.syntax],
    sections: [
        .init(
            "Exit status",
            """
            0   every promise was kept
            1   a promise was broken
            64  usage error
            71  a system call failed, or a process of --seeds ended before it was done
            """),
        .init("Kinds of faults", FaultKind.allNames),
    ],
    examples: [
        "raftsim --seeds 0..10000 --peers all --jobs 2",
        "raftsim --seeds 0..1000 --peers all --changes 10",
        "raftsim --seed 42 --peers 3 --page run.html", "raftsim --shrink 42 --peers 3",
    ])
