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

@Suite("The host that connects raftd's event loop to the operating system")
struct LocalDaemonHostTests {
    /// Creates a host whose guard process is replaced by a shell script.
    ///
    /// A process may create only one.
    static func makeHost(
        in directory: DaemonDirectory, guardedBy script: String, cleanup: String? = nil,
        onChange: String? = nil, configurationPath: String? = nil,
        storeDriver: StoreSocketDriver = StoreSocketDriver(
            for: .defaults, lock: STDERR_FILENO, in: "/no/such")
    ) throws -> LocalDaemonHost {
        let program = try directory.write("#!/bin/sh\n\(script)\n", to: "guard")
        let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let configuration = try DaemonDirectory.configuration(port: 1)
        let owner = DataDirectoryOwner(cluster: "demo", id: NodeID(1))
        let storage = try Storage.open(directory.file("data"), of: owner, in: LocalFileSystem())
        let lock = storage.lockDescriptor
        let signals = try SignalPipe([.terminate, .user1, .childChanged])
        let driver = try GuardDriver(
            GuardOptions(command: ["true"], cleanup: cleanup, grace: .zero),
            environment: .inherited, socket: socket.descriptor, lock: lock,
            program: program)
        return LocalDaemonHost(
            peerIO: try PeerIO(PeerSockets(socket), storage), signals: signals,
            guardDriver: driver,
            hook: LeaderChangeHook(command: onChange, environment: .inherited),
            settingsFiles: SettingsFiles(
                id: NodeID(1), configuration: configuration,
                options: DaemonOptions(
                    directory: directory.path, configurationPath: configurationPath)),
            log: LogWriter(cluster: "demo", peer: NodeID(1), level: .error, format: .text),
            storeDriver: storeDriver)
    }

    /// Runs the host until this input arrives, and returns all inputs.
    static func wait(
        for input: ServiceInput, on host: inout LocalDaemonHost
    ) throws -> [ServiceInput] {
        try wait(on: &host) { $0 == input }
    }

    static func wait(
        on host: inout LocalDaemonHost, for isAwaited: (ServiceInput) -> Bool
    ) throws -> [ServiceInput] {
        let end = Instant.now + .seconds(20)
        var inputs: [ServiceInput] = []
        while !inputs.contains(where: isAwaited), Instant.now < end {
            try host.wait(until: end)
            inputs += try host.collectLocalInputs()
        }
        let hasArrived = inputs.contains(where: isAwaited)
        #expect(hasArrived)
        return inputs
    }

    /// Kills all descendants of this process, so that no guard is left behind.
    static func killDescendants() {
        for process in ProcessID.current.descendants() { try? process.send(.kill) }
    }

    /// Returns the lines that this process writes to standard error during these steps.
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

