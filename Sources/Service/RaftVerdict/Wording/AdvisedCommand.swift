internal import RaftCommandLine

/// A command that a message tells the operator to run.
///
/// As a value, it can be given to the program's real parser in a test, and is printed in one place.
package struct AdvisedCommand: Hashable, Sendable {
    package enum Program: Hashable, Sendable {
        /// `raftctl`, with a command whose cluster is chosen by the options.
        case raftctl
        /// `raftctl`, with a command such as `update`, which has the cluster's name as an operand.
        case setup
        case raftd
        case journalctl
        /// `run-cluster.sh`, at a path that is already quoted for a shell.
        case script(String)
    }

    /// Where a command is to be run.
    package enum Machine: Hashable, Sendable {
        /// The machine on which the message is printed.
        case this
        /// A machine that the words around the command name, as in "run it there".
        case mentioned
        /// A host that the command reaches with `ssh`.
        case remote(String)
    }

    package let program: Program

    /// The arguments, without quotes.
    package let arguments: [String]
    package var machine = Machine.this

    package static func raftctl(_ arguments: [String], on machine: Machine = .this) -> Self {
        Self(program: .raftctl, arguments: arguments, machine: machine)
    }

    package static func raftctl(_ arguments: String..., on machine: Machine = .this) -> Self {
        raftctl(arguments, on: machine)
    }

    static func setup(_ arguments: String..., on machine: Machine = .this) -> Self {
        Self(program: .setup, arguments: arguments, machine: machine)
    }

    static func script(_ path: String, _ arguments: String...) -> Self {
        Self(program: .script(path), arguments: arguments)
    }

    static func journal(of unit: String) -> Self {
        Self(program: .journalctl, arguments: ["-u", unit], machine: .mentioned)
    }

    static let raftdCheck = Self(program: .raftd, arguments: ["--check"], machine: .mentioned)

    /// The command line for a shell.
    package var text: String {
        let name =
            switch program {
            case .raftctl, .setup: "raftctl"
            case .raftd: "raftd"
            case .journalctl: "journalctl"
            case .script(let path): path
            }
        let line = ([name] + arguments.map(\.shellQuoted)).joined(separator: " ")
        guard case .remote(let host) = machine else { return line }
        return "ssh \(host.shellQuoted) \(line)"
    }
}
