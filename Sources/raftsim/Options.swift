import CommandLine
import RaftSimulation

/// The parsed arguments of a command line without a command.
struct Options {
    enum Task {
        case one(seed: UInt64)
        case many(Range<UInt64>)
        case work(Range<UInt64>)
        case shrink(seed: UInt64)
        case speed
        case stories(directory: String)
    }

    let task: Task

    /// The cluster sizes, which successive seeds cycle through.
    let sizes: ClosedRange<Int>

    let jobs: Int
    let seconds: Double
    let pace: Int

    /// How many programs use the store; `nil` if each seed draws that.
    let clients: Int?

    /// The most commands to propose at once; `nil` proposes one at a time.
    let burst: Int?

    let showsTrace: Bool
    let showsDetails: Bool
    let page, picture: String?
    let with, without: [FaultKind]

    /// The valid durations of a run, in simulated or real time.
    static let spans = Duration.microseconds(1)...Duration.seconds(1_000_000)

    init(_ arguments: ParsedArguments) throws(UsageError) {
        task = try arguments.task()
        sizes = try arguments.sizes()
        jobs = Int(try arguments.number(.jobs, in: 1...1_024) ?? 1)
        seconds =
            try arguments.duration(.seconds, in: Self.spans, unit: .seconds).map {
                $0 / .seconds(1)
            } ?? 20
        pace = Int(try arguments.number(.pace, in: 1...64) ?? 1)
        clients = try arguments.number(.clients, in: 0...64).map { Int($0) }
        burst = try arguments.number(.burst, in: 1...1_024).map { Int($0) }
        showsTrace = arguments.has(.trace)
        showsDetails = arguments.has(.details)
        page = arguments.value(.page)
        picture = arguments.value(.picture)
        with = try arguments.faultKinds(.with)
        without = try arguments.faultKinds(.without)
    }
}

extension ParsedArguments {
    fileprivate func task() throws(UsageError) -> Options.Task {
        if let range = try range(.worker) { return .work(range) }
        if let range = try range(.seeds) { return .many(range) }
        if let seed = try number(.seed, in: 0...UInt64.max) { return .one(seed: seed) }
        if let seed = try number(.shrink, in: 0...UInt64.max) { return .shrink(seed: seed) }
        if let directory = value(.stories) { return .stories(directory: directory) }
        guard has(.speed) else {
            throw UsageError("one of --seed, --seeds, --shrink, --stories and --speed is required")
        }
        return .speed
    }

    /// The given size, or the usual sizes for `all`.
    fileprivate func sizes() throws(UsageError) -> ClosedRange<Int> {
        guard value(.peers) != "all" else { return 1...7 }
        let size = Int(try number(.peers, in: 1...101) ?? 5)
        return size...size
    }

    /// Parses a half-open range (`0..1000`, `0..<1000`) or a closed one (`0-999`, `0...999`).
    private func range(_ flag: Flag) throws(UsageError) -> Range<UInt64>? {
        guard let text = value(flag) else { return nil }
        for (separator, extra) in [("..<", 0), ("...", 1), ("..", 0), ("-", 1)]
            as [(String, UInt64)]
        {
            let ends = text.split(separator: separator, omittingEmptySubsequences: false)
            guard ends.count == 2, let first = UInt64(ends[0]), let last = UInt64(ends[1]),
                last < .max, first < last + extra
            else { continue }
            return first..<last + extra
        }
        throw refusal(flag, "a range such as 0..1000 or 0-999", text)
    }

    /// Maps the fault names of earlier releases to the current names.
    private static let renamedFaults: [Substring: String] = ["hand-over": "transfer"]

    fileprivate func faultKinds(_ flag: Flag) throws(UsageError) -> [FaultKind] {
        var kinds: [FaultKind] = []
        for name in (value(flag) ?? "").split(whereSeparator: { ", ".contains($0) }) {
            guard let kind = FaultKind(rawValue: Self.renamedFaults[name] ?? String(name)) else {
                let known = FaultKind.allCases.map { "\($0)" }.joined(separator: ", ")
                throw refusal(flag, "kinds of faults (\(known))", String(name))
            }
            kinds.append(kind)
        }
        return kinds
    }
}

extension Options {
    /// How many peers the cluster of a seed has.
    func peers(of seed: UInt64) -> Int {
        sizes.lowerBound + Int(seed % UInt64(sizes.count))
    }

    /// How many peers the clusters have, in a few words.
    var sizesText: String {
        sizes.count == 1 ? "\(sizes.lowerBound)" : "\(sizes.lowerBound) to \(sizes.upperBound)"
    }

    /// The run of a seed, with the options applied.
    func simulation(of seed: UInt64) -> Simulation {
        var simulation = Simulation(peers: peers(of: seed), seed: seed, seconds: seconds)
        simulation.settings.pace = pace
        simulation.settings.storeClients = clients ?? simulation.settings.storeClients
        simulation.settings.keepsWholeTrace = showsTrace
        simulation.settings.recordsDatagrams = page != nil || picture != nil
        if let burst { simulation.settings.proposeInBursts(of: burst) }
        for kind in with { simulation.settings.require(kind) }
        for kind in without { simulation.settings.mix[kind] = 0 }
        return simulation
    }

    /// The command that reproduces a run.
    func command(for simulation: Simulation) -> String {
        let peers = simulation.settings.peers
        let drawn = Simulation(peers: peers, seed: simulation.settings.seed).settings.mix
        // The settings that `--with` enables remain even if `--without` disables the kind.
        let kinds = FaultKind.allCases.filter { drawn[$0] > 0 || with.contains($0) }
        let without = kinds.filter { simulation.settings.mix[$0] == 0 }
        var words = ["raftsim", "--seed", "\(simulation.settings.seed)", "--peers", "\(peers)"]
        words += ["--seconds", "\(Double(simulation.faultyMilliseconds) / 1_000)"] + pacing
        words += naming(with, .with) + naming(without, .without)
        return words.joined(separator: " ")
    }

    /// The flags for the pace and the clients, as words of a command line.
    var pacing: [String] {
        (pace == 1 ? [] : [Flag.pace.name, "\(pace)"])
            + (clients.map { [Flag.clients.name, "\($0)"] } ?? [])
            + (burst.map { [Flag.burst.name, "\($0)"] } ?? [])
    }

    /// A flag that names kinds of faults, as words of a command line.
    func naming(_ kinds: [FaultKind], _ flag: Flag) -> [String] {
        kinds.isEmpty ? [] : [flag.name, kinds.map { "\($0)" }.joined(separator: ",")]
    }
}
