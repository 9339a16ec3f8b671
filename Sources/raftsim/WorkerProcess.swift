import POSIX

/// A worker process that executes some of the runs and reports through a pipe.
final class WorkerProcess {
    private var child: ChildProcess
    private let reader: FileDescriptor
    private var unread: [UInt8] = []

    /// The seed of the run that was begun last.
    private var lastBegun: UInt64?

    /// Whether the pipe has reached end of file.
    private(set) var hasEnded = false

    /// The descriptor to poll for more output.
    var descriptor: CInt { reader.rawValue }

    /// Starts this program again, for these seeds.
    init(_ options: Options, _ seeds: Range<UInt64>) throws(SystemError) {
        var pipe = try Pipe()
        let writer = pipe.takeWriter()
        reader = pipe.takeReader()
        child = try ChildProcess(
            Launch(
                "/proc/self/exe", options.workerArguments(seeds), standardOutput: writer.rawValue,
                diesWithParent: true))
    }

    /// The lines received since the last call.
    func newLines() throws(SystemError) -> [String] {
        while !hasEnded {
            switch try reader.read(maximumBytes: 65_536) {
            case .bytes(let bytes): unread += bytes
            case .wouldBlock: return takeLines()
            case .ended: hasEnded = true
            }
        }
        return takeLines()
    }

    private func takeLines() -> [String] {
        guard let end = unread.lastIndex(of: UInt8(ascii: "\n")) else { return [] }
        let whole = unread[...end]
        unread.removeFirst(whole.count)
        let lines = String(decoding: whole, as: UTF8.self).split(separator: "\n").map(String.init)
        let begun = lines.last { $0.hasPrefix("begun ") }
        lastBegun = begun.flatMap { UInt64($0.dropFirst(6)) } ?? lastBegun
        return lines
    }

    /// Waits for the process to exit, and returns an error message if it failed.
    func finish() throws(SystemError) -> String? {
        switch try child.wait() {
        case .status(0): nil
        case .status(let status): "a worker exited with status \(status)\(inSeed)"
        case .signal(let number): "a worker was killed by signal \(number)\(inSeed)"
        }
    }

    private var inSeed: String { lastBegun.map { " while running seed \($0)" } ?? "" }
}

extension Options {
    /// The command line of a worker for these seeds.
    fileprivate func workerArguments(_ seeds: Range<UInt64>) -> [String] {
        var words = ["--worker", "\(seeds.lowerBound)..<\(seeds.upperBound)"]
        let peers = sizes.count == 1 ? "\(sizes.lowerBound)" : "all"
        words += ["--peers", peers, "--seconds", "\(seconds)"] + pacing
        return words + naming(with, .with) + naming(without, .without)
    }
}
