internal import Raft
internal import RaftCommandLine
package import RaftClient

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

    package static func setup(_ arguments: String..., on machine: Machine = .this) -> Self {
        Self(program: .setup, arguments: arguments, machine: machine)
    }

    static func script(_ path: String, _ arguments: String..., peers: [NodeID] = []) -> Self {
        Self(program: .script(path), arguments: arguments + peers.map(\.description))
    }

    static func journal(of units: [String]) -> Self {
        Self(program: .journalctl, arguments: units.flatMap { ["-u", $0] }, machine: .mentioned)
    }

    static let kernelLog = Self(program: .journalctl, arguments: ["-k"], machine: .mentioned)

    static let raftdCheck = Self(program: .raftd, arguments: ["--check"], machine: .mentioned)

    /// Returns the arguments, followed by `options` if the command needs them to find its cluster.
    func words(selecting options: [String]) -> [String] {
        arguments + (program == .raftctl || program == .raftd ? options : [])
    }

    /// Returns the command line for a shell, with the options that select the cluster.
    ///
    /// `raftctl` is that program's name or path, and is already quoted.
    package func text(selecting options: [String], raftctl: String) -> String {
        let name =
            switch program {
            case .raftctl: raftctl
            case .setup: "raftctl"
            case .raftd: "raftd"
            case .journalctl: "journalctl"
            case .script(let path): path
            }
        let line = ([name] + words(selecting: options).map(\.quotedForPasting)).joined(
            separator: " ")
        guard case .remote(let host) = machine else { return line }
        return "ssh \(host.shellQuoted) \(line)"
    }
}

extension ClusterView {
    /// Returns a command line that acts on this cluster, on the machine where it is to be run.
    package func text(of command: AdvisedCommand) -> String {
        command.text(selecting: options(for: command), raftctl: raftctlCommand)
    }

    func options(for command: AdvisedCommand) -> [String] {
        switch (command.machine, command.program) {
        case (.this, _): selectingOptions
        // The other machine may have a second cluster, even if this one has not.
        case (_, .raftctl): isInstalled ? ["--cluster", cluster] : selectingOptions
        default: isInstalled ? ["--config", fileName] : []
        }
    }
}
