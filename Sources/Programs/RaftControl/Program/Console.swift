internal import RaftCommandLine
internal import RaftPOSIX

/// Where results are printed.
struct Console {
    /// Whether a person may read the results.
    let isTerminal: Bool

    /// Whether this is a terminal that can move its cursor.
    let isScreen: Bool

    /// The number of columns of the terminal; `nil` in a pipe, where no line is wrapped.
    let width: Int?

    /// Colours, if the terminal can show them and the user wants them.
    let paint: Paint

    private let print: Print

    /// Writes a text to standard error.
    let warn: @Sendable (String) -> Void

    typealias Print = @Sendable ([UInt8]) throws(SystemError) -> Void

    static var standard: Console {
        Console(
            isTerminal: StandardStream.output.isTerminal, width: StandardStream.output.columns,
            environment: Environment.inherited)
    }

    /// Makes a console; `NO_COLOR` with any value turns the colours off (<https://no-color.org>).
    init(
        isTerminal: Bool, width: Int? = nil, environment: Environment,
        print: @escaping Print = { bytes throws(SystemError) in
            try StandardStream.output.print(bytes)
        },
        warn: @escaping @Sendable (String) -> Void = { StandardStream.error.write($0) }
    ) {
        self.isTerminal = isTerminal
        self.print = print
        self.warn = warn
        self.width = width
        isScreen = isTerminal && environment["TERM"] != "dumb"
        paint = Paint(isOn: isScreen && (environment["NO_COLOR"] ?? "").isEmpty)
    }

    /// Prints bytes as they are; does nothing if the reader has closed its pipe.
    func write(_ bytes: [UInt8]) throws {
        do {
            try print(bytes)
        } catch {
            guard error.number != .brokenPipe else { return }
            throw CommandError(
                "cannot write to standard output: \(error.number)", status: .systemCallFailed)
        }
    }

    func write(_ text: String) throws { try write(Array(text.utf8)) }

    /// Prints a sentence on standard error, where no script takes it for a result.
    func note(_ sentence: String) { warn("raftctl: \(sentence.printable)\n") }

    func write(lines: [String]) throws { try write(lines.map { $0 + "\n" }.joined()) }
}
