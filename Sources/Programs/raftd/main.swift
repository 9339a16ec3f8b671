import RaftCommandLine
import RaftHost
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftDaemon
import RaftResources

StandardStream.openMissing()

/// Exits after a line with the problem and its remedy.
func leave(
    _ status: ExitStatus, _ reason: String, as format: LogFormat = .text, of run: RunOptions? = nil,
    appending text: String = ""
) -> Never {
    // A log in JSON has nothing but objects, so the text becomes a part of the message.
    let message = reason.printable + (format == .text || text.isEmpty ? "" : "\n\(text)")
    let line =
        format.lastLine(message, of: run?.configuration.cluster, run?.id)
        + (format == .text ? text : "")
    // Do not wait for a reader that hangs, or the service manager would not notice the end.
    _ = StandardStream.error.offer(line, for: .seconds(1))
    ThisProcess.exit(status.rawValue)
}

func status(after error: any Error) -> ExitStatus {
    switch error {
    case is ConfigurationError, is MissingGates: .badConfiguration
    case let error as ResourceProblem: error.mayPass ? .systemCallFailed : .badConfiguration
    case let error as UnclearPeer: error.exitStatus
    case let error as HostFailure: error.exitStatus
    case _: .systemCallFailed
    }
}

/// Prints a result, and ends the process.
func finish(_ status: ExitStatus, printing text: String) throws -> Never {
    try StandardStream.output.print(text)
    ThisProcess.exit(status.rawValue)
}

/// Prints the results of `--check`, and ends the process.
func finishCheck(
    with report: PreflightReport, appending appendix: String = "", _ arguments: ParsedArguments
) throws -> Never {
    let list = report.lines.map { $0 + "\n" }.joined() + appendix
    try finish(
        report.isGood ? .done : .badConfiguration,
        printing: arguments.has(.json) ? report.json : list)
}

let arguments = ThisProcess.arguments
if let status = GuardProcess.run(arguments) { ThisProcess.exit(status.rawValue) }

do {
    switch try syntax.parse(arguments) {
    case .print(let text): try finish(.done, printing: text)
    case .run(let arguments): try start(arguments)
    }
} catch let error as UsageError {
    leave(.usage, "\(error) (usage: raftd --help)")
} catch {
    leave(status(after: error), "\(error)")
}

/// Runs a peer, or only checks whether it could run; errors have the format of the log.
func start(_ arguments: ParsedArguments) throws -> Never {
    let format: LogFormat = try arguments.choice(.logFormat) ?? .text
    var known: RunOptions?
    do {
        let options = try RunOptions(arguments)
        known = options
        try run(options, arguments, format)
    } catch let error as UnclearPeer where arguments.has(.check) {
        var report = PreflightReport()
        report.add(.bad, "\(error)")
        try finishCheck(with: report, arguments)
    } catch let error where !(error is UsageError) {
        let dropIns = (error as? MissingGates)?.dropIns ?? ""
        leave(status(after: error), "\(error)", as: format, of: known, appending: dropIns)
    }
}

/// Runs a peer until it is stopped, or only checks whether it could run.
func run(_ run: RunOptions, _ arguments: ParsedArguments, _ format: LogFormat) throws -> Never {
    guard run.configuration.peer(run.id) != nil else {
        let ids = run.configuration.membership.members.map(\.description)
            .joined(separator: ", ")
        leave(
            .badConfiguration, "\(run.path): there is no peer \(run.id); its peers are \(ids)",
            as: format, of: run)
    }
    if arguments.has(.check) {
        let preflight = Preflight(run)
        try finishCheck(with: preflight.checklist, appending: preflight.appendix, arguments)
    }
    let (options, resources) = try run.prepareResources()
    ThisProcess.exit(try Daemon.run(run.id, of: run.configuration, options, holding: resources))
}
