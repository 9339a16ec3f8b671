import Raft
import RaftCommandLine
import RaftSimulation

/// The command-line options of `raftsim` when it is run without a subcommand.
///
/// They determine which simulation runs for each seed.
struct SimulationOptions {
    /// The cluster sizes, which successive seeds cycle through.
    let sizes: ClosedRange<Int>

    let jobs: Int
    let seconds: Double
    let pace: Int

    /// The number of clients that use the store, or `nil` if each seed chooses that number.
    let clients: Int?

    /// The maximum number of commands to propose at once, or `nil` to propose one at a time.
    let burst: Int?

    /// The number of membership changes in each run, or `nil` if the machines stay the same.
    let changes: Int?

    /// The minimum election timeout for all runs, or `nil` if each seed chooses its own timing.
    let timeout: Duration?

    /// The command line, from which the flags without a value are read.
    private let arguments: ParsedArguments

    let showsTrace: Bool
    let showsDetails: Bool
    let pagePath, svgPath: String?
    let requiredFaults, disabledFaults: [FaultKind]

    init(_ arguments: ParsedArguments) throws(UsageError) {
        self.arguments = arguments
        sizes = try arguments.clusterSizes()
        jobs = try arguments.parseCount(.jobs, in: 1...1_024) ?? 1
        seconds = try arguments.parseSeconds(.seconds) ?? 20
        pace = try arguments.parseCount(.pace, in: 1...64) ?? 1
        clients = try arguments.parseCount(.clients, in: 0...64)
        burst = try arguments.parseCount(.burst, in: 1...1_024)
        timeout = try arguments.durationValue(
            .electionTimeout, in: .milliseconds(200)...Timing.longestMinimumTimeout, unit: .seconds)
        changes = try arguments.parseCount(.changes, in: 1...100)
        showsTrace = arguments.has(.trace)
        showsDetails = arguments.has(.details)
        pagePath = arguments.value(.page)
        svgPath = arguments.value(.svg)
        requiredFaults = try arguments.faultKinds(.with)
        disabledFaults = try arguments.faultKinds(.without)
        let ordinary: [Flag] = [.with, .burst, .pace, .seconds]
        let incompatible: KeyValuePairs<Flag, [Flag]> = [
            .changes: [.verdict, .resources, .fixed, .page, .svg],
            .hiccups: [.verdict, .resources, .changes, .standby],
            .defects: [.changes, .standby, .hiccups],
            .links: [.verdict, .resources, .changes, .standby, .hiccups, .defects],
            .combined: [.verdict, .resources, .changes, .standby, .hiccups, .defects, .links],
        ]
        for (mode, flags) in incompatible where arguments.has(mode) {
            guard let flag = (ordinary + flags).first(where: arguments.has) else { continue }
            throw UsageError("\(flag.name) does not work with \(mode.name)")
        }
    }
}

extension ParsedArguments {
    func parseCount(_ flag: Flag, in range: ClosedRange<UInt64>) throws(UsageError) -> Int? {
        try number(flag, in: range).map { Int($0) }
    }

    /// Parses a flag whose value is a duration, and returns it in seconds.
    ///
    /// The result is `nil` if the flag is absent.
    func parseSeconds(_ flag: Flag) throws(UsageError) -> Double? {
        let allowed = Duration.microseconds(1)...Duration.seconds(1_000_000)
        return try durationValue(flag, in: allowed, unit: .seconds).map { $0 / .seconds(1) }
    }

    /// Returns the cluster sizes that `--peers` selects, which are 1 to 7 for `all` and otherwise a
    /// single size.
    ///
    /// `--links` and `--combined` need a majority without the leader, and so at least three peers.
    fileprivate func clusterSizes() throws(UsageError) -> ClosedRange<Int> {
        let needsSpares = has(.links) || has(.combined)
        guard value(.peers) != "all" else { return needsSpares ? 3...5 : 1...7 }
        let size = try parseCount(.peers, in: (needsSpares ? 3 : 1)...101) ?? 5
        return size...size
    }

    /// Parses a half-open range (`0..1000`, `0..<1000`) or a closed one (`0-999`).
    func parseRange(_ flag: Flag) throws(UsageError) -> Range<UInt64>? {
        guard let text = value(flag) else { return nil }
        for (separator, extra) in [("..<", UInt64(0)), ("..", 0), ("-", 1)] {
            let ends = text.split(separator: separator, omittingEmptySubsequences: false)
            guard ends.count == 2, let first = UInt64(ends[0]), let last = UInt64(ends[1]),
                last < .max, first < last + extra
            else { continue }
            return first..<last + extra
        }
        throw invalidValueError(
            for: flag, expected: "a range such as 0..1000 or 0-999", found: text)
    }

