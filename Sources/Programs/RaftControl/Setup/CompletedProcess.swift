internal import Raft
internal import RaftCommandLine
internal import RaftPOSIX

/// A completed run of an external program, such as `systemctl`, that a setup command has started.
struct CompletedProcess {
    let exit: ChildExit
    let output: String

    var hasSucceeded: Bool { exit == .status(0) }

    /// The environment variables that systemd gives to a unit.
    ///
    /// With them, a setup command finds the same programs as the peer's unit will.
    private static let environment = Environment([
        "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8",
    ])

    /// Runs a program and waits for it to exit, collecting both its standard output and its
    /// standard error in `output`.
    init(_ program: String, _ arguments: [String]) throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        var child = try Self.startChildProcess(
            program, arguments, writingOutputTo: pipe.takeWriter())
        output = String(systemBytes: try reader.readToEnd())
        exit = try child.wait()
    }

    private static func startChildProcess(
        _ program: String, _ arguments: [String],
        writingOutputTo writer: consuming FileDescriptor
    ) throws -> ChildProcess {
        try writer.makeBlocking()
        var launch = launchSettings(program, arguments)
        launch.standardOutput = writer.rawValue
        launch.standardError = writer.rawValue
        let child = try ChildProcess(launch)
        _ = consume writer
        return child
    }

    /// Returns the settings for launching a program in the environment of a systemd unit.
    ///
    /// The program is terminated if `raftctl` dies.
    static func launchSettings(_ program: String, _ arguments: [String]) -> LaunchConfiguration {
        // The shell searches for the program in the unit's PATH, which may be longer than the
        // caller's.
        LaunchConfiguration(
            "/bin/sh", ["-c", #"cd / && exec "$@""#, "sh", program] + arguments,
            environment: environment, diesWithParent: true)
    }

    /// The program's output, joined into a single line.
    var singleLineOutput: String { output.split(separator: "\n").joined(separator: " ") }
}

/// Runs `systemctl` and returns its output, or throws an error if it fails.
@discardableResult
func runSystemctl(_ arguments: String...) throws -> String {
    let run = try CompletedProcess("systemctl", arguments)
    guard run.hasSucceeded else {
        throw CommandError("systemctl \(arguments.joined(separator: " ")): \(run.singleLineOutput)")
    }
    return run.output
}

/// Runs a shell command and returns its output as a single line, or throws an error if it fails.
@discardableResult
func runInShell(_ command: String) throws -> String {
    let run = try CompletedProcess("sh", ["-c", command])
    guard run.hasSucceeded else { throw CommandError("\(command): \(run.singleLineOutput)") }
    return run.singleLineOutput
}
