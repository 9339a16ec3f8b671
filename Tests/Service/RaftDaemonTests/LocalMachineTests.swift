import Glibc
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftGuard
import RaftStorage
import RaftStore
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService
@testable import RaftServer

@Suite("The machine that a peer runs on")
struct LocalMachineTests {
    /// A machine whose guard is a script; a process may create only one.
    static func machine(
        in directory: DaemonDirectory, guardedBy script: String, cleanup: String? = nil,
        onChange: String? = nil, configurationPath: String? = nil,
        storeDoor: StoreSocketDriver = StoreSocketDriver(
            for: .defaults, lock: STDERR_FILENO, in: "/no/such")
    ) throws -> LocalDaemonHost {
        let program = try directory.write("#!/bin/sh\n\(script)\n", to: "guard")
        let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let configuration = try DaemonDirectory.configuration(port: 1)
        let owner = DataDirectoryOwner(cluster: "demo", id: NodeID(1))
        let storage = try Storage.open(directory.file("data"), of: owner, in: LocalFileSystem())
        let lock = storage.lockDescriptor
        let signals = try SignalPipe([.terminate, .user1, .childChanged])
        let door = try GuardDriver(
            GuardOptions(command: ["true"], cleanup: cleanup, grace: .zero),
            environment: .inherited, socket: socket.descriptor, lock: lock,
            program: program)
        return LocalDaemonHost(
            peerIO: try PeerIO(PeerSockets(socket), storage), signals: signals,
            guardDriver: door,
            hook: LeaderChangeHook(command: onChange, environment: .inherited),
            settingsFiles: SettingsFiles(
                id: NodeID(1), configuration: configuration,
                options: DaemonOptions(
                    directory: directory.path, configurationPath: configurationPath)),
            log: LogWriter(cluster: "demo", peer: NodeID(1), level: .error, format: .text),
            storeDriver: storeDoor)
    }

    /// Runs the machine until this input arrives, and returns all inputs.
    static func wait(
        for input: ServiceInput, on machine: inout LocalDaemonHost
    ) throws -> [ServiceInput] {
        try wait(on: &machine) { $0 == input }
    }

    static func wait(
        on machine: inout LocalDaemonHost, for isAwaited: (ServiceInput) -> Bool
    ) throws -> [ServiceInput] {
        let end = Instant.now + .seconds(20)
        var inputs: [ServiceInput] = []
        while !inputs.contains(where: isAwaited), Instant.now < end {
            try machine.wait(until: end)
            inputs += try machine.collectLocalInputs()
        }
        let hasArrived = inputs.contains(where: isAwaited)
        #expect(hasArrived)
        return inputs
    }

    /// Leaves no guard behind.
    static func clear() {
        for process in ProcessID.current.descendants() { try? process.send(.kill) }
    }

    /// The lines that this process writes to standard error during these steps.
    static func log(_ steps: () throws -> Void) throws -> [Substring] {
        SignalPipe.ignoreBrokenPipes()
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let writer = pipe.takeWriter()
        dup2(writer.rawValue, STDERR_FILENO)
        try steps()
        guard case .bytes(let bytes) = try reader.read(maximumBytes: 4_096) else { return [] }
        return String(decoding: bytes, as: UTF8.self).split(
            separator: "\n", omittingEmptySubsequences: false
        ).dropLast()
    }

