internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import RaftClient
internal import RaftWire

extension Flag {
    fileprivate static let here = Flag(
        "--here", .optional("ID"),
        "print nothing; exit with 0 only if this machine's peer holds the lease")

    fileprivate static let running = Flag(
        "--running", "with --here, also require that the service is running")
}

extension Command {
    /// The `raftctl leader` command, which prints the leader, or with `--here` tests whether this
    /// machine's peer leads.
    package static let leader = Command(
        syntax: CommandSyntax(
            "leader", "show the leader that a majority agrees on",
            explanation: """
                Prints the id and the address of the leader that a majority agrees on. If there is
                none, it prints nothing on standard output and exits with 1.

                Use --here to run a job on one machine only, even though it is in every machine's
                crontab. The command then prints nothing, and exits with 0 only if this machine's
                peer leads and holds the lease. This works even if the other peers cannot be
                reached. This machine's peer is the one that has an address of this machine, unless
                you give an ID.
                """,
            flags: [.here, .running],
            examples: [
                "raftctl leader",
                "*/5 * * * * raftctl leader --here --config /etc/raft/cluster.json && /usr/bin/job",
            ])
    ) { context in
        let arguments = context.arguments
        let client = try context.makeClient()
        guard arguments.has(.here) || !arguments.has(.running) else {
            throw arguments.usageError("--running needs --here")
        }
        guard arguments.has(.here) else {
            let view = try client.fetchClusterView(until: context.deadline) {
                $0.agreement.agreedLeader != nil
            }
            guard let agreedLeader = view.agreement.agreedLeader else {
                throw CommandError(try context.healthSummary(of: view, client))
            }
            try context.printLeader(agreedLeader, client)
            return .done
        }
        if let id = try context.peerID(from: .here, client) { client.designateLocalPeer(id) }
        let (found, view) = try client.leaderPreferringLocalPeer(until: context.deadline)
        guard let leader = found?.leader else {
            throw CommandError(try context.healthSummary(of: view, client))
        }
        // Print nothing if a peer on another machine leads, because cron would email any output.
        guard try client.localPeerIndices().contains(where: { view.peers[$0].id == leader }),
            let report = view.report(of: leader), report.holdsLease
        else { return .no }
        if arguments.has(.running), report.command?.state != .running { return .no }
        guard try client.askWhetherPeerHasLease(leader, until: context.deadline) else { return .no }
        return .done
    }
}
