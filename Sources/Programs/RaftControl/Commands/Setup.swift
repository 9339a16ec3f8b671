internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftPOSIX

// These commands help to set up a machine, and do not contact any peer.
extension Command {
    /// The `raftctl keygen` command, which prints a new random key for the key file.
    static let keygen = Command(
        syntax: CommandSyntax(
            "keygen", "print a new random key for the key file",
            explanation: """
                Prints a new random key, as one line for the file that "keyFile" names in
                cluster.json. Anybody who can read that file can impersonate any peer, so make it
                readable only by the user that runs raftd.
                """,
            excluding: [.configuration, .cluster, .keyFile, .timeout, .json],
            examples: ["(umask 077; raftctl keygen > cluster.key)"])
    ) { context in
        // A peer usually reads its key file as a member of the file's group.
        context.console.restrictOutputFile(.ownerAndGroup)
        try context.console.write(KeyFile.randomKeyLine())
        return .done
    }

    /// The `raftctl completions` command, which prints a tab-completion script for bash, zsh or
    /// fish.
    static let completions = Command(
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
        try context.console.write(Raftctl.syntax.completions(shell))
        return .done
    }
}

extension KeyFile {
    /// Generates a random key, and returns it as a line for the key file.
    static func randomKeyLine() -> String {
        formatKey((0..<Key.byteCount).map { _ in UInt8.random(in: .min ... .max) }) + "\n"
    }
}
