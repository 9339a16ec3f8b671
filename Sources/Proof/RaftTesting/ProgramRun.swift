package import RaftPOSIX
internal import Raft
internal import RaftClient

/// A program that ran to its end, and its output.
package struct ProgramRun: Hashable, Sendable {
    package let exit: ChildExit
    package let output: String
    package let error: String

    /// Runs a program, and returns when it has ended and its output is closed.
    ///
    /// - Throws: ``Timeout`` if that takes too long; the program is killed.
    package init(
        _ program: String, _ arguments: [String], upTo limit: Duration = .seconds(10)
    ) throws {
        let end = Instant.now + limit
        let output = try Capture()
        let error = try Capture()
        var process = try ChildProcess(
            Launch(
                program, arguments, standardOutput: output.writer?.rawValue,
                standardError: error.writer?.rawValue, diesWithParent: true))
        // Close this process's copies, or the pipes would not end with the program.
        output.writer = nil
        error.writer = nil
        // Read both pipes at once, so that the program never waits on a full one.
        while output.isOpen || error.isOpen {
            guard Instant.now < end else {
                throw Timeout(
                    "a program is still running, and has printed: \(output.text)\(error.text)")
            }
            let open = [output, error].filter { $0.isOpen }
            _ = try Poll.wait(for: open.map { $0.reader.rawValue }, until: end)
            for capture in open { try capture.read() }
        }
        self.output = output.text
        self.error = error.text
        exit = try process.wait()
    }
}

/// A pipe for one stream of a program, and the bytes that were read from it so far.
private final class Capture {
    let reader: FileDescriptor
    var writer: FileDescriptor?
    private(set) var isOpen = true
    private var bytes: [UInt8] = []

    var text: String { String(decoding: bytes, as: UTF8.self) }

    init() throws {
        var pipe = try Pipe()
        reader = pipe.takeReader()
        writer = pipe.takeWriter()
        // Most programs fail if a write to a full pipe does not block.
        try writer?.makeBlocking()
    }

    /// Reads the available bytes without waiting.
    func read() throws {
        switch try reader.read(maximumBytes: 65_536) {
        case .bytes(let more): bytes += more
        case .wouldBlock: break
        case .ended: isOpen = false
        }
    }
}
