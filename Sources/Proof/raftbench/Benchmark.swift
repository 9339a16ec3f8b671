import RaftCommandLine
import RaftPOSIX

/// A subcommand of `raftbench`, with its command-line syntax and the function that performs the
/// measurement.
///
/// `raftbench` produces the performance figures in the manual, mostly by running real `raftd`
/// processes on the loopback interface. Each benchmark is a static property of this type, declared
/// in the file that implements it.
///
/// The program parses its command line into `Options`, and calls the selected benchmark's `measure`
/// function. That function starts one cluster for each `ClusterVariant`, and shows its progress on
/// a `ProgressIndicator`. It returns `Report` values, which the program prints as text or as JSON.
struct Benchmark: Sendable {
    /// All benchmarks, in the order in which the help lists them.
    static let all: [Benchmark] = [
        .failover, .start, .rest, .calm, .service, .standby, .store, .log, .library, .distance,
    ]

    let syntax: CommandSyntax

    /// The smallest number of peers with which the benchmark can run.
    ///
    /// A benchmark that takes a peer down needs three, so that a majority remains.
    var minimumPeers: UInt64 = 1

    /// The function that runs the benchmark and returns its results.
    let measure: @Sendable (Options, ProgressIndicator) throws -> [Report]
}

extension Flag {
    static let peers = Flag("--peers", .required("N"), "how many peers (default 3)")
    static let raftd = Flag(
        "--raftd", .file, "the daemon to measure (default: raftd beside raftbench)")
    static let against = Flag(
        "--against", .file, "measure this daemon too, an older version for instance")
    static let etcd = Flag(
        "--etcd", .file, "the etcd to measure beside it (default: etcd on PATH)")
    static let json = Flag("--json", "print one JSON object instead of a table")
    static let rounds = Flag("--rounds", .required("N"), "number of rounds (default 50)")
    static let compare = Flag("--compare", "alternate with runs that have probing off")
    static let keys = Flag("--keys", "measure a cluster with keys beside the usual one")
    static let memory = Flag(
        "--memory", "also with the state in memory: what the disk's flushes cost")
    static let withGuard = Flag(
        "--with-guard", "send the leader's guard the signal in the same instant")
    static let deaf = Flag("--deaf", "instead of a signal: the leader hears nobody any more")
    static let seconds = Flag("--seconds", .required("N"), "for how long (default 20)")
    static let minutes = Flag("--minutes", .required("N"), "for how long (default 5)")
    static let loss = Flag("--loss", .required("P"), "lose P percent of all datagrams")
    static let delay = Flag(
        "--delay", .required("MS"), "delay each datagram by 0 to MS milliseconds")
    static let restarts = Flag(
        "--restarts", .required("N"), "kill and restart a follower N times, then stop")
    static let megabytes = Flag(
        "--megabytes", .required("N"), "the size of the service's cache (default 10)")
    static let bytes = Flag(
        "--bytes", .required("N"), "the size of each value or command (default 100)")
    static let busy = Flag("--busy", .required("N"), "keep N other processes busy")
    static let electionTimeout = Flag(
        "--election-timeout", .required("TIME"),
        "use the timing that raftctl init writes for TIME, such as 3s (default 300ms)")

    static let signal = Flag(
        "--signal", .choice(Signal.choices.map(\.shortName)), "which signal to send (default KILL)")
}

let syntax = ProgramSyntax(
    "raftbench", "measure real raftd processes",
    explanation: """
        Measures real raftd processes on the loopback interface, with default settings. Build it,
        and raftd, with: swift build -c release --static-swift-stdlib
        """,
    flags: [.peers, .raftd, .json], commands: Benchmark.all.map(\.syntax), needsCommand: true,
    sections: [
        .init(
            "Exit status",
            """
            0   measured
            1   it could not be measured
            64  usage error
            71  a system call failed
            """)
    ],
    examples: ["raftbench failover --peers 5 --rounds 200 --signal KILL"])

extension Signal {
    /// The signals that `--signal` can send to the leader.
    static let choices: [Signal] = [.kill, .terminate, .stop]

    /// The signal's name without the `SIG` prefix, or its number if no benchmark sends this signal.
    var shortName: String {
        let names: [Signal: String] = [.kill: "KILL", .stop: "STOP", .terminate: "TERM"]
        return names[self] ?? "\(rawValue)"
    }
}
