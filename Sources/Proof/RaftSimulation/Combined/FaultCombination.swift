internal import Raft
internal import RaftGuard
internal import RaftService

/// The faults of one run of `raftsim --combined`, which are drawn in advance so that they can be
/// played more than once.
///
/// The first machine runs the service. The machines get their faults some seconds before the
/// network does.
struct FaultCombination: Sendable {
    /// What the service does on a machine, and what the peers know about that.
    enum Service: Sendable {
        case works
        /// The service has failed here, and would fail again.
        case failed
        /// The service has failed here, but would work now.
        case repaired
        /// The service would fail here, but has not been tried.
        case brokenUnnoticed
    }

    enum Disk: CaseIterable, Sendable { case full, unwritable, hanging }

    struct Machine: Sendable {
        var isWitness = false
        var isOff = false
        var service = Service.works
        var diskFault: Disk?

        var canVote: Bool { !isOff && (diskFault == nil || diskFault == .full) }
        var canLead: Bool { canVote && !isWitness }
        var isBroken: Bool { service == .failed || service == .brokenUnnoticed }
    }

    /// Who stands still or is cut off for some seconds.
    enum Stall: CaseIterable, Sendable { case leadersLinks, followers, allLinks }

    /// Which of the leader's links suffer lasting damage.
    enum Direction: Sendable { case both, inward, outward }

    static let leader = 0

    let machines: [Machine]

    /// Whether the operator has paused the leader and stopped its unit.
    let isInMaintenance: Bool

    /// The passing fault, with its duration in microseconds.
    let stall: (kind: Stall, duration: Int64)?

    /// The lasting fault, which follows the stall.
    let damage: (kind: LinkDamage, direction: Direction)?

    init(for settings: Settings) {
        var generator = SeededGenerator(seed: settings.seed ^ 0x434F_4D42_0000_0000)
        machines = Self.randomMachines(for: settings, &generator)
        isInMaintenance = settings.command?.plan.service == .units && generator.oneIn(5)
        let timeout = settings.timing.electionTimeout.lowerBound.microseconds
        // Stalls that outlast the lease but not the election timeout are the hardest to judge.
        let durations = generator.pick([timeout / 3...timeout * 5 / 3, timeout * 5 / 6...timeout])
        let (hasStall, hasDamage) = generator.pick([
            (true, false), (true, false), (false, true), (false, true), (true, true),
        ])
        stall = hasStall ? (generator.pick(Stall.allCases), generator.number(in: durations)) : nil
        damage = hasDamage ? Self.randomDamage(for: settings.timing, &generator) : nil
    }

    private static func randomMachines(for settings: Settings, _ generator: inout SeededGenerator)
        -> [Machine]
    {
        var machines = (0..<settings.peers).map {
            Machine(isWitness: settings.priority(of: $0) == 0)
        }
        let followers = Array(machines.indices.dropFirst())
        let brokenPercent = generator.pick([0, 50, 50, 100])
        for index in followers where !machines[index].isWitness {
            guard generator.number(below: 100) < brokenPercent else { continue }
            machines[index].service = generator.pick([
                .failed, .failed, .repaired, .brokenUnnoticed,
            ])
        }
        if generator.oneIn(3) { machines[generator.pick(followers)].isOff = true }
        if generator.oneIn(4) {
            let index = generator.number(below: machines.count)
            machines[index].diskFault = generator.pick(Disk.allCases)
        }
        return machines
    }

    private static func randomDamage(for timing: Timing, _ generator: inout SeededGenerator)
        -> (LinkDamage, Direction)
    {
        if generator.oneIn(3) {
            return (.lossy(percent: 30 + generator.number(below: 51)), .both)
        }
        let damage = LinkDamage(for: timing, at: .zero, using: &generator)
        return (damage, generator.pick([.both, .inward, .outward]))
    }
}

extension FaultCombination: CustomStringConvertible {
    var description: String {
        var parts: [String] = []
        for (index, machine) in machines.enumerated() {
            let faults = [
                machine.isWitness ? "witness" : nil, machine.isOff ? "off" : nil,
                machine.service == .works ? nil : "\(machine.service)",
                machine.diskFault.map { "\($0) disk" },
            ]
            parts += faults.compactMap { fault in fault.map { "\(NodeID(at: index)): \($0)" } }
        }
        if isInMaintenance { parts.append("paused") }
        if let stall { parts.append("\(stall.kind) stall for \(stall.duration / 1_000) ms") }
        if let damage { parts.append("the leader's link (\(damage.direction)) \(damage.kind)") }
        return parts.joined(separator: ", ")
    }
}

extension Settings {
    /// Returns the settings for a run with a `FaultCombination`.
    ///
    /// They add a witness, a preferred machine, a slow cleanup and `--on-exit` to
    /// `typicalInstallation(peers:seed:)`.
    static func withCombinedFaults(peers: Int, seed: UInt64) -> Settings {
        var settings = typicalInstallation(peers: peers, seed: seed)
        var generator = SeededGenerator(seed: seed ^ 0x5345_5455_5000_0000)
        settings.mix[.priority] = 1
        settings.priorities = Array(repeating: Membership.defaultPriority, count: peers)
        if generator.oneIn(3) {
            settings.isPreempting = true
            settings.priorities[generator.pick([0, generator.number(below: peers)])] += 1
        }
        if generator.oneIn(3) { settings.priorities[peers - 1] = 0 }
        let service = generator.pick([GuardPlan.ServiceKind.command, .units])
        let plan = GuardPlan(
            hasCleanup: generator.oneIn(3),
            check: generator.oneIn(2) ? HealthCheckPlan(startupGrace: .seconds(4)) : nil,
            service: service, holdsAddress: service == .units)
        settings.command = CommandSettings(
            name: "command", exitPolicy: generator.pick([.resign, .restart]), plan: plan)
        settings.unitRestart.policy = .no
        settings.cleanupDuration = generator.pick([nil, 300_000, 1_000_000])
        return settings
    }
}
