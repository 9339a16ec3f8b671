internal import RaftPOSIX

/// Captures the last few hundred bytes that a program writes to standard output and standard error,
/// instead of letting them go to the log.
final class ProgramOutput {
    private let reader: FileDescriptor
    private var isOpen = true
    private var tail: [UInt8] = []

    /// The maximum number of bytes to keep, which is small enough to fit in a log line.
    private static let maximumTailBytes = 400

    /// The capacity of a pipe, in bytes.
    ///
    /// A single read of this size gets everything that a program printed before it exited.
    private static let pipeBytes = 65_536

    private init(_ reader: consuming FileDescriptor) { self.reader = reader }

    /// Starts a program with its output redirected to a pipe, and returns its process id and the
    /// captured output.
    ///
    /// - Throws: `SystemError` if the pipe cannot be created or the program cannot be started.
    static func start(_ launch: LaunchConfiguration) throws(SystemError) -> (
        ProcessID, ProgramOutput
    ) {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let writer = pipe.takeWriter()
        try writer.makeBlocking()
        var launch = launch
        launch.standardOutput = writer.rawValue
        launch.standardError = writer.rawValue
        let process = try launch.start()
        // Close the guard's copy of the write end, or the pipe would stay open after the program
        // exits.
        _ = consume writer
        return (process, ProgramOutput(reader))
    }

    /// The descriptor that becomes readable when the program has written something.
    ///
    /// The value is `nil` after the program has closed its output.
    var descriptor: CInt? { isOpen ? reader.rawValue : nil }

    /// Reads the program's new output.
    ///
    /// One call reads at most a pipe's capacity, so that a program that prints endlessly cannot
    /// block the guard.
    func readNewOutput() {
        guard isOpen else { return }
        switch try? reader.read(maximumBytes: Self.pipeBytes) {
        case .bytes(let bytes):
            tail = Array((tail + bytes.suffix(Self.maximumTailBytes)).suffix(Self.maximumTailBytes))
        case .wouldBlock: break
        case .ended, nil: isOpen = false
        }
    }

    /// The last lines of the output, joined with semicolons and stripped of control characters.
    var text: String {
        String(decoding: tail, as: UTF8.self).split(whereSeparator: \.isNewline)
            .map { line in
                String(line.unicodeScalars.filter { $0.properties.generalCategory != .control })
            }
            .filter { line in !line.allSatisfy(\.isWhitespace) }
            .joined(separator: "; ")
    }
}
