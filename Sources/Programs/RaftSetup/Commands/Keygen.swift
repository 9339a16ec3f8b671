internal import RaftAuthentication
internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX

extension Command {
    /// The `raftctl keygen` command, which prints a new random key for the key file.
    package static let keygen = Command(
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
}

extension KeyFile {
    /// Generates a random key, and returns it as a line for the key file.
    static func randomKeyLine() -> String {
        formatKey((0..<Key.byteCount).map { _ in UInt8.random(in: .min ... .max) }) + "\n"
    }
}
