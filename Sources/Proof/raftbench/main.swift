import RaftCommandLine
import RaftJSON
import RaftPOSIX

StandardStream.reserveClosedDescriptors()
ThisProcess.exit(run(ThisProcess.arguments).rawValue)

private func run(_ arguments: [String]) -> ExitStatus {
    do {
        switch arguments {
        case [ServiceLaunch.announceArgument]:
            try ServiceLaunch.announceLaunchAndWait(readsStoreFirst: false)
        case [ServiceLaunch.readAndAnnounceArgument]:
            try ServiceLaunch.announceLaunchAndWait(readsStoreFirst: true)
        case [StabilityBenchmark.spinArgument]: StabilityBenchmark.busyLoopForever()
        case _: break
        }
        switch try syntax.parse(arguments.isEmpty ? [Flag.help.name] : arguments) {
        case .print(let text): try StandardStream.output.print(text)
        case .run(let arguments): try StandardStream.output.print(measure(Options(arguments)))
        }
        return .done
    } catch let error as UsageError {
        StandardStream.error.write(syntax.message(for: error))
        return .usage
    } catch {
        StandardStream.error.write("raftbench: \(error)\n")
        return error is SystemError ? .systemCallFailed : .no
    }
}

/// Runs the selected benchmark, and returns its reports as text or as JSON.
private func measure(_ options: Options) throws -> String {
    let name = options.benchmark.syntax.name
    let progress = try ProgressIndicator(name)
    let reports = try options.benchmark.measure(options, progress)
    progress.clear()
    guard options.isJSON else { return reports.flatMap(\.lines).map { $0 + "\n" }.joined() }
    return JSONWriter.objectLine { $0.writeList(of: reports, name) { $0.fields(&$1) } }
}
