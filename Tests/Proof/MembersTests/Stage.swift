import Raft
import RaftGuard
import RaftServer
import RaftService
import RaftWire

@testable import RaftSimulation

/// The simulated cluster as a story drives it: machines are known by their hosts, and only the
/// story's own faults strike.
final class Stage {
    var cluster: SimulatedCluster
    private(set) var machines: [Host] = []

    /// The hosts that reach only each other.
    var island: Set<Int> = []

    /// Whether a client proposes commands.
    var isWriting = false

    /// Called when a machine has written or taken a record, before it is saved or sent.
    var onRecord: (Host) -> Void = { _ in }

    /// Drops the datagrams from one host to another for which it is true.
    var drops: (_ from: Int, _ to: Int, [UInt8]) -> Bool = { _, _, _ in false }

    private let keys: SimulatedClusterFile.KeyPolicy
    private let usesNames: Bool
    private var agenda: [(time: TrueTime, run: () -> Void)] = []

    /// A stage with the machine of peer 1, which is off.
    init(
        seed: UInt64, hasKeys: Bool = false, usesNames: Bool = false,
        adjust: (inout Settings) -> Void = { _ in }
    ) {
        var settings = Settings(peers: 1, seed: seed)
        settings.changesMachines = true
        settings.newcomers = 1
        settings.hasSkewedClocks = false
        settings.latency = 100...1_000
        settings.flushDuration = 1_500
        settings.leastLogBytes = 2_000
        settings.longestCommand = 900
        settings.hasGuards = true
        settings.hasKeys = hasKeys
        settings.usesNames = usesNames
        settings.command = CommandSettings(name: "command", exitPolicy: .restart)
        adjust(&settings)
        cluster = SimulatedCluster(settings)
        cluster.isFaulty = false
        cluster.powerOff(0)
        keys = cluster.file.keys
        self.usesNames = usesNames
        machines = [Host(0, on: self)]
        keepProposing()
    }

    /// Frees the closures, which refer to this stage.
    func end() { (agenda, onRecord, drops) = ([], { _ in }, { _, _, _ in false }) }

    // MARK: Time

    /// The time, which is that of every machine's clock.
    var now: Instant { Instant(microseconds: UInt64(cluster.now.microseconds)) }

    func after(_ duration: Duration, _ run: @escaping () -> Void) {
        let time = cluster.now + duration.microseconds
        agenda.insert((time, run), at: agenda.firstIndex { $0.time > time } ?? agenda.endIndex)
    }

    func run(for duration: Duration) {
        let end = cluster.now + duration.microseconds
        while cluster.now < end { step(until: end) }
    }

    /// Runs until a condition holds; false if it does not in time.
    func run(upTo limit: Duration = .seconds(10), until isDone: () -> Bool) -> Bool {
        let end = now + limit
        while !isDone(), now < end { run(for: .milliseconds(10)) }
        return isDone()
    }

    /// Runs the next event.
    func step(until end: TrueTime = .never) {
        while let opening = cluster.faultOpportunities.popLast() {
            if case .unsavedRecord(let index) = opening { onRecord(machines[index]) }
        }
        let flights = cluster.pendingPackets
        cluster.pendingPackets = []
        flights.forEach(dispatch)
        if agenda[0].time <= cluster.now { return agenda.removeFirst().run() }
        cluster.advance(orReach: min(end, agenda[0].time))
    }

    private func dispatch(_ flight: InFlightPacket) {
        let sender = machines[flight.sender]
        let receiver = machines[flight.receiver]
        guard island.contains(sender.host) == island.contains(receiver.host),
            now >= receiver.deafUntil, !drops(sender.host, receiver.host, flight.bytes)
        else { return cluster.markUnreachable(between: flight.sender, and: flight.receiver) }
        cluster.dispatch(flight, delay: max(.zero, sender.lateUntil - now).microseconds)
    }

    // MARK: Machines

    /// The machine at a host.
    subscript(host: Int) -> Host {
        guard let machine = machines.first(where: { $0.host == host }) else {
            preconditionFailure("there is no machine at host \(host)")
        }
        return machine
    }

