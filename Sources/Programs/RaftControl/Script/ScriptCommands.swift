package import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX

/// The commands of `raftctl run-cluster`, which read cluster files and query the peers for
/// `run-cluster.sh`.
///
/// They print words and lines that a shell can read, so the script needs no JSON parser. They have
/// a syntax of their own, which keeps them out of the help, the manual page and the completions of
/// `raftctl`. The script builds `raftctl` from its own checkout, so the two may change together.
package enum ScriptCommands {
    /// The first argument of `raftctl` that selects these commands.
    package static let name = "run-cluster"

    package static let commands: [Command] =
        [.describePeers, .planChange, .applyFile, .chooseData, .suggestOtherFailover]
        + [.awaitFirstLeader, .awaitAgreement, .awaitService]
        + [.findFollower, .listMembers, .listAddresses, .lastElection, .servePage]

    package static let syntax = ProgramSyntax(
        "raftctl \(name)", "work for run-cluster.sh",
        explanation: "Only run-cluster.sh uses these commands, and they may change at any time.",
        flags: [.configuration, .timeout, .script], commands: commands.map(\.syntax),
        needsCommand: true, sections: [], examples: ["raftctl \(name) follower"])
}

extension Flag {
    fileprivate static let script = Flag(
        "--script", .file, "how the user calls run-cluster.sh, for the advice in an error")
}

extension Command {
    /// Creates a command for `run-cluster.sh`, which prints the lines that `run` returns.
    init(
        forScript name: String, _ summary: String, flags: [Flag] = [],
        run: @escaping @Sendable (CommandContext) throws -> [String]
    ) {
        let syntax = CommandSyntax(name, summary, explanation: summary, flags: flags, examples: [])
        self.init(syntax: syntax) { context in
            try context.console.write(try run(context).flatMap { ($0 + "\n").systemBytes })
            return .done
        }
    }
}

extension CommandContext {
    /// The command with which the user runs `run-cluster.sh`.
    var script: String { arguments.value(.script) ?? "./run-cluster.sh" }
}
