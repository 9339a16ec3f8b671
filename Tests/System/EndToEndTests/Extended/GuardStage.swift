import RaftPOSIX
import Raft
import RaftDaemon
import RaftGuard
import RaftTesting
import Testing
import RaftClient

/// A real guard process, for which the test plays the role of `raftd`.
///
/// The guard is the helper process that runs the service and stops it if `raftd` dies. The test
/// cannot kill itself, so the guard monitors a sleeping process that stands in for `raftd`.
final class GuardStage {
    let directory: TemporaryDirectory
    /// The socket that stands in for another peer, and receives the last will.
    let inbox: UDPSocket

    /// The address from which the guard sends the last will.
    let address: SocketAddress

    private var guardian: ChildProcess
    private var daemon: ChildProcess
    private var channel: FileDescriptor?
    private var lines = GuardMessageReader<GuardReport>()
    /// When the daemon was killed.
    private(set) var daemonKillTime = Instant.zero
    private(set) var reports: [GuardReport] = []

    /// Starts a guard whose service is this `bash` script, which gets the directory as `$0`.
    init(_ script: String, cleanup: String? = nil) throws {
        directory = try TemporaryDirectory()
        inbox = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        daemon = try ChildProcess(LaunchConfiguration("sleep", ["1000"], diesWithParent: true))
        let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        address = socket.localAddress
        var pair = try SocketPair()
        let theirs = pair.takeFirst()
        let watch = try ProcessExitMonitor(daemon.id)
        let lock = try SuspendAwareTimer()
        var options = GuardOptions.defaults
        options.command = ["/bin/bash", "-c", script, directory.path]
        options.cleanup = cleanup
        options.grace = .seconds(2)
        var launch = LaunchConfiguration(raftd, options.arguments)
        launch.name = GuardProcess.name
        launch.inheritedDescriptors = [
            theirs.rawValue, socket.descriptor, lock.descriptor, watch.descriptor,
        ]
        guardian = try ChildProcess(launch)
        channel = pair.takeSecond()
    }

    var process: ProcessID { guardian.id }

    /// Sends orders to the guard, unless the channel has been closed.
    func order(_ orders: GuardOrder...) throws {
        for order in orders {
            let bytes = order.bytes
            switch channel {
            case .some(let channel):
                let written = try channel.write(bytes[...])
                try #require(written == .written(bytes.count))
            case nil: break
            }
        }
    }

    /// Starts the service under a one-minute lease, and returns the process IDs that it writes to
    /// these files.
    @discardableResult
    func start(writing names: String...) throws -> [ProcessID] {
        try order(.start(Term(7), leaseUntil: .now + .seconds(60)))
        try wait(for: "the start") {
            $0.reports.contains { if case .started(Term(7), _) = $0 { true } else { false } }
        }
        return try names.map { try process(in: $0) }
    }

    /// Waits until the service has written a process ID to this file, and returns the ID.
    func process(in name: String) throws -> ProcessID {
        try wait(for: name) { $0.directory.read(name).hasSuffix("\n") }
        let number = CInt(directory.read(name).dropLast())
        return try #require(number.flatMap(ProcessID.init))
    }

    /// Like `process(in:)`, but does not read the guard's reports.
    func processWithoutReadingReports(in name: String) throws -> ProcessID {
        let end = Instant.now + .seconds(10)
        while !directory.read(name).hasSuffix("\n") {
            try #require(Instant.now < end, "waited for \(name)")
            Poll.sleep(for: .milliseconds(1))
        }
        return try process(in: name)
    }

    func waitForEnd() throws { try wait(for: "the guard's end") { try $0.hasEnded() } }

    /// Reads the guard's reports until the condition holds, and fails after ten seconds.
    func wait(for what: String, until isTrue: (GuardStage) throws -> Bool) throws {
        let end = Instant.now + .seconds(10)
        while try !isTrue(self) {
            let now = Instant.now
            try #require(now < end, "waited for \(what); reports: \(reports)")
            Poll.sleep(for: .milliseconds(1))
            readReports()
        }
    }

    private func readReports() {
        switch channel {
        case .some(let channel):
            while case .bytes(let bytes)? = try? channel.read(maximumBytes: 4_096) {
                reports += lines.decode(bytes)
            }
        case nil: break
        }
    }

    /// Simulates the death of `raftd`: closes its end of the channel, and kills its stand-in
    /// process.
    func killDaemon() throws {
        daemonKillTime = .now
        channel = nil
        daemon.send(.kill)
        _ = try daemon.wait()
    }

    /// Closes `raftd`'s end of the channel, but leaves its stand-in process alive.
    func closeChannel() { channel = nil }

    func send(_ signal: Signal) { guardian.send(signal) }

    func hasEnded() throws -> Bool { try guardian.reap() != nil }

    /// Returns the datagrams that the inbox receives within this time.
    func received(within duration: Duration) throws -> [String] {
        var texts: [String] = []
        try receive(within: duration) { text, _ in texts.append(text) }
        return texts
    }

    /// Calls `handle` for each datagram that the inbox receives within this time, as soon as it
    /// arrives.
    ///
    /// Waits up to ten seconds longer if fewer than `expected` datagrams have arrived.
    func receive(
        atLeast expected: Int = 0, within duration: Duration, _ handle: (String, Instant) -> Void
    ) throws {
        let end = Instant.now + duration
        var count = 0
        var limit = expected > 0 ? end + .seconds(10) : end
        while Instant.now < limit {
            _ = try Poll.wait(for: [inbox.descriptor], until: limit)
            while let datagram = try inbox.receive(maximumBytes: 100) {
                #expect(datagram.source == address)
                handle(String(decoding: datagram.bytes, as: UTF8.self), .now)
                count += 1
            }
            if count >= expected { limit = end }
        }
    }

    /// An order that sets the last will: the datagrams that the guard sends after `raftd` has died.
    ///
    /// The guard sends two datagrams. Each says "free" if the service has ended, and "wait"
    /// otherwise.
    var lastWillOrder: GuardOrder {
        let versions = [
            LastWill.ConditionalDatagram(Array("free".utf8), requiresServiceEnd: true),
            LastWill.ConditionalDatagram(Array("wait".utf8), requiresServiceEnd: false),
        ]
        return .lastWill(
            LastWill([
                LastWill.Message(
                    to: Array("\(inbox.localAddress)".utf8), after: [.zero, .milliseconds(5)],
                    alternatives: versions)
            ]))
    }

    deinit {
        for process in guardian.id.descendants() { try? process.send(.kill) }
    }
}
