import CommandLine
import JSON
import POSIX
import RaftTesting

StandardStream.openMissing()
ThisProcess.exit(Program.run(ThisProcess.arguments))

enum Program {
    /// Runs the program, and returns its exit status.
    static func run(_ arguments: [String]) -> CInt {
        do {
            switch arguments {
            case [Command.stamp]: try CommandStart.tellAndWait(hasCursor: false)
            case [Command.stampWithCursor]: try CommandStart.tellAndWait(hasCursor: true)
            case [Command.spin]: LoadGenerator.spin()
            case _: break
            }
            switch try syntax.parse(arguments.isEmpty ? [Flag.help.name] : arguments) {
            case .print(let text): try StandardStream.output.print(text)
            case .run(let arguments): try measure(try Options(arguments))
            }
            return ExitStatus.done.rawValue
        } catch let error as UsageError {
            StandardStream.error.write(syntax.message(for: error))
            return ExitStatus.usage.rawValue
        } catch let error as SystemError {
            StandardStream.error.write("raftbench: \(error)\n")
            return ExitStatus.systemCallFailed.rawValue
        } catch {
            StandardStream.error.write("raftbench: \(error)\n")
            return ExitStatus.no.rawValue
        }
    }

    private static func measure(_ options: Options) throws {
        switch options.command {
        case .failover, .service: try report(try Failover.measure(options), options)
        case .start: try report(try Start.measure(options), options)
        case .rest: try report(try Rest.measure(options), options)
        case .calm: try report(try Calm.measure(options), options)
        case .store: try report(try Store.measure(options), options)
        case .log: try report(try Log.measure(options), options)
        case .hash: try report(try Hash.measure(options), options)
        }
    }

    private static func report(_ reports: [some Report], _ options: Options) throws {
        if options.isJSON {
            var json = JSONWriter()
            json.writeList(of: reports, "\(options.command)") { $0.write(to: &$1) }
            try StandardStream.output.print(String(decoding: json.object, as: UTF8.self) + "\n")
        } else {
            let columns = StandardStream.output.columns ?? 80
            let lines = reports.flatMap { $0.lines(columns: columns) }
            try StandardStream.output.print(lines.map { $0 + "\n" }.joined())
        }
    }
}
