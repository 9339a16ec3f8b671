internal import RaftPOSIX

/// The end of a program's output on both streams, which does not go to the log.
final class ProgramOutput {
    private let reader: FileDescriptor
    private var isOpen = true
    private var end: [UInt8] = []

    /// How many bytes are kept: a log line has room for them.
    private static let limit = 400

    /// The capacity of a pipe, so that one read takes all that a program printed before its end.
    private static let pipeBytes = 65_536

    private init(_ reader: consuming FileDescriptor) { self.reader = reader }

    /// Starts a program, and collects its output.
    ///
    /// - Throws: as `Launch.start()` does.
    static func start(_ launch: Launch) throws(SystemError) -> (ProcessID, ProgramOutput) {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        let writer = pipe.takeWriter()
        try writer.makeBlocking()
        var launch = launch
        launch.standardOutput = writer.rawValue
        launch.standardError = writer.rawValue
        let process = try launch.start()
        // Close this copy, or the pipe would not end with the program.
        _ = consume writer
        return (process, ProgramOutput(reader))
    }

    /// The descriptor to wait on; `nil` after the end of the output.
    var descriptor: CInt? { isOpen ? reader.rawValue : nil }

    /// Reads the new output, but no more than a pipe holds: a program that prints without end must
    /// not block the guard.
    func read() {
        guard isOpen else { return }
        switch try? reader.read(maximumBytes: Self.pipeBytes) {
        case .bytes(let bytes): end = Array((end + bytes.suffix(Self.limit)).suffix(Self.limit))
        case .wouldBlock: break
        case .ended, nil: isOpen = false
        }
    }

    /// The last lines, joined into one, without control characters.
    var text: String {
        String(decoding: end, as: UTF8.self).split(whereSeparator: \.isNewline)
            .map { line in
                String(line.unicodeScalars.filter { $0.properties.generalCategory != .control })
            }
            .filter { line in !line.allSatisfy(\.isWhitespace) }
            .joined(separator: "; ")
    }
}
