import RaftCommandLine
import RaftPOSIX
import Raft

/// The entry point of `raftsim`, which runs the requested task and maps its result to an exit
/// status.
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
        case ExploreCommand.syntax.name: try ExploreCommand.run(arguments)
        case DistanceCommand.syntax.name:
            try DistanceCommand.measureLeaderlessTimes(arguments) ? success : violation
        case _: try runWithoutSubcommand(arguments) ? success : violation
        }
    }

    /// Runs the task that the flags select when there is no subcommand, and returns whether it
    /// succeeded.
    private static func runWithoutSubcommand(_ arguments: ParsedArguments) throws -> Bool {
        func options() throws -> SimulationOptions { try SimulationOptions(arguments) }
        if let seeds = try arguments.parseRange(.worker) {
            try options().runWorker(seeds: seeds)
        } else if let seeds = try arguments.parseRange(.seeds) {
            var runs = ParallelRunner(options: try options(), seeds: seeds)
            return try runs.run()
        } else if let seed = try arguments.number(.seed, in: 0...UInt64.max) {
            return try options().runSeed(seed)
        } else if let seed = try arguments.number(.shrink, in: 0...UInt64.max) {
            return try options().shrinkFailingRun(seed)
        } else if let directory = arguments.value(.stories) {
            return try options().writeLessons(to: directory)
        } else if arguments.has(.speed) {
            try options().measureSpeed()
        } else {
            throw UsageError("one of --seed, --seeds, --shrink, --stories and --speed is required")
        }
        return true
    }
}

/// Prints a line to standard output.
func printLine(_ line: String) { StandardStream.output.write(line + "\n") }

/// A progress indicator that overwrites a single line on standard error, and prints nothing unless
/// that is a terminal.
struct ProgressLine {
    private let start = Instant.now

    /// The number of seconds since the progress line was created.
    var elapsedSeconds: Double { (.now - start) / .seconds(1) }

    func show(_ text: String) {
        if StandardStream.error.isTerminal { StandardStream.error.write("\r\(text)") }
    }

    func clear() { show("\u{1B}[K") }
}
