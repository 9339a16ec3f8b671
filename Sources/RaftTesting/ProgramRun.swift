package import POSIX
internal import Raft
internal import RaftClient

/// A program that ran to its end, and its output.
package struct ProgramRun: Hashable, Sendable {
    /// How it ended.
    package let exit: ChildExit

    /// Its standard output.
    package let output: String

    /// Its standard error.
    package let error: String

    /// Runs a program, and returns when it has ended and its output is closed.
    ///
    /// - Throws: ``Timeout`` if that takes too long; the program is killed.
    package init(
        _ program: String, _ arguments: [String], upTo limit: Duration = .seconds(10)
    ) throws {
        let end = Instant.now + limit
        var outputs = try Pipe()
        var errors = try Pipe()
        let outputReader = outputs.takeReader()
        let errorReader = errors.takeReader()
        var process = try Self.start(program, arguments, &outputs, &errors)
        let texts = try readToEnd(outputReader, errorReader, until: end)
        output = texts.output
        error = texts.error
        exit = try process.wait()
    }

    /// Starts the program, and closes this process's copies of the pipes' write ends.
    private static func start(
        _ program: String, _ arguments: [String], _ outputs: inout Pipe, _ errors: inout Pipe
    ) throws -> ChildProcess {
        let output = outputs.takeWriter()
        let error = errors.takeWriter()
        // Most programs fail if a write to a full pipe does not block.
        try output.makeBlocking()
        try error.makeBlocking()
        return try ChildProcess(
            Launch(
                program, arguments, standardOutput: output.rawValue, standardError: error.rawValue,
                diesWithParent: true))
    }
}

/// Reads both pipes at once until they are closed, so that the program never waits on a full one.
private func readToEnd(
    _ outputReader: borrowing FileDescriptor, _ errorReader: borrowing FileDescriptor,
    until end: Instant
) throws -> (output: String, error: String) {
    var output = PipeContent()
    var error = PipeContent()
    while Instant.now < end {
        var descriptors: [CInt] = []
        if output.isOpen { descriptors.append(outputReader.rawValue) }
        if error.isOpen { descriptors.append(errorReader.rawValue) }
        _ = try Poll.wait(for: descriptors, until: end.microseconds)
        try output.read(from: outputReader)
        try error.read(from: errorReader)
        if !output.isOpen, !error.isOpen { return (output.text, error.text) }
    }
    throw Timeout("a program is still running, and has printed: \(output.text)\(error.text)")
}

/// The bytes that were read from a pipe so far.
private struct PipeContent {
    var bytes: [UInt8] = []
    var isOpen = true

    var text: String { String(decoding: bytes, as: UTF8.self) }

    /// Reads the available bytes without waiting.
    mutating func read(from reader: borrowing FileDescriptor) throws {
        switch try reader.read(maximumBytes: 65_536) {
        case .bytes(let more): bytes += more
        case .wouldBlock: break
        case .ended: isOpen = false
        }
    }
}
