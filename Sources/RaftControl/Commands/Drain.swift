internal import CommandLine
internal import POSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

extension Command {
    static let drain = Command(
        syntax: CommandSyntax(
            "drain", "keep a peer from leading until undrain",
            explanation: """
                Tells this machine's peer, or peer ID, not to lead until raftctl undrain, even after a
                restart. If it leads, it hands over first. If no other peer wants to lead, it
                continues to lead. A drained peer still votes.

                Without --timeout, this waits as long as the peer's command takes to end. Exits with
                1 if the peer refuses, or still leads. This needs the key file. If the cluster has no
                keys, run it on the peer's own machine.
                """,
            operands: [.init("ID", isOptional: true)],
            examples: ["raftctl drain && apt-get upgrade", "raftctl drain 2 --timeout 5000"])
    ) { context in
        var client = try context.connect()
        return try Draining(context: context, id: context.peer(&client)).drain(&client)
    }

    static let undrain = Command(
        syntax: CommandSyntax(
            "undrain", "let a drained peer lead again",
            explanation: """
                Takes back raftctl drain, for this machine's peer or for peer ID.
                """,
            operands: [.init("ID", isOptional: true)], examples: ["raftctl undrain 2"])
    ) { context in
        var client = try context.connect()
        return try Draining(context: context, id: context.peer(&client)).undrain(&client)
    }
}

/// Drains or undrains a peer.
private struct Draining {
    let context: CommandContext
    let id: NodeID

    func drain(_ client: inout ClusterClient) throws -> ExitStatus {
        let report = try client.demand(.drain, of: id, context)
        guard report.leader == id else { return try say("is drained", report) }
        guard let found = try client.successor(of: id, context, where: { $0.leader != id }) else {
            throw NegativeOutcome(
                "peer \(id) is drained, and leads on until it can hand over: no other peer took "
                    + "over within \(context.elapsed.inWords); see raftctl state")
        }
        return try say("is drained; \(found)")
    }

    func undrain(_ client: inout ClusterClient) throws -> ExitStatus {
        try say("may lead", try client.demand(.undrain, of: id, context))
    }

    private func say(_ words: String, _ report: TransferReport) throws -> ExitStatus {
        try say(words + (report.leader.map { "; peer \($0) leads term \(report.term)" } ?? ""))
    }

    private func say(_ words: String) throws -> ExitStatus {
        try context.console.write("peer \(id) \(words)\n")
        return .done
    }
}

extension CommandContext {
    /// The peer that the command line names, otherwise the only peer of this machine.
    fileprivate func peer(_ client: inout ClusterClient) throws -> NodeID {
        let named = try arguments.operands.first.map { try id($0, in: client.configuration) }
        let ids = try peersHere(
            &client, named: named, by: "raftctl \(arguments.command ?? "drain") ID")
        guard ids.count == 1 else {
            throw UsageError(
                "\(ids.asPeers) have an address of this machine: name one of them",
                command: arguments.command)
        }
        return ids[0]
    }
}
