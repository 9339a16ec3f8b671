internal import RaftCommandLine
package import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import Raft

extension Command {
    /// The `raftctl lead` command, which blocks until the local peer holds the leader's lease.
    ///
    /// A standby instance of the service runs it before taking over. The command prints the term,
    /// which the service can use as a fencing token.
    package static let lead = Command(
        syntax: CommandSyntax(
            "lead", "from inside the service: wait for the lease, and print the term",
            explanation: """
                Lets a service that runs under raftd --standby wait for its turn. The service runs
                this command once it has warmed up. The command waits, without a time limit, until
                this peer holds the leader's lease, which means that no other peer can run the
                service. It then prints the term, which the service can use as a fencing token.
                Without --standby, it prints the term at once.

                Exits with 77 if raftd refuses or closes its socket, and with 64 if it is not run
                from a command that raftd has started.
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
