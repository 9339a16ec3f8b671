internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

// Requests that change something: Transfer, Drain, Undrain, Vouch.
extension CommandContext {
    /// Waits for the successor of a peer that was asked to hand off.
    ///
    /// Without `--timeout`, it waits for as long as the peer's command takes to end.
    func successor(_ client: ClusterClient, where isWanted: (Leadership) -> Bool) throws
        -> Leadership?
    {
        var patience = Patience(self, while: [.stopping])
        return try patience.leader(of: client) { found, _ in isWanted(found) }.leadership
    }

    /// Sends a peer a request for a change, once, and returns the reply.
    func ask(_ query: Query, of id: NodeID, _ client: ClusterClient) throws -> TransferReport {
        try ask(query, of: id, client) { $0.transferReport }
    }

    /// The state of a peer, which must answer.
    func state(of id: NodeID, _ client: ClusterClient) throws -> StateReport {
        try ask(.state, of: id, client) { reply in
            if case .state(let report) = reply { report } else { nil }
        }
    }

    private func ask<Answer>(
        _ query: Query, of id: NodeID, _ client: ClusterClient, expecting answer: (Reply) -> Answer?
    ) throws -> Answer {
        guard let index = client.index(of: id) else {
            preconditionFailure("peer \(id) is in the file")
        }
        let replies = try client.replies(to: query, ofPeersAt: [index], until: deadline)
        if let last = replies[index].replies.last, let report = answer(last.reply) { return report }
        if let reason = replies[index].unreachable {
            throw CommandError("peer \(id) cannot be asked: \(reason)")
        }
        if let path = client.configuration.keyFile, !client.isSigning {
            throw CommandError(
                "peer \(id) obeys only those who have the key, and \(path.printable) cannot be read"
            )
        }
        throw CommandError(
            "peer \(id) did not answer within \(timeout.inWords); see raftctl state, and try "
                + "again with a longer --timeout")
    }

    /// Sends a peer a request for a change, once, which the peer must accept.
    func demand(_ query: Query, of id: NodeID, _ client: ClusterClient) throws -> TransferReport {
        let report = try ask(query, of: id, client)
        guard report.isAccepted else { throw client.refusal(report, of: id, "refuses") }
        return report
    }
}

extension ClusterClient {
    /// The error for a rejected request: the reason, and on which machine to repeat the command.
    func refusal(_ report: TransferReport, of id: NodeID, _ words: String) -> CommandError {
        let host = configuration.peer(id)?.address.host ?? "-"
        return CommandError("peer \(id) \(words): \(report.refusal(at: host))")
    }
}

extension TransferReport {
    /// Why the peer on this host has rejected a request, and where it would accept the request.
    func refusal(at host: String) -> String {
        let place = reason == Self.notLocal ? "; run this on \(host), its machine" : ""
        return (reason?.printable ?? "it gives no reason") + place
    }
}
