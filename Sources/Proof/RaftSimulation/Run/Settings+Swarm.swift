internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftWire

extension Settings {
    /// A cluster with the mix of faults, the network, the disks and the timing that this seed draws.
    static func swarm(peers: Int, seed: UInt64) -> Settings {
        var settings = Settings(peers: peers, seed: seed)
        // A separate generator, so that appending a kind of fault changes no other draw.
        var mixChance = SeededGenerator(seed: seed ^ 0x4D49_5800_0000_0000)
        var chance = SeededGenerator(seed: seed ^ 0x5357_4152_4D00_0000)
        settings.mix.draw(using: &mixChance)
        settings.latency = randomLatency(&chance)
        settings.hasNeighbours = chance.oneIn(2)
        settings.severedShare = chance.oneIn(4) ? 25 * (1 + chance.below(3)) : 0
        settings.flush = chance.oneIn(4) ? 100 << Int64(chance.below(9)) : 0
        settings.proposalsPerSecond = chance.oneIn(3) ? chance.below(64) : chance.below(8)
        settings.longestCommand = 4 << chance.below(11)
        settings.startsLate = chance.oneIn(4)
        settings.timing = randomTiming(roundTrip: settings.longestRoundTrip, &chance)
        settings.hasGuards = !chance.oneIn(4)
        if settings.hasGuards, !chance.oneIn(3) { settings.drawCommand(&chance) }
        settings.usesNames = chance.oneIn(4)
        settings.hasKeys = chance.oneIn(3)
        let trials = Trial.allCases.filter { $0 != .firstStart && $0.applies(toPeers: peers) }
        settings.trial = chance.pick(trials)
        if settings.mix[.priority] > 0 { settings.drawPriorities() }
        var diskChance = SeededGenerator(seed: seed ^ 0x4449_534B_0000_0000)
        if diskChance.oneIn(16) {
            settings.voteFlush = diskChance.number(in: 300_000...2_000_000)
        }
        if diskChance.oneIn(2) { settings.wakeDelay = 50 << Int64(diskChance.below(10)) }
        var logChance = SeededGenerator(seed: seed ^ 0x4C4F_4700_0000_0000)
        settings.leastLogBytes = logChance.pick([0, 0, 500, 5_000, 1 << 20])
        if logChance.oneIn(64) {
            settings.longestCommand = Applier.longestCommand
            settings.proposalsPerSecond = min(settings.proposalsPerSecond, 2)
        }
        var clientChance = SeededGenerator(seed: seed ^ 0x5354_4F52_4500_0000)
        if clientChance.oneIn(2) { settings.storeClients = 1 + clientChance.below(8) }
        settings.clientPause = 1_000 << Int64(clientChance.below(8))
        if !settings.hasKeys, logChance.oneIn(4) {
            settings.oldPeers = 1 + logChance.below(peers)
            // Old peers do not support snapshots.
            settings.leastLogBytes = .max
        }
        // A ledger's snapshot has 16 bytes.
        if logChance.oneIn(3) { settings.appliedBytesPerTurn = 15 }
        if logChance.oneIn(8) { settings.useTimeout(Timing.recommendedTimeout) }
        return settings
    }

    /// A cluster as `raftctl init` installs it on a local network, with any kind of service.
    static func installed(peers: Int, seed: UInt64) -> Settings {
        var settings = Settings(peers: peers, seed: seed)
        var chance = SeededGenerator(seed: seed ^ 0x494E_4954_0000_0000)
        settings.useTimeout(Timing.recommendedTimeout)
        settings.latency = chance.pick([50...250, 100...1_000, 2_000...5_000])
        settings.flush = chance.pick([0, 300, 3_000])
        settings.hasKeys = chance.oneIn(2)
        settings.usesNames = chance.oneIn(3)
        settings.storeClients = chance.below(2)
        settings.clientPause = 100_000
        settings.requireCommand(hasCheck: chance.oneIn(2))
        if chance.oneIn(4) { settings.useStandbys() }
        if !chance.oneIn(3) { settings.useResources() }
        return settings
    }

