package import RaftPOSIX
internal import RaftText
package import Raft

/// The `raftd` process of one peer in a test cluster, which can be started, signalled, killed and
/// started again.
///
/// The process is killed when this object is deinitialized, or when the thread that started the
/// process exits.
package final class PeerProcess {
    package let id: NodeID

    /// The address on which the peer listens.
    package let address: SocketAddress

    /// Everything that the peer and its service have written to standard error, across all
    /// restarts.
    package private(set) var log = ""

    /// The parsed JSON lines that the peer has logged, across all restarts.
    package private(set) var logLines: [JSONLogLine] = []

    /// The bytes that have been read since the last line feed.
    private var partialLine: [UInt8] = []

    /// The exit status of the peer's most recent process.
    ///
    /// This is `nil` while the peer is running, and before its first start.
    package private(set) var lastExit: ChildExit?

    private let command: [String]
    private var environment = Environment.inherited
    private var process: ChildProcess?
    private var standardErrorPipe: FileDescriptor?

    init(_ id: NodeID, at address: SocketAddress, command: [String], in directory: String) {
        self.id = id
        self.address = address
        self.command = command
        // A peer that is killed together with its guard process cannot remove its socket directory,
        // so put that directory where the cluster cleans it up.
        environment["RUNTIME_DIRECTORY"] = directory
    }

    /// Whether the peer has a process that has not been reaped yet, even if that process is
    /// suspended.
    package var isRunning: Bool { process != nil }

    package var processID: ProcessID? { process?.id }

    /// Launches `raftd`, and returns as soon as the process is running.
    ///
    /// - Precondition: The peer is not already running.
    package func start() throws(SystemError) {
        precondition(process == nil, "peer \(id) runs already")
        var pipe = try Pipe()
        let writer = pipe.takeWriter()
        process = try ChildProcess(
            LaunchConfiguration(
                command[0], Array(command.dropFirst()), environment: environment,
                standardError: writer.rawValue,
                diesWithParent: true))
        standardErrorPipe = pipe.takeReader()
        lastExit = nil
    }

    /// Sends a signal to the peer's process, without waiting for the signal to take effect.
    package func send(_ signal: Signal) { process?.send(signal) }

    /// Kills the process with `SIGKILL`, which gives it no more warning than a power cut, and waits
    /// until it has exited.
    package func kill() throws(SystemError) {
        send(.kill)
        while process != nil, try reap() == nil {
            Poll.sleep(for: .microseconds(200))
        }
    }

    /// Returns the exit status of the peer's process if it has exited.
    ///
    /// The peer can then be started again. The result is `nil` while the process is still running,
    /// and before the peer's first start.
    @discardableResult
    package func reap() throws(SystemError) -> ChildExit? {
        guard let exit = try process?.reap() else { return lastExit }
        readLog()
        process = nil
        standardErrorPipe = nil
        lastExit = exit
        return exit
    }

    /// The descriptor to poll for new log output, or `nil` if the peer's standard error is closed.
    var logDescriptor: CInt? { standardErrorPipe?.rawValue }

    /// Reads everything that the process has written to standard error so far, without blocking.
    func readLog() {
        while true {
            switch try? standardErrorPipe?.read(maximumBytes: 1 << 16) {
            case .bytes(let bytes): appendToLog(bytes)
            case .ended:
                standardErrorPipe = nil
                return
            case .wouldBlock, nil: return
            }
        }
    }

    private func appendToLog(_ bytes: [UInt8]) {
        log += String(decoding: bytes, as: UTF8.self)
        partialLine += bytes
        logLines += partialLine.removeCompleteLines().compactMap { JSONLogLine($0) }
    }

    /// Returns all lines in which the peer has logged the given event, across all restarts.
    package func lines(forEvent event: String) -> [JSONLogLine] {
        logLines.filter { $0.event == event }
    }
}
