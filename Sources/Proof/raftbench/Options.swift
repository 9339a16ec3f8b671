import RaftCommandLine
import RaftPOSIX
import Raft
import RaftTesting

/// The parsed command line of `raftbench`, with default values for the flags that were left out.
struct Options {
    let benchmark: Benchmark
    let peers: Int
    let rounds: Int
    let fault: LeaderFault
    let isJSON: Bool
    /// The cluster configurations to compare, of which the first is the baseline.
    let variants: [ClusterVariant]
    let program: String

    /// The path of the etcd executable to benchmark for comparison.
    ///
    /// It is `nil` if none was given and none is on the `PATH`.
    let etcd: String?
    let seconds: Int
    let minutes: Int
    let lossPercent: Int
    let maxDelayMilliseconds: Int
    let restarts: Int
    let busyProcesses: Int
    let megabytes: Int
    let bytes: Int
    let timing: Timing

    init(_ arguments: ParsedArguments) throws(UsageError) {
        guard let benchmark = Benchmark.all.first(where: { $0.syntax.name == arguments.command })
        else {
            preconditionFailure("the syntax has no other commands")
        }
        self.benchmark = benchmark
        peers = try arguments.integerValue(of: .peers, in: benchmark.minimumPeers...101, default: 3)
        rounds = try arguments.integerValue(of: .rounds, in: 1...100_000, default: 50)
        fault = try arguments.selectedFault()
        isJSON = arguments.has(.json)
        variants =
            [ClusterVariant()] + (arguments.has(.compare) ? [ClusterVariant(isProbing: false)] : [])
            + (arguments.has(.keys) ? [ClusterVariant(hasKeys: true)] : [])
            + (arguments.has(.memory) ? [ClusterVariant(isInMemory: true)] : [])
            + (arguments.value(.against).map { [ClusterVariant(program: $0)] } ?? [])
        program = arguments.value(.raftd) ?? pathOfBuiltProgram("raftd")
        etcd =
            arguments.value(.etcd)
            ?? (LaunchConfiguration.launchProblem(ofProgram: "etcd") == nil ? "etcd" : nil)
        seconds = try arguments.integerValue(of: .seconds, in: 1...86_400, default: 20)
        minutes = try arguments.integerValue(of: .minutes, in: 1...10_000, default: 5)
        lossPercent = try arguments.integerValue(of: .loss, in: 0...99, default: 0)
        maxDelayMilliseconds = try arguments.integerValue(of: .delay, in: 0...10_000, default: 0)
        restarts = try arguments.integerValue(of: .restarts, in: 1...100_000, default: 0)
        megabytes = try arguments.integerValue(of: .megabytes, in: 0...4_096, default: 10)
        bytes = try arguments.integerValue(of: .bytes, in: 0...65_536, default: 100)
        busyProcesses = try arguments.integerValue(of: .busy, in: 1...1_024, default: 0)
        let timeout = try arguments.durationValue(
            .electionTimeout, in: .milliseconds(200)...Timing.longestMinimumTimeout, unit: .seconds)
        timing = timeout.map(Timing.init(shortestTimeout:)) ?? Timing()
    }

    /// Returns the plan for a cluster that has the requested size and timing, and the settings of
    /// the given variant.
    func clusterPlan(for variant: ClusterVariant = ClusterVariant()) -> ClusterPlan {
        var plan = ClusterPlan(variant.program ?? program, peers: peers)
        plan.timing = Timing(electionTimeout: timing.electionTimeout, isProbing: variant.isProbing)
        plan.isInMemory = variant.isInMemory
        plan.isProxied = fault == .incomingTrafficLoss
        if variant.hasKeys { plan.keys = [String(repeating: "0f", count: 32)] }
        return plan
    }
}

extension ParsedArguments {
    fileprivate func integerValue(
        of flag: Flag, in range: ClosedRange<UInt64>, default fallback: Int
    ) throws(UsageError) -> Int {
        try number(flag, in: range).map { Int($0) } ?? fallback
    }

    fileprivate func selectedFault() throws(UsageError) -> LeaderFault {
        if has(.deaf) {
            guard has(.signal) || has(.withGuard) else { return .incomingTrafficLoss }
            throw UsageError("--deaf sends no signal: leave out --signal and --with-guard")
        }
        guard let text = value(.signal) else { return .signal(.kill, withGuard: has(.withGuard)) }
        guard let signal = Signal.choices.first(where: { $0.shortName == text }) else {
            let names = Signal.choices.map(\.shortName).joined(separator: ", ")
            throw invalidValueError(for: .signal, expected: "one of \(names)", found: text)
        }
        return .signal(signal, withGuard: has(.withGuard))
    }
}

/// One of the cluster configurations that a benchmark compares, described by how it differs from
/// the baseline.
struct ClusterVariant {
    var isProbing = true
    var hasKeys = false
    var isInMemory = false

    /// The path of another version of `raftd` to measure, or `nil` to use the same version as the
    /// baseline.
    var program: String?

    /// The text to append to a report's title to identify this variant, which is empty for the
    /// baseline.
    var titleSuffix: String {
        (isProbing ? "" : ", without probing") + (hasKeys ? ", with keys" : "")
            + (isInMemory ? ", state in memory" : "") + (program.map { ", \($0)" } ?? "")
    }

}
