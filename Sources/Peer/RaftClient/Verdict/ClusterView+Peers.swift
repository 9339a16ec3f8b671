internal import Raft
package import RaftWire

// What keeps single peers from standing in for another one.
extension ClusterView {
    var peerFindings: [Finding] {
        let outdated = outdatedPeers.finding(
            .fault, "runs", "run",
            "an earlier version, which cannot join these members and counts for nothing",
            remedy: "upgrade it")
        let drained = ids(where: \.isDrained).finding(.warning, "is", "are", "drained")
        return [outdated].compactMap(\.self) + diskFaults + catchingUp + withoutVote
            + [withoutRoom, hung, drained].compactMap(\.self) + unready
    }

    /// The peers that run a version without a record, although their cluster has one.
    var outdatedPeers: [NodeID] {
        guard reports.contains(where: { $0.configuration?.standing?.history != nil }) else {
            return []
        }
        return ids(where: \.isEarlierVersion)
    }

    package var diskFaults: [Finding] {
        reports.compactMap { peer in
            peer.diskFault.map { fault in
                Finding(
                    .fault, [peer.id], "peer \(peer.id) \(fault.predicate)",
                    holdsRollout: fault != .rewritten)
            }
        }
    }

    package var withoutRoom: Finding? {
        let ids = ids(where: \.isDiskFull)
        guard !ids.isEmpty else { return nil }
        let (disks, are) = ids.count == 1 ? ("disk", "is") : ("disks", "are")
        return Finding(
            .fault, ids, "the \(disks) of \(ids.asPeers) \(are) full", remedy: "make some room")
    }

    package var hung: Finding? {
        let ids = ids(where: \.isDiskHung)
        guard !ids.isEmpty else { return nil }
        return Finding(
            .fault, ids, "a write to the disk of \(ids.asPeers) hangs", remedy: "see dmesg there")
    }

    private var withoutVote: [Finding] {
        let without = reports.filter { report in
            report.mayVote == false && members.contains(report.id)
                && [nil, .rewritten, .damaged].contains(report.diskFault)
        }
        guard without.contains(where: { !$0.awaitedPeers.isEmpty }) else {
            return [without.map(\.id).finding(.warning, "may", "may", "not vote yet")].compactMap(
                \.self)
        }
        return without.map { report in
            let reason =
                report.awaitedPeers.isEmpty ? "" : ": waits for \(report.awaitedPeers.asPeers)"
            return Finding(.warning, [report.id], "peer \(report.id) may not vote yet\(reason)")
        }
    }

    private var catchingUp: [Finding] {
        reports.compactMap { report in
            let progress: String? =
                switch report.catchUp {
                case nil: nil
                case .entries(let missing):
                    missing == 1 ? "lacks 1 entry" : "lacks \(missing) entries"
                case .snapshot(let received, let bytes):
                    "has \(received / 1_000) of \(bytes / 1_000) kB of a snapshot"
                }
            return progress.map {
                Finding(.warning, [report.id], "peer \(report.id) catches up, and \($0)")
            }
        }
    }

    /// The peers that a rollout has to wait for; one that does not answer is a fault.
    private var unready: [Finding] {
        peers.compactMap { peer in
            guard peer.report == nil || agreement.leadership != nil && members.contains(peer.id),
                let obstacle = obstacleToReadiness(of: peer)
            else { return nil }
            return Finding(
                peer.report == nil ? .fault : .advice, [peer.id],
                "peer \(peer.id) is not ready, because \(obstacle)", holdsRollout: true
            ).unsummarized
        }
    }

    /// Why a peer cannot stand in for another one yet; `nil` if it votes, has the log, and has
    /// no standby that is warming.
    ///
    /// A failed start does not count: it stays in the report until the peer leads again.
    package func obstacleToReadiness(of peer: PeerView) -> String? {
        if let obstacle = obstacleToVoting(of: peer) { return obstacle }
        if let cut = cutPath(afterLossOf: ids(where: \.isLeader)), cut.peers.contains(peer.id) {
            return "its path to another follower is cut"
        }
        guard let own = peer.report, own.wouldLead, let command = own.command,
            command.waiting == .warming
        else { return nil }
        return command.reason == nil ? "its standby is warming" : "its standby keeps failing"
    }

    /// Why a peer does not count in a majority that commits entries; `nil` if it does.
    package func obstacleToVoting(of peer: PeerView) -> String? {
        guard let own = peer.report else { return "it does not answer" }
        guard !outdatedPeers.contains(own.id) else { return "it runs an earlier version" }
        guard !own.isDiskFull, !own.isDiskHung, own.diskFault != .readOnly,
            own.diskFault != .unwritable
        else { return "its disk takes no writes" }
        guard own.mayVote != false else { return "it may not vote yet" }
        guard let leader = leaderReport, own.leadership == leader.leadership else {
            return "it does not follow an agreed leader"
        }
        guard !own.unheard.contains(leader.id), !leader.unheard.contains(own.id) else {
            return "its path to the leader is cut"
        }
        // A follower learns of a commit later than it gets the entry. If its last entry is from
        // this leader, the entries before it are the leader's too (§5.3).
        let matching = own.lastLog.term == leader.term ? own.lastLog.index : own.commitIndex
        return matching >= leader.commitIndex ? nil : "it lacks entries of the log"
    }
}

extension StateReport {
    /// Whether the peer knows no disk ids; a later version leaves its own out only for want of room.
    var isEarlierVersion: Bool {
        configuration?.standing == nil && (version == nil || version == "0.2.0")
    }
}

extension DiskFault {
    /// The trouble and its remedy, as the end of a sentence that begins with the peer.
    package var predicate: String {
        switch self {
        case .readOnly: "has a read-only disk: see dmesg there"
        case .unwritable: "cannot write to its data directory: see its log"
        case .rewritten: "lost its files recently and wrote them anew: find out what removed them"
        case .damaged:
            "has a damaged log: if the others cannot replace it, restart the peer with its data "
                + "files moved away, and run raftctl recover if there is no leader then"
        }
    }
}