    var running: [Host] { machines.filter(\.isUp) }

    /// The leader of the latest term.
    var leader: Host? {
        machines.filter(\.isLeader).max { $0.directory.state.term < $1.directory.state.term }
    }

    /// Gives the machine of an id in a file that file, and makes the machine if there is none.
    @discardableResult
    func install(_ file: File, on id: Int) -> Host {
        let index = cluster.findOrAddMachine(id, in: whole(file))
        if index == machines.count { machines.append(Host(index, on: self)) }
        reload(machines[index], with: file)
        return machines[index]
    }

    /// Adds a machine, and points the name of its id at it.
    func moveName(of id: Int, to host: Int, with file: File) -> Host {
        let index = cluster.addMachine(id, at: host, with: whole(file))
        cluster.network.addresses.names[SimulatedAddresses.name(file[id] ?? id)] = index
        machines.append(Host(index, on: self))
        return machines[index]
    }

    private func whole(_ hosts: File) -> SimulatedClusterFile {
        var file = SimulatedClusterFile(ids: [])
        file.hosts = hosts
        file.keys = keys
        file.usesNames = usesNames
        return file
    }

    /// Writes these peers into a machine's file, and reloads it with all that a story has set there.
    func reload(_ machine: Host, with hosts: File) {
        var file = machine.file
        file.hosts = hosts
        cluster.install(file, at: machine.index)
    }

    func start(_ ids: some Sequence<Int>, with file: File) {
        for machine in ids.map({ install(file, on: $0) }) { start(machine) }
    }

    func start(_ machine: Host, logDamage: String? = nil) {
        if logDamage != nil { cluster.damageLog(of: machine.index) }
        cluster.start(machine.index)
    }

    /// Cuts the power.
    func crash(_ machine: Host) { cluster.powerOff(machine.index) }

    func crash(_ machine: Host, keepsWrite: Bool) {
        if let change = cluster.peers[machine.index].writeInProgress.take(), keepsWrite {
            cluster.peers[machine.index].disk.write(change)
        }
        crash(machine)
    }

    func wipe(_ machine: Host) {
        crash(machine)
        cluster.replaceDisk(of: machine.index)
    }

    /// Stops a process until `resume`; its socket fills.
    func pause(_ machine: Host) { cluster.suspend(machine.index, for: 3_600_000_000) }

    func resume(_ machine: Host) { cluster.resume(machine.index) }

    /// Asks a peer as `raftctl` on its machine would.
    func ask(_ machine: Host, _ query: Query) { cluster.sendQuery(query, to: machine.index) }

    func deliver(_ bytes: [UInt8], from host: Int, to machine: Host) {
        let source = SimulatedAddresses.endpoint(UInt32(host))
        cluster.handle(.datagram(IncomingDatagram(bytes, from: source)), at: machine.index)
    }

    private func keepProposing() {
        if isWriting { propose() }
        after(.milliseconds(1 + cluster.generators.clients.below(200))) { self.keepProposing() }
    }

    /// Proposes a command to every leader.
    func propose() {
        for machine in machines where machine.isLeader { cluster.propose(at: machine.index) }
    }
}

// MARK: What has happened

extension Stage {
    var violations: [String] { cluster.violations.map(\.description) }

    /// How often the command has started, and how many proposals were confirmed.
    var starts: Int { cluster.statistics[.commands] }
    var confirmedCount: Int { cluster.checker.clusters.reduce(0) { $0 + $1.clients.confirmed } }

    /// The machines whose commands run.
    var working: [Host] { machines.filter(\.isWorking) }

    /// Whether the peers of a file have saved the same settled record of exactly themselves, may vote,
    /// and have a leader that works.
    func hasSettled(on file: File) -> Bool { cluster.hasSettled(on: whole(file)) }

    func settles(on file: File, upTo limit: Duration = .seconds(10)) -> Bool {
        run(upTo: limit) { hasSettled(on: file) }
    }

    /// The last events, for a failure.
    var story: String {
        cluster.trace.text(withDetails: false).split(separator: "\n").suffix(70).joined(
            separator: "\n")
    }
}
