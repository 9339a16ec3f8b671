internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX

extension Command {
    /// The `raftctl completions` command, which prints a tab-completion script for bash, zsh or
    /// fish.
    package static let completions = Command(
        syntax: CommandSyntax(
            "completions", "print a tab completion script for your shell",
            explanation: """
                Prints a script that lets your shell complete the commands and options of raftctl
                when you press Tab.
                """,
            operands: [.init("a shell", choices: Shell.allCases.map(\.rawValue))],
            excluding: [.configuration, .cluster, .keyFile, .timeout, .json],
            examples: [
                "raftctl completions bash > ~/.local/share/bash-completion/completions/raftctl",
                "raftctl completions zsh > ~/.zfunc/_raftctl",
                "raftctl completions fish > ~/.config/fish/completions/raftctl.fish",
            ])
    ) { context in
        let shell = context.arguments.operands.first.flatMap(Shell.init(rawValue:))
        guard let shell else { preconditionFailure("the syntax takes only shells") }
        try context.console.write(context.program.completions(shell))
        return .done
    }
}
