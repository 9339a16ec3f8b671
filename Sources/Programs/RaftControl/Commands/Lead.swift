internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
internal import Raft

extension Command {
    /// The `raftctl lead` command, which blocks until the local peer holds the leader's lease.
    ///
    /// A standby instance of the service runs it before taking over. The command prints the term,
    /// which the service can use as a fencing token.
    static let lead = Command(
        syntax: CommandSyntax(
            "lead", "in the guarded command: wait for the lease, and print the term",
            explanation: """
                Under raftd --standby, the command runs this when it is warm. It waits without a limit
                until this peer holds the lease, and prints the term, which is the fencing token. Without
                --standby, it prints the term at once.

                Exits with 77 if raftd refuses or closes its socket, and with 64 outside a guarded command.
                """,
            excluding: [.timeout],
            examples: ["term=$(raftctl lead) || exit"])
    ) { context in
        guard let path = Environment.inherited["RAFT_SOCKET"], !path.isEmpty else {
            throw context.arguments.usageError(
                "lead works only in a command that raftd has started: RAFT_SOCKET is not set")
        }
        let term = try SocketStore(path: path, timeout: context.storeTimeout).waitForLease()
        try context.write(
            json: JSONWriter.objectLine { $0.write(term.number, "term") }, lines: ["\(term)"])
        return .done
    }
}
