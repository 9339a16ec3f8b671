internal import Raft
internal import RaftAuthentication
internal import RaftServer
internal import RaftService
internal import RaftStore
internal import RaftWire

// Machines can be added and removed during a run. Each has its own peer id, address, cluster file
// and disk.
extension SimulatedCluster {
    /// Adds one of the run's initial machines.
    ///
    /// Its daemon normally runs from the beginning. The settings can instead delay its start, or
    /// leave the start to a scripted test.
    mutating func addInitialMachine() {
        let index = peers.count
        let initialMembers = 0..<settings.peers - settings.newcomers
        var file = settings.clusterFile(of: index)
        if initialMembers.contains(index) {
            file = file.keepingOnlyPeers(initialMembers.map { $0 + 1 })
        }
        appendPeer(NodeID(at: index), with: file)
        guard settings.startsLate || !initialMembers.contains(index) else { return }
        peers[index].process = .down(isHostUp: true)
        peers[index].hasStarted = false
        guard settings.startsLate else { return }
        guard generators.faults.oneIn(4) else { return scheduleRestart(of: index) }
        scheduleRestart(
            of: index, after: generators.faults.longTailedNumber(from: 1_000_000, doublings: 5))
    }

    /// Adds a machine that is powered off and has an empty disk, and returns its index.
    mutating func addMachine(_ id: Int, at host: Int, with file: SimulatedClusterFile) -> Int {
        let index = peers.count
        network.addHost(host, latency: settings.latency)
        keyFiles.addMachine()
        appendPeer(NodeID(UInt64(id)), with: file)
        peers[index].process = .down(isHostUp: false)
        peers[index].hasStarted = false
        record(.custom(.members, "is a new machine at \(network.addresses[index])"), at: index)
        return index
    }

    private mutating func appendPeer(_ id: NodeID, with file: SimulatedClusterFile) {
        let index = peers.count
        let clock = makeClock()
        var disk = SimulatedDisk()
        disk.id = newDiskID()
        let loop = EventLoop(makeServer(id, at: index, clock, disk, file))
        peers.append(
            SimulatedPeer(
                id: id, loop: loop, clock: clock, disk: disk, file: file, fileAtStart: file)
        )
        trace.ids.append(id)
        checker.startTracking(peers[index])
    }

    /// Returns the index of the machine that a cluster file lists under this id, and adds the
    /// machine if it does not exist yet.
    mutating func findOrAddMachine(_ id: Int, in file: SimulatedClusterFile) -> Int {
        network.addresses.machineIndex(ofPeer: id, in: file)
            ?? addMachine(id, at: file.hosts[id] ?? id, with: file)
    }

    /// Returns the indices of the existing machines that a cluster file lists, ordered by peer id.
    func machines(of file: SimulatedClusterFile) -> [Int] {
        file.ids.compactMap { network.addresses.machineIndex(ofPeer: $0, in: file) }
    }

    /// Replaces a machine's cluster file, and makes its daemon reload the file if the daemon is up.
    mutating func install(_ file: SimulatedClusterFile, at index: Int) {
        if file != peers[index].file {
            record(.custom(.members, "gets the file \(file)"), at: index)
        }
        peers[index].file = file
        guard peers[index].isUp else { return }
        let reloaded = ClusterFile(
            peers: file.peers, failover: file.timing.failover,
            isPreempting: settings.preempts,
            mayBootstrap: file.mayBootstrap, bootstrapConditions: file.bootstrapConditions)
        handle(.configurationRead(ConfigurationChange(file: reloaded)), at: index)
    }

    /// Cuts a machine's power and cancels any scheduled restart, so that the machine stays off.
    mutating func powerOff(_ index: Int) {
        crashPeer(index, .host)
        peers[index].guardProcess = nil
        peers[index].awaitsGuard = false
        removeCommand(of: index)
        removeAddressAndStopUnit(at: index)
        peers[index].process = .down(isHostUp: false)
        peers[index].incarnation += 1
    }

    /// Creates the server of a machine from the contents of its disk and its cluster file.
    mutating func makeServer(
        _ id: NodeID, at index: Int, _ clock: SimulatedClock, _ disk: SimulatedDisk,
        _ file: SimulatedClusterFile, newClusterID: UInt64? = nil
    ) -> SimulatedServer {
        let keys = keyRing(of: index, for: file).map {
            KeySettings($0, unsigned: file.keys == .optional ? .accepted : .refused)
        }
        var server = ServerSettings(
            cluster: SimulationCodec.clusterName, id: id, peers: [file.peer(Int(id.number))],
            timing: file.timing,
            isPreempting: settings.preempts, isDrained: disk.isDrained, keys: keys)
        server.peers = file.peers
        server.mayBootstrap = file.mayBootstrap
        server.bootstrapConditions = file.bootstrapConditions
        server.disk = disk.id
        server.record = disk.record
        server.newClusterID = newClusterID
        server.isPaused = disk.isPaused
        server.isStoppedByOperator = disk.isStoppedByOperator
        server.memory = disk.memory
        server.addressBook = disk.addressBook
        server.history = SavedHistory(disk.history)
        for member in server.record?.members ?? [] {
            server.recordedEndpoints[member.id] = SimulatedAddresses.endpoint(
                parsing: member.address)
        }
        server.floatingHosts = floatingHosts
        server.promiseDuration = disk.promiseDuration
        server.logDamage = disk.isLogDamaged ? "a bit has flipped" : nil
        server.recordsNodeSteps = true
        server.reportsWork = settings.givesWay
        server.snapshotThresholdBytes = settings.leastLogBytes
        server.appliedBytesPerStep = settings.appliedBytesPerIteration
        return ServiceServer(
            server, command: settings.command(of: index)?.adapted(to: file.timing),
            hasHook: settings.mix[.hook] > 0,
            restoring: disk.state, log: disk.readable.log, snapshot: disk.readable.snapshot,
            machine: newStateMachine, at: clock.instant(at: now), using: &generators.starts)
    }

    /// Returns the signing keys that a program on a machine uses with this cluster file, or `nil`
    /// if the file configures no keys.
    func keyRing(of index: Int, for file: SimulatedClusterFile) -> KeyRing? {
        switch file.keys {
        case .none: nil
        case .optional, .required: keyFiles.keyRing(of: index)
        case .foreign: SimulatedKeyFiles.foreignRing
        }
    }

    private var newStateMachine: SimulatedStateMachine? {
        guard settings.storeClients == 0 else { return .store(Store()) }
        return settings.hasStateMachine ? .ledger(Ledger()) : nil
    }

    private mutating func makeClock() -> SimulatedClock {
        guard settings.hasSkewedClocks else { return SimulatedClock(reading: 0) }
        return SimulatedClock(
            reading: randomClockReading(), at: now, partsPerMillion: randomDrift())
    }
}
