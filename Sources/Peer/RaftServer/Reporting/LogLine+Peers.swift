package import Raft

extension RaftNode {
    /// Why this peer does not start elections, and what the operator can do about it.
    ///
    /// The value is `nil` if the peer does start elections.
    fileprivate var electionBlocker: (reason: String, remedy: String)? {
        if !membership.contains(id) { return ("is not a member", "see raftctl members") }
        if membership.priority(of: id) == 0 { return ("has priority 0", "start the others") }
        return isDrained ? ("is drained", "start the others, or use raftctl undrain \(id)") : nil
    }

    /// Why this peer wins no election although a majority answers, as far as it can tell.
    fileprivate var missingVotesExplanation: String {
        if let abstention {
            let wait = awaitedPeers.isEmpty ? "" : "; it waits for \(awaitedPeers.asPeers)"
            return "this one may not vote, because \(abstention)\(wait)"
        }
        // A refusal does not carry its reason.
        let votes =
            peersRefusingPreVote.isEmpty
            ? "too few votes" : "no vote from \(peersRefusingPreVote.asPeers)"
        return "this one gets \(votes); see raftctl state"
    }
}

extension LogLine {
    static func nameLookupFailed(
        _ peer: NodeID, _ address: String, _ reason: String, using remembered: SocketAddress?
    ) -> LogLine {
        let problem =
            remembered.map {
                "cannot be looked up: \(reason); using \($0.hostText), where it last answered"
            } ?? "has no address yet: \(reason); retrying"
        return LogLine(
            .warning, "nameUnknown",
            [.otherPeer(peer), .text("address", address), .detail(reason)],
            "peer \(peer) at \(address) \(problem)")
    }

    static func nameResolved(
        _ peer: NodeID, _ address: String, _ endpoints: [SocketAddress]
    ) -> LogLine {
        let hosts = endpoints.map(\.hostText).joined(separator: ", ")
        return LogLine(
            .info, "nameResolved",
            [.otherPeer(peer), .text("address", address), .text("hosts", hosts)],
            "peer \(peer) at \(address) has the address \(hosts)")
    }

    /// Reports that a peer's datagrams come from a different port than the configured one.
    ///
    /// The datagram does not show whether the port was mistyped, or a router has changed it.
    static func portChanged(
        of peer: NodeID, _ settings: ServerSettings, to source: SocketAddress, _ hasKeys: Bool
    ) -> LogLine {
        let port = settings.address(of: peer)?.split(separator: ":").last ?? "its own"
        let reaction = hasKeys ? "is answered there if its signature is right" : "is ignored"
        let remedy =
            hasKeys
            ? ""
            : ". If its container was replaced, run this on its machine: "
                + "conntrack -D -p udp --dport \(port)"
        return LogLine(
            .warning, "portChanged", [.otherPeer(peer), .text("source", "\(source)")],
            "peer \(peer) sends from port \(source.port), not \(port), and \(reaction). "
                + "Check that all peers have the same port for it. If they do, a router (NAT, a "
                + "published container port) may have changed it\(remedy)")
    }

    static func configurationMismatch(_ peer: NodeID, _ difference: String) -> LogLine {
        LogLine(
            .error, "otherConfiguration", [.otherPeer(peer), .detail(difference)],
            "peer \(peer) has another cluster.json: \(difference); neither accepts the other "
                + "until both have the same")
    }

    static func configurationMatchesAgain(_ peer: NodeID) -> LogLine {
        LogLine(
            .info, "sameConfiguration", [.otherPeer(peer)],
            "peer \(peer) has the same cluster.json again")
    }

    /// Reports that a peer uses a different cluster name.
    ///
    /// Anybody can forge a datagram with an arbitrary name, so that name is normally kept out of
    /// the log and `name` is `nil`. It is passed only if it differs from `own` just in letter case.
    static func clusterNameMismatch(_ peer: NodeID, _ name: String?, than own: String) -> LogLine {
        let consequence = "neither accepts the other until both have the same name in cluster.json"
        return LogLine(
            .warning, "otherCluster", [.otherPeer(peer)],
            name.map {
                "peer \(peer) is in cluster \"\($0)\", this one in \"\(own)\": \(consequence)"
            } ?? "peer \(peer) is in another cluster than \"\(own)\": \(consequence)")
    }

    static func minorConfigurationMismatch(_ peer: NodeID) -> LogLine {
        LogLine(
            .warning, "otherLayout", [.otherPeer(peer)],
            "peer \(peer) has another cluster.json: peers, addresses, priorities, fastFailover, "
                + "probing or preempt differ; safe, but all should have the same")
    }

    static func peerSilent(_ peer: NodeID, left: Int, of cluster: Membership) -> LogLine {
        let peers = cluster.members.count
        return LogLine(
            .warning, "peerSilent",
            [
                .otherPeer(peer), .number("answering", UInt64(left)),
                .number("peers", UInt64(peers)),
            ],
            "peer \(peer) does not answer: \(left) of \(peers) left; \(describeRedundancy(left, of: cluster))"
        )
    }

