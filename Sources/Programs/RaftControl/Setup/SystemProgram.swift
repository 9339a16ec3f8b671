internal import Raft
internal import RaftCommandLine
internal import RaftPOSIX

/// The outcome of a program that sets up this machine, such as `systemctl`.
struct SystemProgram {
    let hasSucceeded: Bool
    let output: String

    /// The environment of a unit, so that a check finds the programs that the unit will find.
    private static let environment = Environment([
        "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8",
    ])

    /// Runs a program to its end; its standard error counts as output.
    init(_ program: String, _ arguments: [String]) throws {
        var pipe = try Pipe()
        let reader = pipe.takeReader()
        var child = try Self.start(program, arguments, into: pipe.takeWriter())
        var bytes: [UInt8] = []
        while let more = try reader.nextBytes() { bytes += more }
        output = String(systemBytes: bytes)
        hasSucceeded = try child.wait() == .status(0)
    }

    private static func start(
        _ program: String, _ arguments: [String],
        into writer: consuming FileDescriptor
    ) throws -> ChildProcess {
        try writer.makeBlocking()
        var launch = launch(program, arguments)
        launch.standardOutput = writer.rawValue
        launch.standardError = writer.rawValue
        let child = try ChildProcess(launch)
        _ = consume writer
        return child
    }

    /// A program in the environment of a unit, which ends if this process is interrupted.
    static func launch(_ program: String, _ arguments: [String]) -> Launch {
        // The shell looks for the program in the unit's PATH, which may be longer than the caller's.
        Launch(
            "/bin/sh", ["-c", #"cd / && exec "$@""#, "sh", program] + arguments,
            environment: environment, diesWithParent: true)
    }

    /// The output on one line.
    var summary: String { output.split(separator: "\n").joined(separator: " ") }
}

/// Runs `systemctl`, which has to succeed, and returns its output.
@discardableResult
func systemctl(_ arguments: String...) throws -> String {
    let run = try SystemProgram("systemctl", arguments)
    guard run.hasSucceeded else {
        throw CommandError("systemctl \(arguments.joined(separator: " ")): \(run.summary)")
    }
    return run.output
}

/// Runs a shell command, which has to succeed, and returns its output on one line.
@discardableResult
func shell(_ command: String) throws -> String {
    let run = try SystemProgram("sh", ["-c", command])
    guard run.hasSucceeded else { throw CommandError("\(command): \(run.summary)") }
    return run.summary
}
