internal import Raft

/// The exit status and output of a program that has run to completion.
package struct CompletedProgram: Hashable, Sendable {
    package let exit: ChildExit
    package let output: String
    package let error: String

    /// Runs a program, and waits until it has exited and has closed its standard output and
    /// standard error.
    ///
    /// With `mergesStreams`, both go to `output`. After `limit`, the program is killed, and this
    /// throws an error.
    package init(
        _ launch: LaunchConfiguration, mergesStreams: Bool = false, upTo limit: Duration? = nil
    ) throws {
        let end = limit.map { Instant.now + $0 }
        let output = try OutputCapture()
        let error = try OutputCapture()
        var launch = launch
        launch.standardOutput = output.writer?.rawValue
        launch.standardError = (mergesStreams ? output : error).writer?.rawValue
        var process = try ChildProcess(launch)
        // Close this process's copies of the write ends, or the pipes would stay open after the
        // program exits.
        output.writer = nil
        error.writer = nil
        // Read both pipes at the same time, so that the program never blocks on a full pipe.
        while output.isOpen || error.isOpen {
            if let end, Instant.now >= end {
                let subject = "a program that has printed \(output.text)\(error.text)"
                throw SystemError(call: "wait for", subject: subject, number: .timedOut)
            }
            let open = [output, error].filter { $0.isOpen }
            _ = try Poll.wait(for: open.map { $0.reader.rawValue }, until: end)
            for capture in open { try capture.readAvailableOutput() }
        }
        self.output = output.text
        self.error = error.text
        exit = try process.wait()
    }

    /// Runs a program that is expected to end soon, and that does not outlive this process.
    package init(_ program: String, _ arguments: [String], upTo limit: Duration = .seconds(10))
        throws
    {
        try self.init(LaunchConfiguration(program, arguments, diesWithParent: true), upTo: limit)
    }
}

/// A pipe that collects everything that a program writes to one of its output streams.
private final class OutputCapture {
    let reader: FileDescriptor
    var writer: FileDescriptor?
    private(set) var isOpen = true
    private var bytes: [UInt8] = []

    var text: String { String(systemBytes: bytes) }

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