    /// An installed cluster with faults, whose service resigns or is checked on every machine.
    static func resigning(peers: Int, seed: UInt64) -> Settings {
        var settings = installed(peers: peers, seed: seed)
        var chance = SeededGenerator(seed: seed ^ 0x4252_4F4B_0000_0000)
        settings.mix.draw(using: &chance)
        settings.drawPriorities()
        settings.isPreempting = chance.oneIn(2)
        settings.storeClients = 0
        settings.proposalsPerSecond = chance.below(3)
        if chance.oneIn(2) { settings.timing = Timing(isProbing: !chance.oneIn(4)) }
        let service = chance.pick([GuardPlan.Service.command, .command, .units, .nothing])
        let check = CheckPlan(grace: .seconds(chance.below(20)))
        let plan = GuardPlan(
            check: service == .command && chance.oneIn(2) ? nil : check, service: service,
            holdsAddress: service == .nothing)
        let isStandby = service == .command && plan.check != nil && chance.oneIn(2)
        settings.command = .init(
            name: "command", exitPolicy: .resign, plan: plan, isStandby: isStandby)
        if service == .nothing { settings.command?.checkScope = .all }
        return settings
    }

    /// Uses the timing that `raftctl init` writes for this shortest election timeout.
    package mutating func useTimeout(_ timeout: Duration) {
        timing = Timing(shortestTimeout: timeout)
    }

    /// A cluster for random changes of its members, with a command, drift, and mostly clients.
    ///
    /// The machines are near each other, so that a change takes little simulated time.
    static func changing(peers: Int, seed: UInt64) -> Settings {
        var settings = Settings(peers: peers, seed: seed)
        var chance = SeededGenerator(seed: seed ^ 0x4348_414E_4745_0000)
        settings.changesMachines = true
        for kind in MembersOperator.faults where !chance.oneIn(3) {
            settings.mix[kind] = 1 << chance.below(5)
        }
        settings.latency = chance.pick([50...250, 100...1_000, 2_000...5_000])
        settings.flush = chance.pick([0, 300, 3_000])
        settings.leastLogBytes = chance.pick([500, 5_000, 1 << 20])
        settings.hasGuards = true
        settings.command = CommandSettings(name: "command", exitPolicy: .restart)
        settings.storeClients = 2
        settings.clientPause = 100_000
        settings.hasKeys = chance.oneIn(4)
        settings.usesNames = chance.oneIn(3)
        // Where the logs stay empty, no vote is refused for an outdated log, so more rests on the record.
        if chance.oneIn(6) { settings.storeClients = 0 }
        return settings
    }

    /// Lets clients propose up to `count` commands at once, which share one command's size limit.
    package mutating func proposeInBursts(of count: Int) {
        longestBurst = count
        longestCommand = max(4, longestCommand / count)
    }

    /// Makes a kind of fault frequent, and enables what it needs, such as keys for the adversary.
    package mutating func require(_ kind: FaultKind) {
        let isDrawn = mix[kind] > 0
        mix[kind] = max(mix[kind], FaultMix.greatestStrength / 2)
        switch kind {
        case .adversary:
            hasKeys = true
            // The simulated old peers do not sign their datagrams.
            oldPeers = 0
        case .priority where !isDrawn: drawPriorities()
        case .check: requireCommand(hasCheck: true)
        case .guardCrash, .guardPause, .commandEnd: requireCommand(hasCheck: false)
        case .vouch: startsLate = true
        default: break
        }
    }

    /// Runs the command with `--standby`; under one seed in four, the first peer runs without it.
    package mutating func useStandbys() {
        requireCommand(hasCheck: false)
        command?.isStandby = true
        coldPeers = seed % 4 == 3 && peers > 1 ? 1 : 0
    }

    /// Adds a floating address: to the command, to a unit in its place, or alone, as the seed says.
    package mutating func useResources() {
        requireCommand(hasCheck: false)
        let services = isStandby ? [.command] : GuardPlan.Service.allCases
        let service = services[Int(seed % UInt64(services.count))]
        command = command?.adapted(to: timing, addressFor: service)
    }