    /// Waits until the machine has saved everything.
    static func waitForDisk(_ machine: inout LocalDaemonHost) throws {
        let state = DurableState(term: Term(7), vote: nil, votingRights: .unlimited)
        try machine.save(DurableChange(state: state, log: nil))
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            try machine.wait(until: end)
            if try machine.pollSaveOutcome() != nil { return }
        }
        Issue.record("the disk is silent")
    }

    static func start(_ term: Term, leaseUntil end: Instant) -> ServiceActions {
        var actions = ServiceActions()
        actions.guardOrders = [.start(term, leaseUntil: end)]
        return actions
    }

    @Test("signals that arrive together are delivered together")
    func signals() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            var machine = try Self.machine(in: directory, guardedBy: "exec sleep 1000")
            for signal in [Signal.user1, .terminate] { raise(signal.rawValue) }
            let inputs = try Self.wait(for: .signal(.user1), on: &machine)
            #expect(inputs.contains(.signal(.terminate)))
        }
    }

    @Test("a look-up that cannot start counts as failed, so that it is retried")
    func impossibleLookup() async {
        await #expect(processExitsWith: .success) {
            var lookups = NameLookups()
            var limit = rlimit(rlim_cur: 3, rlim_max: 3)
            guard unsafe setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else {
                throw Unexpected()
            }
            guard case .lookupFailed(NodeID(1), _)? = lookups.start(NodeID(1), at: "db1:1") else {
                throw Unexpected()
            }
        }
    }

    @Test("A save, a snapshot, a hook and a look-up run in the background")
    func besideTheLoop() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            var machine = try Self.machine(
                in: directory, guardedBy: "exec sleep 1000", onChange: "exit 3")
            try Self.waitForDisk(&machine)

            var actions = ServiceActions()
            let source = try #require(Applier(Store()))
            actions.peer.snapshotJobs = [.take(source)]
            let notice = LeaderChangeEvent(
                term: Term(7), leader: nil, address: nil, reason: "silent")
            actions.hook = [.run(notice)]
            #expect(machine.perform(actions) == [])
            let snapshot = ServiceInput.peer(.event(.snapshotTaken(source.snapshot())))
            let inputs = try Self.wait(for: snapshot, on: &machine)
            if !inputs.contains(.hookEnded) { _ = try Self.wait(for: .hookEnded, on: &machine) }

            var lookup = ServiceActions()
            lookup.peer.lookups = [NodeID(1)]
            lookup.peer.names = [NodeID(1): "localhost:1"]
            #expect(machine.perform(lookup) == [])
            _ = try Self.wait(on: &machine) {
                if case .peer(.resolved(NodeID(1), _)) = $0 { true } else { false }
            }
        }
    }

    @Test("Datagrams are sent and received, and one that is too long is reported")
    func datagrams() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            var machine = try Self.machine(in: directory, guardedBy: "exec sleep 1000")
            let peer = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            var actions = ServiceActions()
            actions.peer.datagrams = [[UInt8](repeating: 0, count: 70_000), [7]].map { bytes in
                OutgoingDatagram(bytes: bytes, destination: peer.localAddress, envelope: nil)
            }
            #expect(machine.perform(actions) == [.peer(.undelivered(.tooLong))])
            let end = Instant.now + .seconds(20)
            _ = try Poll.wait(for: [peer.descriptor], until: end)
            let sent = try #require(try peer.receive(maximumBytes: 9))
            #expect(sent.bytes == [7])
            #expect(peer.send([8], to: sent.source) == .sent)
            try machine.wait(until: end)
            guard case .datagram(let answer)? = try machine.nextNetworkInput() else {
                throw Unexpected()
            }
            #expect(answer.bytes == [8])
        }
    }

    @Test("A hook that is killed is reported as ended")
    func killedHook() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            var machine = try Self.machine(
                in: directory, guardedBy: "exec sleep 1000", onChange: "sleep 1000")
            var actions = ServiceActions()
            let notice = LeaderChangeEvent(
                term: Term(7), leader: nil, address: nil, reason: "silent")
            actions.hook = [.run(notice), .kill]
            #expect(machine.perform(actions) == [])
            _ = try Self.wait(for: .hookEnded, on: &machine)
        }
    }

    @Test("The names of peers are looked up while the loop waits for other inputs")
    func lookup() throws {
        var lookups = NameLookups()
        #expect(lookups.start(NodeID(4), at: "localhost:7001") == nil)
        let limit = Instant.now + .seconds(20)
        _ = try Poll.wait(for: lookups.descriptors, until: limit)
        let answers = lookups.collectResults()
        guard case .resolved(NodeID(4), let endpoints)? = answers.first else {
            return #expect(Bool(false), "\(answers)")
        }
        #expect(endpoints.allSatisfy { $0.isLoopback && $0.port == 7_001 })
        #expect(!endpoints.isEmpty)
        #expect(lookups.descriptors.isEmpty)
    }

    @Test("Without a free descriptor, the snapshot is taken at once, and failures are reported")
    func noDescriptor() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            var machine = try Self.machine(in: directory, guardedBy: "exec sleep 1000")
            var actions = ServiceActions()
            let source = try StoreDoorTests.applier(1)
            actions.peer.snapshotJobs = [.take(source)]
            actions.peer.lookups = [NodeID(1)]
            actions.peer.names = [NodeID(1): "db1:1"]
            let inputs = withoutDescriptors { machine.perform(actions) }
            #expect(inputs.first == .peer(.event(.snapshotTaken(source.snapshot()))))
            guard case .peer(.lookupFailed(NodeID(1), _))? = inputs.last else { throw Unexpected() }
        }
    }

    @Test("A new log level applies at once, and its change is logged at the more verbose level")
    func logLevel() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            let path = directory.file("cluster.json")
            var machine = try Self.machine(
                in: directory, guardedBy: "exec sleep 1000", configurationPath: path)
            let lines = try Self.log {
                for level in ["warning", "error"] {
                    let peers = #""peers":[{"id":1,"address":"127.0.0.1:1"}]"#
                    try directory.write(
                        #"{"cluster":"demo","logLevel":"\#(level)",\#(peers)}"#, to: "cluster.json")
                    var actions = ServiceActions()
                    actions.readsFiles = true
                    _ = machine.perform(actions)
                    let isRead = { (input: ServiceInput) in
                        if case .peer(.configurationRead) = input { true } else { false }
                    }
                    let inputs = try Self.wait(on: &machine, for: isRead)
                    guard case .peer(.configurationRead(let read))? = inputs.first(where: isRead)
                    else {
                        throw Unexpected()
                    }
                    machine.write([.linesLost(1)])
                    var change = ServiceActions()
                    change.peer.logLevel = read.logLevel
                    _ = machine.perform(change)
                    machine.write([.linesLost(2)])
                }
            }
            #expect(lines.map { $0.contains("lost 2 ") } == [false, true, false])
        }
    }

    @Test("If the memory of the other peers cannot be saved, the peer says so once")
    func memory() async {
        await #expect(processExitsWith: .success) {
            defer { Self.clear() }
            let directory = try DaemonDirectory()
            var machine = try Self.machine(in: directory, guardedBy: "exec sleep 1000")
            // A directory takes the place of the file.
            try LocalFileSystem().makeDirectory(directory.file("data/peers"))
            var actions = ServiceActions()
            actions.peer.logLevel = .warning
            actions.peer.memory = ClusterMemory(members: [NodeID(1)])
            let lines = try Self.log {
                for _ in 1...3 { _ = machine.perform(actions) }
                try Self.waitForDisk(&machine)
            }
            #expect(lines.count == 1)
            #expect(lines[0].contains("cannot save what this peer remembers"))
        }
    }
}
