import RaftCommandLine
import RaftPOSIX

StandardStream.reserveClosedDescriptors()
SignalPipe.ignoreBrokenPipes()
do {
    switch try syntax.parse(ThisProcess.arguments) {
    case .print(let text): try StandardStream.output.print(text)
    case .run(let arguments):
        var lab = try LabPeer(try Options(arguments))
        try lab.run()
    }
    ThisProcess.exit(ExitStatus.done.rawValue)
} catch let error as UsageError {
    StandardStream.error.write(syntax.message(for: error))
    ThisProcess.exit(ExitStatus.usage.rawValue)
} catch {
    StandardStream.error.write("raftlab: \(error)\n")
    ThisProcess.exit(
        error is InvalidLineError ? ExitStatus.usage.rawValue : ExitStatus.systemCallFailed.rawValue
    )
}
