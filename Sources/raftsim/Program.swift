import CommandLine
import POSIX

/// The entry point of `raftsim`.
enum Program {
    private static let success = ExitStatus.done.rawValue
    private static let violation = ExitStatus.no.rawValue

    static func run(_ arguments: [String]) -> CInt {
        do {
            switch try syntax.parse(arguments.isEmpty ? [Flag.help.name] : arguments) {
            case .print(let text):
                try StandardStream.output.print(text)
                return success
            case .run(let arguments): return try run(arguments)
            }
        } catch let error as UsageError {
            StandardStream.error.write(syntax.message(for: error))
            return ExitStatus.usage.rawValue
        } catch {
            StandardStream.error.write("raftsim: \(error)\n")
            return ExitStatus.systemCallFailed.rawValue
        }
    }

    private static func run(_ arguments: ParsedArguments) throws -> CInt {
        switch arguments.command {
        case Explore.syntax.name: try Explore.run(arguments)
        case Distance.syntax.name: try Distance(arguments).measure() ? success : violation
        case _: try carryOut(Options(arguments)) ? success : violation
        }
    }

    /// Executes the task, and returns whether it succeeded.
    private static func carryOut(_ options: Options) throws -> Bool {
        switch options.task {
        case .one(let seed): return try options.runOne(seed)
        case .many(let seeds):
            var runs = ManyRuns(options, seeds)
            return try runs.run()
        case .work(let seeds):
            options.work(on: seeds)
            return true  // The parent reports violations.
        case .shrink(let seed): return options.shrink(seed)
        case .speed:
            try options.measureSpeed()
            return true
        case .stories(let directory): return try options.writeLessons(to: directory)
        }
    }
}

/// The line that shows progress on standard error, if that is a terminal.
enum ProgressLine {
    static func show(_ text: String) {
        if StandardStream.error.isTerminal { StandardStream.error.write("\r\(text)") }
    }

    static func clear() { show("\u{1B}[K") }
}