    static func peerAnswersAgain(_ peer: NodeID, left: Int, of cluster: Membership) -> LogLine {
        let peers = cluster.members.count
        return LogLine(
            .info, "peerBack",
            [
                .otherPeer(peer), .number("answering", UInt64(left)),
                .number("peers", UInt64(peers)),
            ],
            "peer \(peer) answers again: \(left) of \(peers); \(describeRedundancy(left, of: cluster))"
        )
    }

    /// Describes how many more peers the cluster can lose, given that `left` peers still answer.
    private static func describeRedundancy(_ left: Int, of cluster: Membership) -> String {
        switch left - cluster.quorum {
        case ..<0: "that is no majority"
        case 0: "the cluster cannot lose another peer"
        case 1: "the cluster can lose 1 more peer"
        case let margin: "the cluster can lose \(margin) more peers"
        }
    }

    /// Reports that the cluster has had no leader for some time.
    ///
    /// If this peer does not start elections, the message says so instead of claiming that the
    /// other peers are down. Such a peer sends no requests, and may hear nobody for that reason
    /// alone.
    static func leaderless(_ node: RaftNode, for duration: Duration, answering: Int) -> LogLine {
        let peers = node.membership.members.count
        let outcome: String
        if let (reason, remedy) = node.electionBlocker {
            outcome =
                "this peer \(reason) and asks nobody; it recently heard \(answering - 1) of "
                + "\(peers - 1) others; \(remedy)"
        } else {
            let status =
                answering < node.membership.quorum
                ? "a majority of \(node.membership.quorum) is needed" : node.missingVotesExplanation
            outcome = "\(answering) of \(peers) peers answer, this one included; " + status
        }
        return LogLine(
            .warning, "leaderless",
            [
                .term(node.durable.term), .number("answering", UInt64(answering)),
                .number("peers", UInt64(peers)),
            ],
            "there has been no leader for \(duration.milliseconds / 1_000) s: \(outcome)")
    }

    /// Explains why the term does not climb, although the peer's election timeouts expire.
    static func preVoteFailed(_ node: RaftNode, votes: Int) -> LogLine {
        let peers = node.membership.members.count
        return LogLine(
            .info, "preVoteFailed",
            [
                .term(node.durable.term), .number("votes", UInt64(votes)),
                .number("peers", UInt64(peers)),
            ],
            "its election timeout has expired, but it stays in term \(node.durable.term): its "
                + "pre-vote got \(votes) of \(peers) votes, and it raises its term only when a "
                + "majority would elect it; it keeps asking")
    }

    package static func networkCut(from peers: [NodeID]) -> LogLine {
        LogLine(
            .info, "networkCut", [.text("others", peers.commaSeparated)],
            "run-cluster.sh cuts the network: all datagrams to and from \(peers.asPeers) are lost")
    }

    package static var networkHealed: LogLine {
        LogLine(.info, "networkHealed", [], "run-cluster.sh heals the network")
    }

    static var termsExhausted: LogLine {
        LogLine(
            .error, "termsUsedUp", [.term(.last)],
            "term \(Term.last) is the highest possible one, so it was forged: no leader can be "
                + "elected again; save the store and use a signing key, as in "
                + "\"Start over with a new cluster\" in the manual")
    }

    static func datagramsRefused(_ groups: [DropSummary.DropsFromSource], others: UInt64) -> LogLine
    {
        let count = groups.reduce(others) { $0 + $1.count }
        var parts = groups.map { "\($0.count) from \($0.source) (\($0.reason.rawValue))" }
        if others > 0 { parts.append("\(others) from elsewhere") }
        return LogLine(
            .warning, "datagramsRefused",
            [.number("count", count), .text("sources", parts.joined(separator: ", "))],
            "refused \(count) datagram\(count == 1 ? "" : "s") within a minute: "
                + parts.joined(separator: ", "))
    }

    static func handingOverToPeerWithService(to successor: NodeID) -> LogLine {
        LogLine(
            .warning, "commandLacking", [.otherPeer(successor)],
            "hands over to peer \(successor): that peer has a command, and this one has none; give "
                + "it the same command, or priority 0")
    }

    static func handingOverAfterFailure(to successor: NodeID, because reason: String) -> LogLine {
        LogLine(
            .warning, "failingHandOver", [.otherPeer(successor), .detail(reason)],
            "hands over to peer \(successor): \(reason) on this machine")
    }

    static func handingOverBecauseNotReady(to successor: NodeID, waitingFor part: String) -> LogLine
    {
        LogLine(
            .info, "warmingHandOver", [.otherPeer(successor)],
            "hands over to peer \(successor): that peer's \(part) is ready, and this one's is not")
    }
}
