import RaftCommandLine
import RaftHost
import RaftPOSIX
import Raft
import RaftConfiguration
import RaftDaemon
import RaftResources

StandardStream.reserveClosedDescriptors()

/// Writes an error message to standard error in the given log format, and exits the process.
func exitWithError(
    _ status: ExitStatus, _ reason: String, as format: LogFormat = .text, of run: RunOptions? = nil,
    appending text: String = "", after backoff: RestartBackoff? = nil
) -> Never {
    // A JSON log contains only objects, so there the appended text becomes part of the message.
    let isTextInMessage = format != .text && !text.isEmpty
    let message = reason.printable + (isTextInMessage ? "\n\(text)" : "")
    let line =
        format.fatalErrorLine(message, cluster: run?.configuration.cluster, peer: run?.id)
        + (format == .text ? text : "")
    // Do not wait long for a log reader that hangs, or the service manager would not notice the
    // exit.
    _ = StandardStream.error.tryWrite(line, within: .seconds(1))
    let isStopped = backoff?.wait(showing: reason.printable) == false
    ThisProcess.exit((isStopped ? ExitStatus.done : status).rawValue)
}

func exitStatus(for error: any Error) -> ExitStatus {
    switch error {
    case is ConfigurationError, is MissingGateDropInsError: .badConfiguration
    case let error as ResourceError: error.mayBeTransient ? .systemCallFailed : .badConfiguration
    case let error as PeerIdentificationError: error.exitStatus
    case let error as HostFailure: error.exitStatus
    case _: .systemCallFailed
    }
}

/// Prints text to standard output, and exits the process with the given status.
func printAndExit(_ status: ExitStatus, text: String) throws -> Never {
    try StandardStream.output.print(text)
    ThisProcess.exit(status.rawValue)
}

/// Prints the report of `raftd --check`, and exits with a status that says whether all checks
/// passed.
func printReportAndExit(
    _ report: PreflightReport, appending appendix: String = "", arguments: ParsedArguments
) throws -> Never {
    let list = report.lines.map { $0 + "\n" }.joined() + appendix
    try printAndExit(
        report.isGood ? .done : .badConfiguration,
        text: arguments.has(.json) ? report.json : list)
}

let arguments = ThisProcess.arguments
if let status = GuardProcess.run(arguments) { ThisProcess.exit(status.rawValue) }

do {
    switch try syntax.parse(arguments) {
    case .print(let text): try printAndExit(.done, text: text)
    case .run(let arguments) where arguments.has(.reload):
        try ReloadRequest(arguments).sendAndExit()
    case .run(let arguments): try loadAndRun(arguments)
    }
} catch let error as UsageError {
    exitWithError(.usage, "\(error) (usage: raftd --help)")
} catch {
    exitWithError(exitStatus(for: error), "\(error)")
}

/// Loads the configuration, and then runs or checks the peer.
///
/// Errors other than usage errors are reported in the format of `--log-format`.
func loadAndRun(_ arguments: ParsedArguments) throws -> Never {
    let format: LogFormat = try arguments.choice(.logFormat) ?? .text
    var loadedOptions: RunOptions?
    do {
        let options = try RunOptions(arguments)
        loadedOptions = options
        try runOrCheckPeer(options, arguments, format)
    } catch let error as PeerIdentificationError where arguments.has(.check) {
        var report = PreflightReport()
        report.add(.bad, "\(error)")
        try printReportAndExit(report, arguments: arguments)
    } catch let error where !(error is UsageError) {
        let dropIns = (error as? MissingGateDropInsError)?.dropIns ?? ""
        let directory =
            loadedOptions?.daemonOptions.directory ?? arguments.value(.directory)
            ?? RunOptions.stateDirectory
        exitWithError(
            exitStatus(for: error), "\(error)" + RestartBackoff.advice(after: error), as: format,
            of: loadedOptions, appending: dropIns,
            after: RestartBackoff(after: error, directory: directory))
    }
}

/// Runs a peer until it is stopped or, with `--check`, only tests whether it could start.
func runOrCheckPeer(_ run: RunOptions, _ arguments: ParsedArguments, _ format: LogFormat) throws
    -> Never
{
    guard run.configuration.peer(run.id) != nil else {
        let ids = run.configuration.membership.members.commaSeparated
        exitWithError(
            .badConfiguration,
            "\(run.configurationPath): there is no peer \(run.id); its peers are \(ids)",
            as: format, of: run)
    }
    if arguments.has(.check) {
        let preflight = Preflight(run)
        try printReportAndExit(
            preflight.report, appending: preflight.appendix, arguments: arguments)
    }
    let (options, resources) = try run.prepareResources()
    ThisProcess.exit(try Daemon.run(run.id, of: run.configuration, options, holding: resources))
}
