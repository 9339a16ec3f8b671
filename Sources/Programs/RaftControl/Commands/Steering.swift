internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftWire

// These helpers send control requests, such as transfer, drain, undrain and vouch, to a single
// peer.
extension CommandContext {
    /// Waits for a new leader that satisfies `isWanted`, after the old leader was asked to hand
    /// over.
    ///
    /// Unless `--timeout` is given, the wait is extended for as long as the old leader's service
    /// takes to stop. Returns `nil` if the time runs out.
    func waitForSuccessor(_ client: ClusterClient, where isWanted: (LeaderAndTerm) -> Bool) throws
        -> LeaderAndTerm?
    {
        var waitLimit = ExtendableDeadline(self, while: [.stopping])
        return try waitLimit.waitForLeader(using: client) { found, _ in isWanted(found) }.leadership
    }

    /// Sends one control request to a peer, and returns its reply, which may be a refusal.
    func sendControlRequest(_ query: Query, to id: NodeID, _ client: ClusterClient) throws
        -> ControlReply
    {
        try sendQuery(query, to: id, client) { $0.controlReply }
    }

    /// Queries one peer for its state, and throws if it does not reply.
    func fetchState(of id: NodeID, _ client: ClusterClient) throws -> StateReport {
        try sendQuery(.state, to: id, client) { reply in
            if case .state(let report) = reply { report } else { nil }
        }
    }

    /// Sends a query to one peer, and returns the result of applying `extract` to the reply.
    ///
    /// If there is no usable reply, the error explains the most likely cause.
    private func sendQuery<Answer>(
        _ query: Query, to id: NodeID, _ client: ClusterClient,
        extracting extract: (Reply) -> Answer?
    ) throws -> Answer {
        guard let index = client.index(of: id) else {
            preconditionFailure("peer \(id) is in the file")
        }
        let replies = try client.fetchReplies(to: query, ofPeersAt: [index], until: deadline)
        if let last = replies[index].replies.last, let report = extract(last.reply) {
            return report
        }
        let address = client.configuration.peers[index].address
        if let reason = replies[index].unreachable {
            throw CommandError("peer \(id) cannot be asked: \(reason.description(at: address))")
        }
        if let path = client.configuration.keyFile, !client.isSigning {
            throw CommandError(
                "peer \(id) accepts this command only with the cluster's key, and \(path.printable) cannot be read"
            )
        }
        throw CommandError(
            "peer \(id) did not answer within \(timeout.inWords); see \(client.configuration.raftctl("state")), and try "
                + "again with a longer --timeout")
    }

    /// Sends one control request to a peer and returns its reply, or throws if the peer refuses.
    func sendAndThrowIfRefused(_ query: Query, to id: NodeID, _ client: ClusterClient) throws
        -> ControlReply
    {
        let reply = try sendControlRequest(query, to: id, client)
        guard reply.isAccepted else { throw client.refusalError(reply, from: id, "refuses") }
        return reply
    }
}

extension ClusterClient {
    /// Returns the error for a control request that a peer has refused.
    ///
    /// `verb` describes the refusal in the message, as in "peer 2 does not hand over".
    func refusalError(_ reply: ControlReply, from id: NodeID, _ verb: String) -> CommandError {
        let host = presentAddress(of: id)?.host ?? "-"
        return CommandError("peer \(id) \(verb): \(reply.refusalMessage(peerHost: host))")
    }
}

extension ControlReply {
    /// Returns the peer's reason for refusing a request.
    ///
    /// If the peer accepts such requests only from its own machine, the text tells the user to run
    /// the command on `host`.
    func refusalMessage(peerHost host: String) -> String {
        let advice = code == .notLocal ? "; run this on \(host), its machine" : ""
        return (reason?.printable ?? "it gives no reason") + advice
    }
}
