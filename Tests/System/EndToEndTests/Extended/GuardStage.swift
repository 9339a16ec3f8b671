import RaftPOSIX
import Raft
import RaftDaemon
import RaftGuard
import RaftTesting
import Testing
import RaftClient

/// A guard process for which the test acts as the daemon.
///
/// The test cannot kill itself, so the guard watches a sleeping process instead.
final class GuardStage {
    let directory: TemporaryDirectory
    let inbox: UDPSocket

    /// The address of the guard's socket, from which it sends.
    let address: SocketAddress

    private var guardian: ChildProcess
    private var daemon: ChildProcess
    private var channel: FileDescriptor?
    private var lines = GuardMessageReader<GuardReport>()
    /// When the daemon was killed.
    private(set) var death = Instant.zero
    private(set) var reports: [GuardReport] = []

    /// Starts a guard whose command is this script for `bash`, with the directory as `$0`.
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

    /// Starts the command under a lease of a minute, and waits until it has written these files.
    @discardableResult
    func start(writing names: String...) throws -> [ProcessID] {
        try order(.start(Term(7), leaseUntil: .now + .seconds(60)))
        try wait(for: "the start") {
            $0.reports.contains { if case .started(Term(7), _) = $0 { true } else { false } }
        }
        return try names.map { try process(in: $0) }
    }

    /// The process whose ID the command writes into this file.
    func process(in name: String) throws -> ProcessID {
        try wait(for: name) { $0.directory.read(name).hasSuffix("\n") }
        let number = CInt(directory.read(name).dropLast())
        return try #require(number.flatMap(ProcessID.init))
    }

    /// Like `process(in:)`, but does not read the guard's reports.
    func processUnheard(in name: String) throws -> ProcessID {
        let end = Instant.now + .seconds(10)
        while !directory.read(name).hasSuffix("\n") {
            try #require(Instant.now < end, "waited for \(name)")
            Poll.sleep(for: .milliseconds(1))
        }
        return try process(in: name)
    }

    func waitForEnd() throws { try wait(for: "the guard's end") { try $0.hasEnded() } }

    /// Waits for a report or an action of the guard.
    func wait(for what: String, until isTrue: (GuardStage) throws -> Bool) throws {
        let end = Instant.now + .seconds(10)
        while try !isTrue(self) {
            let now = Instant.now
            try #require(now < end, "waited for \(what); reports: \(reports)")
            Poll.sleep(for: .milliseconds(1))
            hear()
        }
    }

    private func hear() {
        switch channel {
        case .some(let channel):
            while case .bytes(let bytes)? = try? channel.read(maximumBytes: 4_096) {
                reports += lines.decode(bytes)
            }
        case nil: break
        }
    }

    /// Kills the daemon: its end of the channel is closed, and its process has ended.
    func killDaemon() throws {
        death = .now
        channel = nil
        daemon.send(.kill)
        _ = try daemon.wait()
    }

    /// Closes the daemon's end of the channel, although the daemon still lives.
    func closeChannel() { channel = nil }

    func send(_ signal: Signal) { guardian.send(signal) }

    func hasEnded() throws -> Bool { try guardian.reap() != nil }

    /// The datagrams that the inbox gets within this time.
    func received(within duration: Duration) throws -> [String] {
        var texts: [String] = []
        try receive(within: duration) { text, _ in texts.append(text) }
        return texts
    }

    /// Passes on each datagram that the inbox gets within this time, as soon as it arrives.
    ///
    /// Waits longer if fewer than `expected` have arrived.
    func receive(
        atLeast expected: Int = 0, within duration: Duration, _ look: (String, Instant) -> Void
    ) throws {
        let end = Instant.now + duration
        var count = 0
        var limit = expected > 0 ? end + .seconds(10) : end
        while Instant.now < limit {
            _ = try Poll.wait(for: [inbox.descriptor], until: limit)
            while let datagram = try inbox.receive(maximumBytes: 100) {
                #expect(datagram.source == address)
                look(String(decoding: datagram.bytes, as: UTF8.self), .now)
                count += 1
            }
            if count >= expected { limit = end }
        }
    }

    /// A will with the message "free" if the command has ended, otherwise "wait"; it is sent twice.
    var will: GuardOrder {
        let versions = [
            LastWill.Version(Array("free".utf8), requiresServiceEnd: true),
            LastWill.Version(Array("wait".utf8), requiresServiceEnd: false),
        ]
        return .lastWill(
            LastWill([
                LastWill.Message(
                    to: Array("\(inbox.localAddress)".utf8), after: [.zero, .milliseconds(5)],
                    versions: versions)
            ]))
    }

    deinit {
        for process in guardian.id.descendants() { try? process.send(.kill) }
    }
}
