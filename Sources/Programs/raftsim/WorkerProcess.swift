import RaftPOSIX
import RaftText

/// A child process of `raftsim --seeds` that runs some of the seeds and reports its results through
/// a pipe.
final class WorkerProcess {
    private var child: ChildProcess
    private let reader: FileDescriptor
    private var unread: [UInt8] = []

    /// The seed that the worker started most recently, or `nil` if it has not started any.
    var seed: String?

    /// Whether the pipe has reached end of file.
    private(set) var hasEnded = false

    /// The descriptor to poll for more output.
    var descriptor: CInt { reader.rawValue }

    /// Starts another instance of `raftsim` as a worker for these seeds.
    init(_ options: SimulationOptions, _ seeds: Range<UInt64>) throws(SystemError) {
        var pipe = try Pipe()
        let writer = pipe.takeWriter()
        reader = pipe.takeReader()
        let peers = options.sizes.count == 1 ? "\(options.sizes.lowerBound)" : "all"
        let flags = options.commandLineFlags(
            peers: peers, seconds: options.seconds, without: options.disabledFaults)
        child = try ChildProcess(
            LaunchConfiguration(
                "/proc/self/exe", ["--worker", "\(seeds)"] + flags, standardOutput: writer.rawValue,
                diesWithParent: true))
    }

    /// Returns the complete lines that the worker has printed since the last call, without
    /// blocking.
    func readNewLines() throws(SystemError) -> [Substring] {
        reading: while !hasEnded {
            switch try reader.read(maximumBytes: 65_536) {
            case .bytes(let bytes): unread += bytes
            case .wouldBlock: break reading
            case .ended: hasEnded = true
            }
        }
        return unread.removeCompleteLines().map { Substring(decoding: $0, as: UTF8.self) }
    }

    /// Waits for the worker to exit, and returns an error message if it failed or `nil` if it
    /// succeeded.
    func waitForExit() throws(SystemError) -> String? {
        switch try child.wait() {
        case .status(0): nil
        case .status(let status): "a worker exited with status \(status)\(currentSeedSuffix)"
        case .signal(let number): "a worker was killed by signal \(number)\(currentSeedSuffix)"
        }
    }

    private var currentSeedSuffix: String { seed.map { " while running seed \($0)" } ?? "" }
}
