internal import Raft
internal import RaftClient
internal import RaftWire

/// The colour of a verdict or a headline; the words are those of the JSON.
enum Tone: String {
    /// All is well.
    case good
    /// There is a leader and a service, but something else is wrong.
    case warning
    /// There is no leader, the service does not do its work, or the peers have different files.
    case bad
    /// The state is unknown, or about to change; only a headline has this tone.
    case unknown
}

extension ClusterView {
    /// Whether there is an agreed leader, its service works, and the safety-relevant configuration
    /// is the same on all peers and this machine.
    var isHealthy: Bool {
        agreement.leadership != nil && serviceTrouble == nil && isOfOneFile && twoHistories == nil
            && otherMembers == nil
    }

    var tone: Tone {
        guard isHealthy else { return .bad }
        let areAgreed = peers.allSatisfy { $0.report?.leadership == agreement.leadership }
        return areAgreed && holdsLease && warnings.isEmpty ? .good : .warning
    }

    /// Whether the agreed leader holds the lease.
    var holdsLease: Bool {
        agreement.leadership.flatMap { report(of: $0.leader) }?.holdsLease == true
    }

    /// A one-line summary: the leader and how many more peers the cluster can lose, or why there is
    /// no leader and what to do.
    var verdict: String { ([outcome] + warnings).joined(separator: "; ") }

    /// Problems that exist although there is a leader.
    var warnings: [String] {
        [twoHistories, otherMembers].compactMap(\.self) + differentFiles + diskFaults + catchingUp
            + [withoutVote, withoutRoom, hung, drained, withoutService, uncleaned, fullStore]
            .compactMap(\.self) + [withoutStandby].compactMap(\.self)
    }

    /// The ids of the peers whose reports satisfy a condition.
    func ids(where isWanted: (StateReport) -> Bool) -> [NodeID] {
        reports.filter(isWanted).map(\.id)
    }

    private var withoutVote: String? {
        let without = reports.filter { report in
            report.mayVote == false && members.contains(report.id)
                && [nil, .rewritten, .damaged].contains(report.diskFault)
        }
        let isSaid = without.contains { !$0.awaitedPeers.isEmpty }
        guard isSaid else {
            return without.isEmpty ? nil : "\(without.map(\.id).asPeers) may not vote yet"
        }
        return without.map { report in
            let reason =
                report.awaitedPeers.isEmpty ? "" : ": waits for \(report.awaitedPeers.asPeers)"
            return "peer \(report.id) may not vote yet\(reason)"
        }.joined(separator: "; ")
    }

    var withoutRoom: String? {
        let ids = ids(where: \.isDiskFull)
        guard !ids.isEmpty else { return nil }
        return "\(ids.count == 1 ? "the disk" : "the disks") of \(ids.asPeers) "
            + "\(ids.count == 1 ? "is" : "are") full: make some room"
    }

    var diskFaults: [String] {
        reports.compactMap { peer in peer.diskFault.map { "peer \(peer.id) \($0.predicate)" } }
    }

    private var catchingUp: [String] {
        reports.compactMap { report in
            switch report.catchUp {
            case nil: nil
            case .entries(let missing): "peer \(report.id) catches up, and lacks \(missing) entries"
            case .snapshot(let received, let bytes):
                "peer \(report.id) catches up, and has \(received / 1_000) of \(bytes / 1_000) kB "
                    + "of a snapshot"
            }
        }
    }

    var hung: String? {
        let ids = ids(where: \.isDiskHung)
        return ids.isEmpty ? nil : "a write to the disk of \(ids.asPeers) hangs: see dmesg there"
    }

    private var drained: String? { ids(where: \.isDrained).sentence("is", "are", "drained") }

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

    private var outcome: String {
        guard agreement.leadership == nil else { return agreementInWords }
        return "no agreed leader: \(usedUp ?? unwilling ?? agreementInWords)"
    }

    /// The reason why the agreed leader's service does not do its work.
    private var serviceTrouble: String? {
        guard let leader = agreement.leadership?.leader,
            let command = report(of: leader)?.command, let trouble = command.trouble
        else { return nil }
        return command.state == .failingCheck || trouble == command.keepsFailing
            ? ", but its service \(trouble)" : ", but its service does not run: \(trouble)"
    }

    /// A warning about other peers that could not start the service while they led.
    private var withoutService: String? {
        let ids = ids { $0.command?.state == .cannotStart && $0.id != agreement.leadership?.leader }
        return ids.isEmpty ? nil : "\(ids.asPeers) could not start the service"
    }

    /// A warning about machines that may still have what the service left there.
    private var uncleaned: String? {
        let ids = ids { $0.command?.cleanup != nil }
        return ids.isEmpty
            ? nil : "the clean-up has failed on \(ids.asPeers), and is being repeated"
    }

    /// The number of peers that the cluster can lose and still have a majority and a willing leader.
    var spare: Int {
        agreement.leadership.map { min(left($0), max(0, willing($0).count - 1)) } ?? 0
    }

    /// The number of voters that the cluster can lose and still have a majority.
    private func left(_ leadership: Leadership) -> Int {
        max(0, voters(for: leadership).count - quorum)
    }

    private func voters(for leadership: Leadership) -> [StateReport] {
        reports.filter { $0.leadership == leadership && $0.mayVote != false && !$0.isDiskHung }
    }

    private func willing(_ leadership: Leadership) -> [NodeID] {
        voters(for: leadership).filter(\.wouldLead).map(\.id)
    }

    /// ``spare`` in words.
    var outlook: String {
        spare > 0
            ? "the cluster can lose \(counted(spare, "more peer"))"
            : "the cluster cannot lose another peer"
    }

    private func outlook(for leadership: Leadership) -> String {
        guard spare < left(leadership) else { return outlook }
        let others = willing(leadership).filter { $0 != leadership.leader }
        return others.isEmpty
            ? "\(outlook), because no other peer would lead"
            : "\(outlook), because only \(others.asPeers) would lead then"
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
            return "a majority is \(quorum); start the others as they were started before"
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

extension StateReport {
    /// Whether the peer is neither drained nor a witness.
    fileprivate var wouldLead: Bool { !isDrained && priority != 0 }
}
