package import RaftPOSIX
package import Raft

/// One `raftd` as a process, which can be started, killed, stopped and started again.
///
/// It is killed when this value is released, or when the thread that started it ends.
package final class PeerProcess {
    package let id: NodeID

    /// Where it listens.
    package let address: SocketAddress

    /// Everything that it and its command have written to standard error since its first start.
    package private(set) var log = ""

    /// Its log lines since its first start.
    package private(set) var logLines: [PrintedLine] = []

    /// The bytes after the last complete line.
    private var begunLine: [UInt8] = []

    /// How its last run ended; `nil` while it runs, or if it never ran.
    package private(set) var lastExit: ChildExit?

    private let command: [String]
    private var environment = Environment.inherited
    private var process: ChildProcess?
    private var errors: FileDescriptor?

    init(_ id: NodeID, at address: SocketAddress, command: [String], in directory: String) {
        self.id = id
        self.address = address
        self.command = command
        // A peer that is killed with its guard cannot remove the directory of its sockets.
        environment["RUNTIME_DIRECTORY"] = directory
    }

    /// Whether there is a process, running or stopped.
    package var isRunning: Bool { process != nil }

    package var processID: ProcessID? { process?.id }

    /// Starts the process, and returns once it runs.
    ///
    /// - Precondition: it does not run.
    package func start() throws(SystemError) {
        precondition(process == nil, "peer \(id) runs already")
        var pipe = try Pipe()
        let writer = pipe.takeWriter()
        process = try ChildProcess(
            Launch(
                command[0], Array(command.dropFirst()), environment: environment,
                standardError: writer.rawValue,
                diesWithParent: true))
        errors = pipe.takeReader()
        lastExit = nil
    }

    /// Sends a signal, without waiting for its effect.
    package func send(_ signal: Signal) { process?.send(signal) }

    /// Ends the process at once, as a power cut would, and returns when it is gone.
    package func kill() throws(SystemError) {
        send(.kill)
        while process != nil, try reap() == nil {
            Poll.pause(for: .microseconds(200))
        }
    }

    /// Reaps the process if it has ended, and returns how; then the peer can be started again.
    @discardableResult
    package func reap() throws(SystemError) -> ChildExit? {
        guard let exit = try process?.reap() else { return lastExit }
        readLog()
        process = nil
        errors = nil
        lastExit = exit
        return exit
    }

    var logDescriptor: CInt? { errors?.rawValue }

    /// Reads everything that the process has written so far.
    func readLog() {
        while true {
            switch try? errors?.read(maximumBytes: 1 << 16) {
            case .bytes(let bytes): take(bytes)
            case .ended:
                errors = nil
                return
            case .wouldBlock, nil: return
            }
        }
    }

    private func take(_ bytes: [UInt8]) {
        log += String(decoding: bytes, as: UTF8.self)
        var lines = (begunLine + bytes).split(
            separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        begunLine = lines.popLast().map(Array.init) ?? []
        logLines += lines.compactMap { PrintedLine($0) }
    }

    /// The log lines about this event since its first start.
    package func logged(_ event: String) -> [PrintedLine] { logLines.filter { $0.event == event } }
}
