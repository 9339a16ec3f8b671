internal import RaftCommandLine
internal import Raft
internal import RaftWire

// Who leads, or why no peer does.
extension ClusterView {
    /// Whether the agreed leader holds the lease.
    package var holdsLease: Bool { leaderReport?.holdsLease == true }

    /// The report of the agreed leader.
    var leaderReport: StateReport? { agreement.leadership.flatMap { report(of: $0.leader) } }

    /// The leader and how many more peers the cluster can lose, or why there is no leader and what
    /// to do.
    package var outcome: String {
        guard agreement.leadership == nil else { return agreementInWords }
        return "no agreed leader: \(usedUp ?? restraint?.text ?? unwilling ?? agreementInWords)"
    }

    /// The finding that the ``outcome`` has, if there is no leader or its service fails.
    var outcomeFinding: Finding? {
        guard let leader = leaderReport else { return Finding(.outage, [], outcome).unsummarized }
        if let serviceTrouble {
            return Finding(.outage, [leader.id], "peer \(leader.id) leads\(serviceTrouble)")
                .unsummarized
        }
        guard !leader.holdsLease else { return nil }
        return Finding(.fault, [leader.id], "the leader does not hold the lease").unsummarized
    }

    /// The message if the terms are exhausted, which only a forged datagram can cause.
    private var usedUp: String? {
        ids { $0.term == .last }.sentence(
            "is", "are",
            "in the highest possible term, which was forged: stop all peers, empty their data "
                + "directories, and sign datagrams (raftctl keygen)")
    }

    /// The reason if there is no leader only because none of the remaining peers would lead.
    private var unwilling: String? {
        guard reports.count >= quorum, !reports.contains(where: \.wouldLead) else { return nil }
        guard !reports.contains(where: { $0.isUnfit && $0.priority != 0 }) else {
            return "no peer that may lead can have the floating address"
        }
        let witnesses = reports.filter { $0.priority == 0 }
        guard witnesses.count < reports.count else {
            return "only peers of priority 0 are left: there is no leader; start one of the others"
        }
        return
            (witnesses.isEmpty
            ? "all peers that answer are drained"
            : "only peers that are drained or of priority 0 are left")
            + ": there is no leader; start one of the others, or use raftctl undrain"
    }

    /// The reason why the agreed leader's service does not do its work.
    private var serviceTrouble: String? {
        guard let leader = agreement.leadership?.leader,
            let command = report(of: leader)?.command, let trouble = command.trouble
        else { return nil }
        return command.state == .failingCheck || trouble == command.keepsFailing
            ? ", but its service \(trouble)" : ", but its service does not run: \(trouble)"
    }

    private var agreementInWords: String {
        switch agreement {
        case .leader(let leadership, let count):
            "\(leadership)\(serviceTrouble ?? ""); \(count) of \(members.count) "
                + "\(members.count == 1 ? "peer agrees" : "peers agree"); \(outlook(for: leadership))"
        case .tooFewAnswer(let count): "\(answering(count)); \(remedy(count))"
        case .nobodyNamed:
            "\(reports.count) of \(peers.count) \(peers.count == 1 ? "peer answers" : "peers answer"), "
                + "but none knows a leader; wait for an election with raftctl wait"
        case .leaderSilent(let leadership):
            "\(leadership), say the others, but does not answer; wait for another with "
                + "raftctl wait --not \(leadership.leader)"
        case .leaderDenies(let leadership, let role, let term):
            "\(leadership), say the others, but it is a \(role.rawValue) in term \(term); wait for "
                + "an election with raftctl wait"
        case .divided(let leaderships):
            "the peers disagree (\(leaderships.map(\.description).joined(separator: "; "))); "
                + "wait until a majority agrees with raftctl wait"
        case .doubled(let leaders, let term):
            "\(leaders.asPeers) lead term \(term) at the same time: datagrams were forged, or votes "
                + "forgotten; restart all of them but one, and sign datagrams (raftctl keygen)"
        }
    }

    private func answering(_ count: Int) -> String {
        let limit = patience.map { " within \($0.inWords)" } ?? ""
        let all = members.count
        return switch (count, all) {
        case (0, 1): "the only peer does not answer\(limit)"
        case (0, _): "none of the \(all) peers answer\(limit)"
        case (1, _): "only 1 of \(all) peers answers\(limit)"
        case (_, _): "only \(count) of \(all) peers answer\(limit)"
        }
    }

    private func remedy(_ count: Int) -> String {
        let isUnresolved = peers.contains { peer in
            if case .unreachable(.unresolved) = peer.status { true } else { false }
        }
        guard !isUnresolved else { return "not all names were resolved: check the name server" }
        guard count == 0 else {
            let lost =
                newestMembers == nil ? "" : ", or see raftctl recover if they are gone for good"
            return "a majority is \(quorum); start the others as they were started before\(lost)"
                + silentPeers
        }
        // Peers drop datagrams that name another cluster, without a reply.
        guard ids(.noAnswer).count == peers.count else {
            return "start them as they were started before, or try a longer --timeout"
        }
        let key = hasKeys ? " Nor do they if this machine has another key." : ""
        return
            "are they in cluster \"\(cluster)\", as this file says? Peers of another cluster do not "
            + "answer.\(key) Start them, or try a longer --timeout"
    }

    /// A hint about peers that neither answer nor refuse datagrams; empty if there are none.
    private var silentPeers: String {
        let ids = ids(.noAnswer)
        guard !ids.isEmpty else { return "" }
        return "; if \(ids.count == 1 ? "it runs" : "they run"), \(ids.asPeers) may be in another "
            + "cluster than \"\(cluster)\""
    }
}
