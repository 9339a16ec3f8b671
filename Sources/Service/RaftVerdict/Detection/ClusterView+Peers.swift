internal import Raft
package import RaftClient
internal import RaftStore
package import RaftWire

// What keeps single peers from standing in for another one, and the store from taking changes.
extension ClusterView {
    var peerFindings: [Finding] {
        let parts: [[Finding]] = [
            peers.compactMap(\.unreachableReason).distinct.map { Finding(.unreachable, ids($0)) },
            find(.outdated) { outdatedPeers.contains($0.id) },
            find(.logDamaged) { $0.diskFault == .damaged },
            find(.diskReadOnly) { $0.diskFault == .readOnly },
            find(.diskUnwritable) { $0.diskFault == .unwritable },
            find(.filesRewritten) { $0.diskFault == .rewritten },
            find(.diskHung, where: \.isDiskHung), find(.diskFull, where: \.isDiskFull),
            find(.replyShortened, where: \.isShortened),
            find(.tooFar) { distantPeers.contains($0.id) }.map { $0.asFault(if: spare == 0) },
            find(.drained, where: \.isDrained), find(.catchingUp, by: \.catchUp?.rest),
            find(.noVote) { peer -> String? in
                guard peer.mayVote == false, members.contains(peer.id) else { return nil }
                return peer.awaitedPeers.isEmpty ? "" : machines.names(peer.awaitedPeers)
            },
            peers.compactMap { peer in
                guard peer.report != nil, leaderReport != nil, members.contains(peer.id) else {
                    return nil
                }
                return obstacleToReadiness(of: peer).map {
                    Finding(.notReady, [peer.id], detail: $0)
                }
            },
        ]
        return parts.flatMap(\.self)
    }

    /// The size of the store on the peer that knows most; `nil` if it was never used.
    package var store: StoreReport? {
        reports.compactMap(\.store).max { $0.revision < $1.revision }
    }

    var storeFindings: [Finding] {
        let working = reports.count { $0.takesWrites && $0.diskFault != .damaged }
        let stalled = working < min(quorum, reports.count) ? [Finding(.storeStalled)] : []
        // The alert `RaftStoreFull` fires at 90 % too.
        let limit = StoreLimits.storeBytes
        guard let store, store.bytes > limit / 10 * 9 else { return stalled }
        let largest = StoreLimits.keyBytes + StoreLimits.valueBytes + StoreLimits.overhead
        let code: Finding.Code = store.bytes > limit - largest ? .storeFull : .storeFilling
        let usage = "\(store.bytes) of \(limit) bytes are used by \(counted(store.keys, "key"))"
        return stalled + [Finding(code, detail: usage)]
    }

    /// The peers that run a version without a record, although their cluster has one.
    var outdatedPeers: [NodeID] {
        let hasRecord = reports.contains { $0.configuration?.standing?.history != nil }
        return hasRecord ? ids(where: \.isEarlierVersion) : []
    }

    var distantPeers: [NodeID] { leaderReport?.distant ?? [] }

    /// Why a peer cannot stand in for another one yet; `nil` if it votes, has the log, and has
    /// no standby that is warming.
    ///
    /// A failed start does not count: it stays in the report until the peer leads again.
    package func obstacleToReadiness(of peer: PeerView) -> String? {
        if let obstacle = obstacleToVoting(of: peer) { return obstacle }
        if let cut = cutPath(afterLossOf: ids(where: \.isLeader)), cut.peers.contains(peer.id) {
            return "its path to another follower is cut"
        }
        guard let own = peer.report, own.wouldLead else { return nil }
        if own.isSlow { return "its state machine is behind" }
        guard let command = own.command, command.waiting == .warming else { return nil }
        return command.reason == nil ? "its standby is warming" : "its standby keeps failing"
    }

    /// Why a peer does not count in a majority that commits entries; `nil` if it does.
    func obstacleToVoting(of peer: PeerView) -> String? {
        guard let own = peer.report else { return "it does not answer" }
        guard !outdatedPeers.contains(own.id) else { return "it runs an earlier version" }
        guard own.takesWrites else { return "its disk takes no writes" }
        guard own.mayVote != false else { return "it may not vote yet" }
        guard let leader = leaderReport, own.leadership == leader.leadership else {
            return "it does not follow an agreed leader"
        }
        if leader.suspectsRevert(of: own.id) { return "it may have been reverted to a snapshot" }
        guard !own.unheard.contains(leader.id), !leader.unheard.contains(own.id) else {
            return "its path to the leader is cut"
        }
        if distantPeers.contains(own.id), spare == 0 { return "it is too far from the leader" }
        // A follower learns of a commit later than it gets the entry. If its last entry is from
        // this leader, the entries before it are the leader's too (§5.3).
        let matching = own.lastLog.term == leader.term ? own.lastLog.index : own.commitIndex
        return matching >= leader.commitIndex ? nil : "it lacks entries of the log"
    }
}

extension StateReport {
    /// Whether the peer knows no disk ids; a later version leaves its own out only for want of room.
    var isEarlierVersion: Bool {
        !isShortened && configuration?.standing == nil && (version == nil || version == "0.2.0")
    }

    fileprivate var takesWrites: Bool {
        !isDiskFull && !isDiskHung && diskFault != .readOnly && diskFault != .unwritable
    }
}

extension CatchUp {
    fileprivate var rest: String {
        switch self {
        case .entries(let missing): missing == 1 ? "1 entry" : "\(missing) entries"
        case .snapshot(let received, let bytes):
            "\((bytes - min(bytes, received)) / 1_000) kB of a snapshot"
        }
    }
}
