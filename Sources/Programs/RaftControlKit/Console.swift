internal import RaftCommandLine
package import RaftPOSIX

/// The standard output and standard error of a command, together with what the terminal is capable
/// of.
///
/// Tests and `--all` replace the output closures to capture what a command prints.
package struct Console {
    /// Whether standard output is a terminal, which a person is probably reading.
    package let isTerminal: Bool

    /// Whether standard output is a terminal that supports cursor movement.
    package let supportsCursorMovement: Bool

    /// The width of the terminal in columns.
    ///
    /// It is `nil` if the output is not a terminal, in which case lines are not wrapped.
    package let width: Int?

    /// Colours text if the terminal supports colours and the user has not turned them off.
    package let paint: TextPainter

    /// Writes bytes to standard output.
    private let print: OutputWriter

    /// Writes text to standard error exactly as given.
    package let writeToStandardError: @Sendable (String) -> Void

    /// Reads a line that the user types, and is `nil` if standard input is not a terminal.
    package var readAnswer: (@Sendable () -> String?)?

    /// The signals of this process, or `nil` in a test, which shares its process with other tests.
    package var signals: TerminationSignals?

    /// The stream behind `print`, or `nil` if the output is captured.
    private var outputStream: StandardStream?

    /// Whether output may get lost without failing the command.
    private var outlivesTerminal = false

    /// A function that writes bytes to standard output, or to a replacement for it.
    package typealias OutputWriter = @Sendable ([UInt8]) throws(SystemError) -> Void

    /// The console that writes to the real standard output and standard error of this process.
    package static var standard: Console {
        var console = Console(
            isTerminal: StandardStream.output.isTerminal, width: StandardStream.output.columns,
            environment: Environment.inherited)
        if StandardStream.isInputTerminal { console.readAnswer = { readLine() } }
        console.signals = TerminationSignals()
        console.outputStream = .output
        return console
    }

    /// Creates a console.
    ///
    /// Setting `NO_COLOR` in the environment to any non-empty value turns colours off
    /// (<https://no-color.org>).
    package init(
        isTerminal: Bool, width: Int? = nil, environment: Environment,
        print: @escaping OutputWriter = { bytes throws(SystemError) in
            try StandardStream.output.print(bytes)
        },
        writeToStandardError: @escaping @Sendable (String) -> Void = {
            StandardStream.error.write($0)
        }
    ) {
        self.isTerminal = isTerminal
        self.print = print
        self.writeToStandardError = writeToStandardError
        self.width = width
        supportsCursorMovement = isTerminal && environment["TERM"] != "dumb"
        let wantsColour = (environment["NO_COLOR"] ?? "").isEmpty
        paint = TextPainter(isOn: supportsCursorMovement && wantsColour)
    }

    /// Lets the command finish, with its usual exit status, although its terminal hangs up.
    package mutating func outliveTerminal() {
        signals?.ignoreHangUp()
        outlivesTerminal = true
    }

    /// Writes bytes to standard output unchanged.
    ///
    /// It is not an error if the reader has closed its end of the pipe.
    package func write(_ bytes: [UInt8]) throws {
        do {
            try print(bytes)
        } catch {
            guard error.number != .brokenPipe, !outlivesTerminal else { return }
            throw CommandError(
                "cannot write to standard output: \(error.number)", status: .systemCallFailed)
        }
    }

    package func write(_ text: String) throws { try write(Array(text.utf8)) }

    /// Prepares standard output for a secret, in case a shell has created a file for it that every
    /// user can read.
    package func restrictOutputFile(_ audience: StandardStream.Audience) {
        do {
            try outputStream?.restrictFile(to: audience)
        } catch {
            printNotice("warning: the output file stays open to every user: \(error.number)")
        }
    }

    /// Prints a message on standard error, where a script cannot confuse it with the command's
    /// result.
    package func printNotice(_ sentence: String) {
        writeToStandardError("raftctl: \(sentence.printable)\n")
    }

    package func write(lines: [String]) throws { try write(lines.map { $0 + "\n" }.joined()) }
}