    fileprivate func faultKinds(_ flag: Flag) throws(UsageError) -> [FaultKind] {
        var kinds: [FaultKind] = []
        for name in (value(flag) ?? "").split(whereSeparator: { ", ".contains($0) }) {
            guard let kind = FaultKind(rawValue: String(name)) else {
                let known = FaultKind.allCases.map { "\($0)" }.joined(separator: ", ")
                throw invalidValueError(
                    for: flag, expected: "kinds of faults (\(known))", found: String(name))
            }
            kinds.append(kind)
        }
        return kinds
    }
}

extension SimulationOptions {
    /// Returns the simulation for a seed, adjusted by these options.
    func simulation(of seed: UInt64) -> Simulation {
        let peers = sizes.lowerBound + Int(seed % UInt64(sizes.count))
        var simulation = baseSimulation(peers: peers, seed: seed)
        simulation.settings.pace = pace
        simulation.settings.storeClients = clients ?? simulation.settings.storeClients
        simulation.settings.keepsWholeTrace = showsTrace
        simulation.settings.recordsDatagrams = pagePath != nil || svgPath != nil
        if let timeout { simulation.settings.useElectionTimeout(timeout) }
        if let burst { simulation.settings.proposeInBursts(of: burst) }
        for kind in requiredFaults { simulation.settings.requireFault(kind) }
        if arguments.has(.standby) { simulation.settings.useStandbys() }
        if arguments.has(.resources), !arguments.has(.defects) {
            simulation.settings.useFloatingAddress()
        }
        simulation.settings.recordsMembers = !arguments.has(.fixed)
        simulation.checksVerdict = arguments.has(.verdict)
        simulation.checksOutages = arguments.has(.verdict) && arguments.has(.defects)
        for kind in disabledFaults { simulation.settings.mix[kind] = 0 }
        return simulation
    }

    /// Returns the basic simulation for a seed, before options such as `--with` adjust it.
    private func baseSimulation(peers: Int, seed: UInt64) -> Simulation {
        if arguments.has(.hiccups) { return Simulation(hiccupsAmong: peers, seed: seed) }
        if arguments.has(.defects) {
            return Simulation(
                defectsAmong: peers, seed: seed, hasResources: arguments.has(.resources))
        }
        if arguments.has(.links) { return Simulation(damagedLinksAmong: peers, seed: seed) }
        if arguments.has(.combined) { return Simulation(combinedFaultsAmong: peers, seed: seed) }
        return changes.map { Simulation(peers: peers, seed: seed, changes: $0) }
            ?? Simulation(peers: peers, seed: seed, seconds: seconds)
    }

    /// Returns the command line that reproduces a simulation.
    func commandLine(for simulation: Simulation) -> String {
        let peers = simulation.settings.peers
        let baseMix = baseSimulation(peers: peers, seed: simulation.settings.seed).settings.mix
        // The settings that `--with` enables remain even if `--without` disables the kind.
        let kinds = FaultKind.allCases.filter { baseMix[$0] > 0 || requiredFaults.contains($0) }
        let without = kinds.filter { simulation.settings.mix[$0] == 0 }
        let seconds = Double(simulation.faultyMilliseconds) / 1_000
        let flags = commandLineFlags(peers: "\(peers)", seconds: seconds, without: without)
        return "raftsim --seed \(simulation.settings.seed) " + flags.joined(separator: " ")
    }

    /// Returns the command-line arguments for all options that influence the course of a run.
    func commandLineFlags(peers: String, seconds: Double, without: [FaultKind]) -> [String] {
        func commaSeparated(_ kinds: [FaultKind]) -> String? {
            kinds.isEmpty ? nil : kinds.map(\.rawValue).joined(separator: ",")
        }
        let modes: [Flag] = [.hiccups, .defects, .links, .combined]
        let hasOwnFaults = modes.contains(where: arguments.has)
        let values: KeyValuePairs<Flag, String?> = [
            .peers: peers,
            .seconds: changes == nil && !hasOwnFaults ? "\(seconds)" : nil,
            .changes: changes?.description, .pace: pace == 1 ? nil : "\(pace)",
            .clients: clients?.description, .burst: burst?.description,
            .with: commaSeparated(requiredFaults),
            .without: commaSeparated(without),
            .electionTimeout: timeout.map { "\($0.milliseconds)ms" },
        ]
        let switches: [Flag] = [.standby, .fixed, .verdict, .resources] + modes
        return values.flatMap { flag, value in value.map { [flag.name, $0] } ?? [] }
            + switches.filter(arguments.has).map(\.name)
    }
}
