package import RaftPOSIX
internal import Raft
internal import RaftClient

/// The exit status and output of a program that has run to completion.
package struct CompletedProgram: Hashable, Sendable {
    package let exit: ChildExit
    package let output: String
    package let error: String

    /// Runs a program, and waits until it has exited and has closed its standard output and
    /// standard error.
    ///
    /// - Throws: ``TimeoutError`` if that takes longer than `limit`, in which case the program is
    ///   killed.
    package init(
        _ program: String, _ arguments: [String], upTo limit: Duration = .seconds(10)
    ) throws {
        let end = Instant.now + limit
        let output = try OutputCapture()
        let error = try OutputCapture()
        var process = try ChildProcess(
            LaunchConfiguration(
                program, arguments, standardOutput: output.writer?.rawValue,
                standardError: error.writer?.rawValue, diesWithParent: true))
        // Close this process's copies of the write ends, or the pipes would stay open after the
        // program exits.
        output.writer = nil
        error.writer = nil
        // Read both pipes at the same time, so that the program never blocks on a full pipe.
        while output.isOpen || error.isOpen {
            guard Instant.now < end else {
                throw TimeoutError(
                    "a program is still running, and has printed: \(output.text)\(error.text)")
            }
            let open = [output, error].filter { $0.isOpen }
            _ = try Poll.wait(for: open.map { $0.reader.rawValue }, until: end)
            for capture in open { try capture.readAvailableOutput() }
        }
        self.output = output.text
        self.error = error.text
        exit = try process.wait()
    }
}

/// A pipe that collects everything that a program writes to one of its output streams.
private final class OutputCapture {
    let reader: FileDescriptor
    var writer: FileDescriptor?
    private(set) var isOpen = true
    private var bytes: [UInt8] = []

    var text: String { String(decoding: bytes, as: UTF8.self) }

    init() throws {
        var pipe = try Pipe()
        reader = pipe.takeReader()
        writer = pipe.takeWriter()
        // Most programs expect a write to a full pipe to block, and fail if it returns an error
        // instead.
        try writer?.makeBlocking()
    }

    /// Reads the bytes that are available in the pipe, without blocking.
    func readAvailableOutput() throws {
        switch try reader.read(maximumBytes: 65_536) {
        case .bytes(let more): bytes += more
        case .wouldBlock: break
        case .ended: isOpen = false
        }
    }
}
