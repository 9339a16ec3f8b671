internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

extension Command {
    /// The `raftctl state` command, which shows how each peer sees the cluster.
    package static let state = Command(
        syntax: CommandSyntax(
            "state", "show how each peer sees the cluster",
            explanation: """
                Shows how each peer sees the cluster, with one row for each peer. LEASE is "held" if
                no other peer can run the service at the moment. LOG is the index and the term of
                the last entry in the Raft log. COMMIT is the last entry that a majority has saved,
                and SNAPSHOT is the last one in the peer's snapshot.

                Below the table, each finding has a line that says what to do next. The last line
                says where the service runs, or who leads, and how many more peers the cluster can
                lose. On a terminal, long lines wrap, and columns that do not fit continue below the
                table, or are left out if they show nothing unusual.

                Exits with 0 if a majority of the members, including the leader, name the same
                leader in the same term, and no peer belongs to another cluster with the same name.
                To check also that the service runs and that all peers have the same cluster.json,
                use raftctl check.

                With --all, it shows a row for each service and a column for each machine, and exits
                with 0 only if every cluster meets these conditions.
                """,
            flags: [.all],
            examples: ["raftctl state", "raftctl state --json --config /etc/raft/cluster.json"])
    ) { context in
        let view = try context.fetchClusterView()
        let console = context.console
        try context.write(
            json: view.json, lines: view.tableLines(console.paint, width: console.width))
        return view.verdict.hasOneLeader ? .done : .no
    }
}

extension CommandContext {
    /// Queries every peer for its state, and returns the view that `raftctl state` prints.
    func fetchClusterView() throws -> ClusterView {
        // Asking for the lease delays the next leader. So ask only for JSON output, whose readers
        // are programs that may rely on the lease.
        let client = try makeClient()
        var view =
            isJSON
            ? try client.fetchClusterView(asking: .lease, until: deadline)
            : try client.pollClusterHealth(until: deadline) { $0.pathFindings.isEmpty }.view
        try client.fetchMembershipChangeBlocker(into: &view, until: .now + timeout)
        view.localPeers = client.localPeers
        return addingDiagnosticDetails(to: view)
    }
}
