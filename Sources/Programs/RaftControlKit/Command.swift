package import RaftCommandLine
internal import RaftConfiguration
package import RaftPOSIX
internal import RaftResources
package import RaftStore

/// A subcommand of `raftctl`, such as `state` or `update`, with its syntax and the code that runs
/// it.
package struct Command: Sendable {
    package let syntax: CommandSyntax
    /// Carries out the command, and returns its exit status.
    package let run: @Sendable (CommandContext) throws -> ExitStatus

    package init(
        syntax: CommandSyntax, run: @escaping @Sendable (CommandContext) throws -> ExitStatus
    ) {
        self.syntax = syntax
        self.run = run
    }
}

extension ExitStatus {
    /// Creates the exit status for a command that has thrown the given error.
    package init(_ error: any Error) {
        switch error {
        case let error as CommandError: self = error.status
        case is UsageError: self = .usage
        case let problem as StoreProblem: self.init(problem)
        case is ConfigurationError, is ResourceError: self = .badConfiguration
        case _: self = .systemCallFailed
        }
    }

    /// Creates the exit status for a command that has failed with the given store error.
    package init(_ problem: StoreProblem) {
        self =
            switch problem.kind {
            case .notFound, .conflict: .no
            case .badRequest, .methodNotAllowed, .tooLarge: .usage
            case .full: .full
            case .busy, .unknown: .tryAgain
            case .fenced, .standby, .forbidden: .forbidden
            }
    }
}

/// An error that ends a command with a message for the user and an exit status.
///
/// The default status is 1, which stands for a negative result, such as a cluster without a leader.
package struct CommandError: Error, CustomStringConvertible {
    package let description: String
    package let status: ExitStatus

    /// Lines that are printed below the description, such as the items of a list.
    package let details: [String]

    package init(_ description: String, details: [String] = [], status: ExitStatus = .no) {
        self.description = description
        self.details = details
        self.status = status
    }
}

// The flags that commands of several modules share.
extension Flag {
    package static let configuration = Flag(
        "--config", .file, "the cluster file, which lists the peers")
    package static let cluster = Flag(
        "--cluster", .required("NAME"), "short for --config /etc/raft/NAME.json")
    package static let keyFile = Flag(
        "--key-file", .file,
        "the file with the cluster's keys (default: the one that the configuration names)")
    package static let timeout = Flag(
        "--timeout", .required("TIME"),
        "how long to wait for an answer, such as 5s; a number alone is in milliseconds (default "
            + "500ms; longer for commands that wait for an election or the service)")
    package static let json = Flag("--json", "print JSON, for programs")

    /// The flag that applies a command to every cluster on this machine.
    package static let all = Flag(
        "--all", "apply to every cluster in /etc/raft, or in the directory that --config names")
}