    /// Starts a save and waits for it to finish, which means that all earlier writes have finished
    /// too.
    static func waitForDisk(_ host: inout LocalDaemonHost) throws {
        let state = DurableState(term: Term(7), vote: nil, votingRights: .unlimited)
        try host.save(DurableChange(state: state, log: nil))
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            try host.wait(until: end)
            if try host.pollSaveOutcome() != nil { return }
        }
        Issue.record("the disk is silent")
    }

    static func start(_ term: Term, leaseUntil end: Instant) -> ServiceActions {
        var actions = ServiceActions()
        actions.guardOrders = [.start(term, leaseUntil: end)]
        return actions
    }

    @Test("signals that arrive together reach the event loop in the same batch of inputs")
    func signals() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            var host = try Self.makeHost(in: directory, guardedBy: "exec sleep 1000")
            for signal in [Signal.user1, .terminate] { raise(signal.rawValue) }
            let inputs = try Self.wait(for: .signal(.user1), on: &host)
            #expect(inputs.contains(.signal(.terminate)))
        }
    }

    @Test("a name lookup that cannot be started is reported as failed, so that it is retried")
    func impossibleLookup() async {
        await #expect(processExitsWith: .success) {
            var lookups = NameLookups()
            var limit = rlimit(rlim_cur: 3, rlim_max: 3)
            guard unsafe setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else {
                throw Unexpected()
            }
            guard case .lookupFailed(NodeID(1), _)? = lookups.startLookup(NodeID(1), at: "db1:1")
            else {
                throw Unexpected()
            }
        }
    }

    @Test(
        "saves, snapshots, hooks and name lookups run in the background and report their completion"
    )
    func backgroundWork() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            var host = try Self.makeHost(
                in: directory, guardedBy: "exec sleep 1000", onChange: "exit 3")
            try Self.waitForDisk(&host)

            var actions = ServiceActions()
            let source = try #require(Applier(Store()))
            actions.peer.snapshotJobs = [.take(source)]
            let notice = LeaderChangeEvent(
                term: Term(7), leader: nil, address: nil, reason: "silent")
            actions.hook = [.run(notice)]
            #expect(host.perform(actions) == [])
            let snapshot = ServiceInput.peer(.event(.snapshotTaken(source.snapshot())))
            let inputs = try Self.wait(for: snapshot, on: &host)
            let hookEnd = ServiceInput.hookEndedWithError(.status(3))
            if !inputs.contains(hookEnd) { _ = try Self.wait(for: hookEnd, on: &host) }

            var lookup = ServiceActions()
            lookup.peer.lookups = [NodeID(1)]
            lookup.peer.names = [NodeID(1): "localhost:1"]
            #expect(host.perform(lookup) == [])
            _ = try Self.wait(on: &host) {
                if case .peer(.resolved(NodeID(1), _)) = $0 { true } else { false }
            }
        }
    }

    @Test("the host sends and receives datagrams, and reports a datagram that is too long to send")
    func datagrams() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            var host = try Self.makeHost(in: directory, guardedBy: "exec sleep 1000")
            let peer = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            var actions = ServiceActions()
            actions.peer.datagrams = [[UInt8](repeating: 0, count: 70_000), [7]].map { bytes in
                OutgoingDatagram(bytes: bytes, destination: peer.localAddress, envelope: nil)
            }
            #expect(host.perform(actions) == [.peer(.undelivered(.tooLong))])
            let end = Instant.now + .seconds(20)
            _ = try Poll.wait(for: [peer.descriptor], until: end)
            let sent = try #require(try peer.receive(maximumBytes: 9))
            #expect(sent.bytes == [7])
            #expect(peer.send([8], to: sent.source) == .sent)
            try host.wait(until: end)
            guard case .datagram(let answer)? = try host.nextNetworkInput() else {
                throw Unexpected()
            }
            #expect(answer.bytes == [8])
        }
    }

    @Test("a hook that is killed is reported as ended")
    func killedHook() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            var host = try Self.makeHost(
                in: directory, guardedBy: "exec sleep 1000", onChange: "sleep 1000")
            var actions = ServiceActions()
            let notice = LeaderChangeEvent(
                term: Term(7), leader: nil, address: nil, reason: "silent")
            actions.hook = [.run(notice), .kill]
            #expect(host.perform(actions) == [])
            _ = try Self.wait(for: .hookEndedWithError(.signal(9)), on: &host)
        }
    }

    @Test("a peer's host name is resolved in the background, and the result wakes the event loop")
    func lookup() throws {
        var lookups = NameLookups()
        #expect(lookups.startLookup(NodeID(4), at: "localhost:7001") == nil)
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

    @Test(
        "when file descriptors run out, snapshots are taken synchronously and name lookups fail"
    )
    func noDescriptor() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            var host = try Self.makeHost(in: directory, guardedBy: "exec sleep 1000")
            var actions = ServiceActions()
            let source = try StoreSocketDriverTests.applier(1)
            actions.peer.snapshotJobs = [.take(source)]
            actions.peer.lookups = [NodeID(1)]
            actions.peer.names = [NodeID(1): "db1:1"]
            let inputs = withoutDescriptors { host.perform(actions) }
            #expect(inputs.first == .peer(.event(.snapshotTaken(source.snapshot()))))
            guard case .peer(.lookupFailed(NodeID(1), _))? = inputs.last else { throw Unexpected() }
        }
    }

    @Test(
        "a new log level in a reloaded cluster file takes effect only when the event loop applies it"
    )
    func logLevel() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            let path = directory.file("cluster.json")
            var host = try Self.makeHost(
                in: directory, guardedBy: "exec sleep 1000", configurationPath: path)
            let lines = try Self.log {
                for level in ["warning", "error"] {
                    let peers = #""peers":[{"id":1,"address":"127.0.0.1:1"}]"#
                    try directory.write(
                        #"{"cluster":"demo","logLevel":"\#(level)",\#(peers)}"#, to: "cluster.json")
                    var actions = ServiceActions()
                    actions.readsFiles = true
                    _ = host.perform(actions)
                    let isRead = { (input: ServiceInput) in
                        if case .peer(.configurationRead) = input { true } else { false }
                    }
                    let inputs = try Self.wait(on: &host, for: isRead)
                    guard case .peer(.configurationRead(let read))? = inputs.first(where: isRead)
                    else {
                        throw Unexpected()
                    }
                    host.write([.linesLost(1)])
                    var change = ServiceActions()
                    change.peer.logLevel = read.logLevel
                    _ = host.perform(change)
                    host.write([.linesLost(2)])
                }
            }
            #expect(lines.map { $0.contains("lost 2 ") } == [false, true, false])
        }
    }

    @Test(
        "repeated failures to save the list of known peers are logged only once"
    )
    func memory() async {
        await #expect(processExitsWith: .success) {
            defer { Self.killDescendants() }
            let directory = try DaemonDirectory()
            var host = try Self.makeHost(in: directory, guardedBy: "exec sleep 1000")
            // A directory at the path of the file makes every save fail.
            try LocalFileSystem().makeDirectory(directory.file("data/peers"))
            var actions = ServiceActions()
            actions.peer.logLevel = .warning
            actions.peer.memory = ClusterMemory(members: [NodeID(1)])
            let lines = try Self.log {
                for _ in 1...3 { _ = host.perform(actions) }
                try Self.waitForDisk(&host)
            }
            #expect(lines.count == 1)
            #expect(lines[0].contains("cannot save what this peer remembers"))
        }
    }
}