    private mutating func requireCommand(hasCheck: Bool) {
        var chance = SeededGenerator(seed: seed ^ 0x434F_4D4D_0000_0000)
        hasGuards = true
        while command == nil || hasCheck && command?.plan.check == nil { drawCommand(&chance) }
    }

    /// Draws priorities from 1 to 3, or 0 for a witness.
    ///
    /// Witnesses are a minority, so every majority includes a peer that may lead.
    private mutating func drawPriorities() {
        var chance = SeededGenerator(seed: seed ^ 0x5052_494F_0000_0000)
        isPreempting = chance.oneIn(3)
        priorities = (0..<peers).map { _ in 1 + chance.below(3) }
        let witnesses = chance.oneIn(2) ? (peers - 1) / 2 : 0
        for index in priorities.indices.shuffled(using: &chance).prefix(witnesses) {
            priorities[index] = 0
        }
    }

    private mutating func drawCommand(_ chance: inout SeededGenerator) {
        command = CommandSettings(
            name: "command", exitPolicy: chance.pick(CommandSettings.ExitPolicy.allCases),
            plan: GuardPlan(
                hasCleanup: chance.oneIn(4), check: Self.randomCheck(&chance),
                grace: .milliseconds(50 << Int64(chance.below(6))),
                stopsMainFirst: seed.isMultiple(of: 2)))
    }

    private static func randomCheck(_ chance: inout SeededGenerator) -> CheckPlan? {
        guard chance.oneIn(2) else { return nil }
        return CheckPlan(
            interval: .milliseconds(50 << Int64(chance.below(6))),
            timeout: .milliseconds(50 << Int64(chance.below(6))),
            failures: UInt32(1 + chance.below(3)),
            grace: .milliseconds(Int64(chance.below(3)) * 500))
    }

    /// From neighbours in a rack, 0.02 ms one way, to the other side of the world, 300 ms.
    private static func randomLatency(_ chance: inout SeededGenerator) -> ClosedRange<Int64> {
        let fastest = Int64(20) << Int64(chance.below(15))
        let spread = chance.pick([fastest / 20, fastest / 2, fastest * 2])
        return min(fastest, 250_000)...min(fastest + spread, 300_000)
    }

    /// The default timing, or another one that `cluster.json` may have; mostly one that fits the
    /// distance, as "Operating" asks for.
    private static func randomTiming(roundTrip: Int64, _ chance: inout SeededGenerator) -> Timing {
        let isProbing = !chance.oneIn(4)
        let fitting = 200 + roundTrip * 3 / 1_000
        let isDefault = chance.oneIn(2) && (fitting < 300 || chance.oneIn(4))
        guard !isDefault else { return Timing(isProbing: isProbing) }
        let heartbeat = chance.pick([Int64(100), 125, 250, 500])
        let least = max(2 * heartbeat, fitting) * Int64(1 + chance.below(2))
        return Timing(
            heartbeatInterval: .milliseconds(heartbeat),
            electionTimeout: .milliseconds(least) ... .milliseconds(min(5_000, least * 2)),
            isProbing: isProbing)
    }

    /// The longest round trip without faults, in microseconds.
    var longestRoundTrip: Int64 { 2 * (latency.upperBound + flush) }

    /// Whether a lease lasts long enough at this distance for a command to start.
    var leavesTimeForService: Bool {
        var timing = timing
        timing.leaseNotice = guardPlan(at: timing).noticeBeforeEnd + .milliseconds(40)
        return isTimingFit && timing.fits(roundTrip: .microseconds(longestRoundTrip))
    }

    /// Whether a leader can be heard in time at this distance, and keep a lease.
    ///
    /// A standby that keeps losing its lease is warming again, so its leader keeps handing over.
    var isTimingFit: Bool {
        if isStandby {
            var timing = timing
            timing.leaseNotice = guardPlan(at: timing).noticeBeforeEnd
            guard timing.fits(roundTrip: .microseconds(longestRoundTrip)) else { return false }
        }
        let heard = longestRoundTrip + timing.heartbeatInterval.microseconds * 103 / 100
        return heard * 21 / 20 < timing.electionTimeout.lowerBound.microseconds * 98 / 100
    }
}
