import RaftCommandLine
import RaftPOSIX
import Testing

@testable import RaftControl
@testable import RaftControlKit
@testable import raftctl

/// Runs `raftctl`, and returns its notices, its output, and its exit status if that is not 0.
func transcript(of words: [String]) -> String {
    let output = CapturedOutput()
    var ending = ""
    do {
        let status = try Raftctl.runCommand(words, on: output.console)
        if status != .done { ending = "exit \(status.rawValue)" }
    } catch {
        ending = "exit \(RaftPOSIX.ExitStatus(error).rawValue): \(error)"
    }
    return (output.errorText + output.text + ending).split(separator: "\n").joined(separator: "\n")
}

/// Parses a space-separated command line of `raftctl`.
func commandContext(_ line: String, on output: CapturedOutput = .init()) throws -> CommandContext {
    let words = line.split(separator: " ").map(String.init)
    guard case .run(let arguments) = try Raftctl.syntax.parse(words) else {
        throw UsageError("it only prints something")
    }
    return try CommandContext(arguments, of: Raftctl.syntax, output.console)
}

extension String {
    /// Replaces the durations that a command has measured by `T`.
    var withoutDurations: String {
        replacing(/(over in|moved in|answers in|over within) \d+(\.\d)? m?s/) { "\($0.1) T" }
    }

    /// The last line.
    var lastLine: String { String(split(separator: "\n").last ?? "") }
}
