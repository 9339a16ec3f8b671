internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftWire

extension ClusterView {
    /// Whether there is an agreed leader, and no second history that may have one too.
    var hasOneLeader: Bool { agreement.leadership != nil && twoHistories == nil }

    /// Which peers have which history, and how to keep either; `nil` if there is only one.
    var twoHistories: String? {
        guard let one = reports.first(where: { !$0.otherHistory.isEmpty }) else { return nil }
        let history = one.configuration?.standing?.history
        let own = ids { $0.configuration?.standing?.history == history }
            .filter { !one.otherHistory.contains($0) }
        let others = Set(one.otherHistory + ids { $0.lastLog != .zero }).subtracting(own).sorted()
        return
            "there are two histories, one on \(own.asPeers) and another on \(others.asPeers): to "
            + "keep either, stop the peers of the other, empty their data directories, and start them"
    }

    /// A sentence about members that are not the peers of this view.
    var otherMembers: String? {
        guard let members = newestMembers?.members, Set(members) != Set(listedIDs) else {
            return nil
        }
        return "the members are \(members.asPeers), not those of this machine's cluster.json: "
            + (waitingFor.map { "a change waits, because \($0.printable)" } ?? "see raftctl members")
    }

    private var listedIDs: [NodeID] {
        peers.prefix(configuration?.peerCount ?? peers.count).map(\.id)
    }
}

extension ClusterClient {
    /// Asks the leader what a change waits for, if the view shows that one is due.
    func addWait(to view: inout ClusterView, until deadline: Instant) throws {
        guard view.otherMembers != nil, let leader = view.agreement.leadership?.leader,
            let index = index(of: leader)
        else { return }
        view.waitingFor = try membersReports(ofPeersAt: [index], until: deadline).first?.waitingFor
    }
}
