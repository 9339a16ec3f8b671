import Raft
import RaftGuard
import RaftServer
import RaftService
import RaftWire

@testable import RaftSimulation

/// A simulated cluster that a test controls step by step.
///
/// A test identifies each machine by its host number. The only faults are those that the test
/// injects.
final class ClusterFixture {
    var cluster: SimulatedCluster
    private(set) var machines: [Host] = []

    /// The hosts that are partitioned from the rest, and can reach only each other.
    var island: Set<Int> = []

    /// Whether a client keeps proposing commands.
    var isWriting = false

    /// Called when a machine has created or adopted a membership record, before the record is saved
    /// or sent.
    var onRecord: (Host) -> Void = { _ in }

    /// Returns whether to drop a datagram that one host sends to another.
    var drops: (_ from: Int, _ to: Int, [UInt8]) -> Bool = { _, _, _ in false }

    private let keys: SimulatedClusterFile.KeyPolicy
    private let usesNames: Bool
    private var scheduledActions: [(time: TrueTime, run: () -> Void)] = []

    /// Creates a cluster with only the machine of peer 1, which is powered off.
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

    /// Releases the closures, which would otherwise keep this object alive.
    func end() {
        scheduledActions = []
        onRecord = { _ in }
        drops = { _, _, _ in false }
    }

    // MARK: Time

    /// The current time, which is the same on every machine's clock.
    var now: Instant { Instant(microseconds: UInt64(cluster.now.microseconds)) }

    func after(_ duration: Duration, _ run: @escaping () -> Void) {
        let time = cluster.now + duration.microseconds
        scheduledActions.insert(
            (time, run),
            at: scheduledActions.firstIndex { $0.time > time } ?? scheduledActions.endIndex)
    }

    func run(for duration: Duration) {
        let end = cluster.now + duration.microseconds
        while cluster.now < end { step(until: end) }
    }

    /// Runs until a condition holds, and returns `false` if the time limit is reached first.
    func run(
        upTo limit: Duration = .seconds(10), checkingEvery interval: Duration = .milliseconds(10),
        until isDone: () -> Bool
    ) -> Bool {
        let end = now + limit
        while !isDone(), now < end { run(for: interval) }
        return isDone()
    }

    /// Runs the next event.
    func step(until end: TrueTime = .never) {
        while let opportunity = cluster.faultOpportunities.popLast() {
            if case .unsavedRecord(let index) = opportunity { onRecord(machines[index]) }
        }
        let packets = cluster.pendingPackets
        cluster.pendingPackets = []
        packets.forEach(dispatch)
        if scheduledActions[0].time <= cluster.now { return scheduledActions.removeFirst().run() }
        cluster.runNextAction(orAdvanceTo: min(end, scheduledActions[0].time))
    }

    private func dispatch(_ packet: InFlightPacket) {
        let sender = machines[packet.sender]
        let receiver = machines[packet.receiver]
        guard island.contains(sender.host) == island.contains(receiver.host),
            now >= receiver.deafUntil, !drops(sender.host, receiver.host, packet.bytes)
        else { return cluster.markUnreachable(between: packet.sender, and: packet.receiver) }
        cluster.dispatch(packet, delay: max(.zero, sender.lateUntil - now).microseconds)
    }

    // MARK: Machines

    /// The machine with the given host number.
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

    /// Installs a cluster file on the machine that the file lists for `id`, and creates that
    /// machine if necessary.
    @discardableResult
    func install(_ file: File, on id: Int) -> Host {
        let index = cluster.findOrAddMachine(id, in: clusterFile(file))
        if index == machines.count { machines.append(Host(index, on: self)) }
        reload(machines[index], with: file)
        return machines[index]
    }

    /// Adds a machine, and makes the host name of the peer `id` resolve to the new machine.
    func moveName(of id: Int, to host: Int, with file: File) -> Host {
        let index = cluster.addMachine(id, at: host, with: clusterFile(file))
        cluster.network.addresses.names[SimulatedAddresses.hostName(file[id] ?? id)] = index
        machines.append(Host(index, on: self))
        return machines[index]
    }

    private func clusterFile(_ hosts: File) -> SimulatedClusterFile {
        var file = SimulatedClusterFile(ids: [])
        file.hosts = hosts
        file.keys = keys
        file.usesNames = usesNames
        return file
    }

    /// Writes the given peers into a machine's cluster file, and reloads the file.
    ///
    /// Any other settings that the test has made in that file take effect as well.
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
        cluster.startDaemon(machine.index)
    }

    /// Cuts the machine's power.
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

    /// Suspends a machine's process until `resume` is called.
    ///
    /// Datagrams queue up in its socket in the meantime.
    func suspend(_ machine: Host) { cluster.suspendDaemon(machine.index, for: 3_600_000_000) }

    func resume(_ machine: Host) { cluster.resumeDaemon(machine.index) }

    /// Sends a request to a peer, as `raftctl` on the same machine would.
    func sendQuery(_ machine: Host, _ query: Query) { cluster.sendQuery(query, to: machine.index) }

    func deliver(_ bytes: [UInt8], from host: Int, to machine: Host) {
        let source = SimulatedAddresses.endpoint(UInt32(host))
        cluster.handle(.datagram(IncomingDatagram(bytes, from: source)), at: machine.index)
    }

    private func keepProposing() {
        if isWriting { propose() }
        after(.milliseconds(1 + cluster.generators.clients.number(below: 200))) {
            self.keepProposing()
        }
    }

    /// Proposes a command to every leader.
    func propose() {
        for machine in machines where machine.isLeader {
            cluster.proposeCommands(at: machine.index)
        }
    }
}

// MARK: Results

extension ClusterFixture {
    var violations: [String] { cluster.violations.map(\.description) }

    /// The number of times that the service's command has started.
    var starts: Int { cluster.statistics[.commands] }
    /// The number of proposals that were confirmed to the client.
    var confirmedCount: Int { cluster.checker.clusters.reduce(0) { $0 + $1.clients.confirmed } }

    /// The machines on which the service's command is running.
    var working: [Host] { machines.filter(\.isWorking) }

    /// Returns whether the cluster has finished changing to the peers of a cluster file.
    ///
    /// These peers must all have saved the same settled membership record, which lists exactly
    /// them. They must be allowed to vote, and have a leader that runs the service.
    func hasSettled(on file: File) -> Bool { cluster.hasFullyAdopted(clusterFile(file)) }

    func settles(on file: File, upTo limit: Duration = .seconds(10)) -> Bool {
        run(upTo: limit) { hasSettled(on: file) }
    }

    /// The last events of the trace, for the message of a failed test.
    var recentTrace: String {
        cluster.trace.text(withDetails: false).split(separator: "\n").suffix(70).joined(
            separator: "\n")
    }
}
