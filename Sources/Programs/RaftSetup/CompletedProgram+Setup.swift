internal import RaftControlKit
internal import RaftPOSIX

// The setup commands run programs such as `systemctl` as a unit would.
extension CompletedProgram {
    var hasSucceeded: Bool { exit == .status(0) }

    /// The environment variables that systemd gives to a unit.
    ///
    /// With them, a setup command finds the same programs as the peer's unit will.
    private static let environment = Environment([
        "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8",
    ])

    /// Runs a program and waits for it to exit, collecting both its standard output and its
    /// standard error in `output`.
    init(running program: String, _ arguments: [String]) throws {
        try self.init(Self.launchSettings(program, arguments), mergesStreams: true)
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
    let run = try CompletedProgram(running: "systemctl", arguments)
    guard run.hasSucceeded else {
        throw CommandError("systemctl \(arguments.joined(separator: " ")): \(run.singleLineOutput)")
    }
    return run.output
}

/// Runs a shell command and returns its output as a single line, or throws an error if it fails.
///
/// The error has the command's output, after `errorPrefix` or else after the command itself.
@discardableResult
func runInShell(_ command: String, errorPrefix: String? = nil) throws -> String {
    let run = try CompletedProgram(running: "sh", ["-c", command])
    if run.hasSucceeded { return run.singleLineOutput }
    throw CommandError((errorPrefix ?? "\(command): ") + run.singleLineOutput)
}
