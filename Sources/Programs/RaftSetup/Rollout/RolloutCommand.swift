internal import RaftCommandLine

/// One step of a rollout as a shell command, which the operator pastes or `Rollout` runs.
struct RolloutCommand: Equatable {
    /// The machine on which the command runs, or `nil` for this one.
    var host: String?

    /// The command, with its words quoted for the shell of that machine.
    var text: String

    /// The cluster whose invitation the command reads from this machine, if it reads one.
    var invitingCluster: String?

    /// Whether the command only waits, so that it does no harm beside a later rollout.
    var onlyWaits = false

    /// Whether `Rollout` shows the output of a success too.
    var showsOutput = false

    /// The command as the operator would type it on this machine.
    var line: String {
        let isPlain = text.split(separator: " ").map(String.init).allSatisfy {
            $0.shellQuoted == $0
        }
        return line { "ssh \($0.shellQuoted) \(isPlain ? text : text.shellQuoted)" }
    }

    /// Returns the command for this machine's shell, in which `remote` reaches another host.
    func line(remote: (_ host: String) -> String) -> String {
        let source = invitingCluster.map { "raftctl invite \($0) | " } ?? ""
        return source + (host.map(remote) ?? text)
    }
}

extension RolloutCommand {
    /// Returns the command that sends this machine's files to another one.
    static func invite(_ host: String?, to cluster: String, flags: [Flag] = []) -> RolloutCommand {
        let text = (["raftctl join"] + flags.map(\.name)).joined(separator: " ")
        return RolloutCommand(host: host, text: text, invitingCluster: cluster)
    }

    /// Returns a command of this machine's `raftctl` for a cluster.
    static func raftctl(_ arguments: String, for cluster: String) -> RolloutCommand {
        RolloutCommand(text: "raftctl --cluster \(cluster) \(arguments)")
    }

    /// Returns a command of this machine's `raftctl` that waits for a cluster.
    static func waiting(_ arguments: String, for cluster: String) -> RolloutCommand {
        var command = raftctl(arguments, for: cluster)
        command.onlyWaits = true
        return command
    }
}
