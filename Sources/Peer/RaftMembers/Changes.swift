package import Raft

/// What a leader does next about its members.
struct ChangeStep: Hashable {
    var decision: Decision?

    /// What any change waits for.
    var wait: String?

    /// Whether a leader that leaves keeps leading; `nil` if that stays as it is.
    var keepsLeading: Bool?

    let now: Instant
}

extension MembersPolicy {
    /// How long a change may wait for one reason before the log reports it.
    private static let quietWait = Duration.seconds(3)

    mutating func follow(_ step: ChangeStep) -> [Decision] {
        keepsLeading = step.keepsLeading ?? keepsLeading
        var decisions = step.decision.map { [$0] } ?? []
        if step.wait != wait?.reason {
            wait = step.wait.map { Wait(reason: $0, reportAt: step.now + Self.quietWait) }
        } else if let reason = step.wait, let due = wait?.reportAt, step.now >= due {
            wait?.reportAt = nil
            decisions.append(.report(.wait(reason)))
        }
        return decisions
    }

    /// Whether no change can be due; this is nearly always so, and must be quick to see.
    func isAsWished(_ node: RaftNode, _ file: ClusterFile, _ digest: ConfigurationDigest) -> Bool {
        let peers = file.peers
        let members = node.record?.members ?? []
        guard node.learners.isEmpty, node.membership.members.count == peers.count,
            node.membership.vacancies.isEmpty
        else { return false }
        var isSame = true
        for peer in peers {
            guard let index = members.firstIndex(where: { $0.id == peer.id && $0.votes }) else {
                return false
            }
            isSame =
                isSame && members[index].address == peer.address
                && members[index].priority == peer.priority
        }
        // Behind routers, each file has addresses of its own, for good.
        let layout = digest.layout
        return isSame || 1 + contacts.values.count { $0.file?.layout == layout } <= peers.count / 2
    }

    /// Whether a leader can end the fixed mode: all peers answer, each with a disk id.
    func hasDiskOfEveryPeer(_ node: RaftNode, at now: Instant) -> Bool {
        node.others.allSatisfy { peer in
            guard let standing = contacts[peer]?.standing else { return false }
            return standing.history == nil && node.hears(peer, at: now)
        }
    }

    /// Whether the node has the directory of an earlier version whose peer was alone.
    ///
    /// That peer needs a history before it meets newcomers, which may have founded a cluster.
    package func needsSoleRecord(_ node: RaftNode, remembered members: [NodeID]) -> Bool {
        !node.hasRecord && node.disk != nil && members == [node.id]
            && node.durable.votingRights != nil && node.storage == .writable
    }

    /// The first record of such a peer.
    package func soleRecord(
        of node: RaftNode, _ circumstances: Circumstances,
        using generator: inout some RandomNumberGenerator
    ) -> MembershipRecord {
        let own = circumstances.file.peers.filter { $0.id == node.id }
        return Outlook(self, node, circumstances).firstRecord(of: own, using: &generator)
    }
}

// A leader moves the members to those of its file, through a joint consensus (§6).
extension Outlook {
    /// How long a new peer must have answered, so that one that keeps crashing does not get a vote.
    private static let probation = Duration.seconds(2)

    func firstRecord(
        of peers: [ClusterFile.Peer], using generator: inout some RandomNumberGenerator
    ) -> MembershipRecord {
        MembershipRecord(
            history: .random(in: MembershipRecord.numbers, using: &generator),
            version: .init(node.durable.term, 1),
            members: peers.compactMap(member).sorted { $0.id < $1.id })
    }

    /// Begins the next change if one is possible.
    func nextChange() -> ChangeStep {
        guard let record = node.record else { return ChangeStep(now: now) }
        var next = record
        var wait = followFile(&next)
        if Set(file.ids) != Set(record.ids) {
            let obstacle = obstacleToIDs(after: record)
            if obstacle == nil {
                let newcomers = file.peers.filter { !record.ids.contains($0.id) }
                next.replaceMembers(keeping: file.ids, adding: newcomers.compactMap(member))
            }
            wait = obstacle ?? wait
        }
        guard next != record else { return ChangeStep(wait: wait, now: now) }
        return stepToCommit(record) ?? ChangeStep(decision: .write(next), wait: wait, now: now)
    }

    /// Ends a joint consensus or a recovery if that is possible.
    func endOfChange() -> ChangeStep {
        guard let record = node.record else { return ChangeStep(now: now) }
        if let step = stepToCommit(record) { return step }
        let stays = record.nextIDs.contains(node.id)
        guard !stays, !haveFilesGoneBack(from: record) else {
            return ChangeStep(decision: .write(record.settled(keepingNew: stays)), now: now)
        }
        let hasSuccessor = !node.successors(at: now).isEmpty
        // A leader that gave up its priority too early could not serve after another election.
        if hasSuccessor, !node.mustHandOver, node.upToDateSuccessor(at: now) == nil {
            let wait = "peer \(node.id) leaves, but the peers that stay lag behind its log"
            return ChangeStep(wait: wait, keepsLeading: true, now: now)
        }
        let wait = "peer \(node.id) leaves, and no peer that stays has taken over yet"
        return ChangeStep(
            wait: hasSuccessor ? wait : noSuccessorReason, keepsLeading: !hasSuccessor, now: now)
    }

    /// What must happen before the node replaces its record; `nil` if nothing must.
    private func stepToCommit(_ record: MembershipRecord) -> ChangeStep? {
        guard !node.mayReplaceRecord(at: now) else { return nil }
        let again: Decision =
            record.phase == .recovering ? .skipAhead(andWrite: record) : .write(record)
        return ChangeStep(
            decision: node.hasOwnRecord ? nil : again,
            wait: "a majority has not saved the members and the log yet", now: now)
    }

    private var noSuccessorReason: String {
        "peer \(node.id) leaves, but no peer that stays would lead; undrain one, or use the previous file"
    }

    /// Whether a majority of the old members has a file that keeps this leader, which was to leave.
    private func haveFilesGoneBack(from record: MembershipRecord) -> Bool {
        file.lists(node.id) && record.ids.count(where: agrees) > record.ids.count / 2
    }

    /// Takes new disks, and the addresses and priorities that most files have; returns why a new disk
    /// has to wait.
    private func followFile(_ record: inout MembershipRecord) -> String? {
        // A disk that is no member has no say, or a machine that was replaced would vote for itself.
        let vacancies = node.membership.vacancies
        let layouts = file.ids.filter { answers($0) && !vacancies.contains($0) }
            .map { digest(of: $0)?.layout }
        func isMajority(_ layout: String?) -> Bool {
            layouts.count { $0 == layout } > file.peers.count / 2
        }
        let isAgreed = isMajority(circumstances.digest.layout)
        var wait: String?
        for (index, old) in record.members.enumerated() where old.votes {
            guard let listed = file[old.id] else { continue }
            let hasMoved = listed.address != old.address
            if isAgreed {
                record.members[index].priority = listed.priority
                if hasMoved { record.members[index].formerAddress = old.address }
                record.members[index].address = listed.address
            }
            guard vacancies.contains(old.id), let new = member(listed) else { continue }
            // Behind routers, each file has its own addresses, and no majority is against this one.
            let isDisputed =
                layouts.contains(where: isMajority) || old.formerAddress == listed.address
            let obstacle = obstacleToDisk(
                of: old.id, isDisputed: hasMoved && !isAgreed && isDisputed)
            if obstacle == nil { record.replaceDisk(of: old.id, by: new.disk) }
            wait = wait ?? obstacle
        }
        return wait
    }

    /// Why a member's new disk cannot get its vote yet; `nil` if it can.
    private func obstacleToDisk(of peer: NodeID, isDisputed: Bool) -> String? {
        if let lack = lack(of: peer) { return lack }
        guard !isDisputed, !circumstances.misplaced.contains(peer) else {
            return "most files have another address for the new disk of peer \(peer)"
        }
        return node.membership.isQuorum(where: answers)
            ? nil : "too few members answer to give the new disk of peer \(peer) a vote"
    }

    /// Why the ids of this leader's file cannot become the members yet; `nil` if they can.
    ///
    /// The files vote: afterwards a majority has this file, so no later leader goes back by itself.
    private func obstacleToIDs(after record: MembershipRecord) -> String? {
        if let mistake = file.mistake(after: record) { return mistake }
        let wanted = file.ids
        let old = record.ids
        let new = wanted.filter { !old.contains($0) }
        if let lack = new.lazy.compactMap(lack).first { return lack }
        let staying = wanted.count { agrees($0) && !node.membership.vacancies.contains($0) }
        guard node.membership.isQuorum(where: agrees), staying > wanted.count / 2 else {
            guard let peer = (old + wanted).filter({ answers($0) && !agrees($0) }).min() else {
                return "too few peers answer to decide on the file of peer \(node.id)"
            }
            return "peer \(peer) has other ids in its file than peer \(node.id), the leader"
        }
        // A peer says whether it would lead only when it is a member.
        let successors = node.successors(at: now) + new
        let hasLeader = file.peers.contains {
            $0.id == node.id || $0.priority > 0 && successors.contains($0.id)
        }
        guard hasLeader else { return noSuccessorReason }
        return new.first(where: isOnProbation).map { "peer \($0) has not answered for 2 s yet" }
    }

    private func isOnProbation(_ peer: NodeID) -> Bool {
        guard let contact = policy.contacts[peer] else { return true }
        return now < contact.since + Self.probation || now >= contact.heard + node.shortestBreak
    }

    /// What a peer lacks to get a vote; `nil` if it lacks nothing.
    private func lack(of peer: NodeID) -> String? {
        guard !node.hasCaughtUp(peer, at: now) else { return nil }
        if circumstances.mistimed.contains(peer) { return "peer \(peer) has another timing" }
        guard policy.wasHeard(peer, by: node, at: now) else {
            return "peer \(peer) does not answer"
        }
        guard let standing = digest(of: peer)?.standing else {
            return "peer \(peer) runs an earlier version"
        }
        return standing.history == node.record?.history
            ? "peer \(peer) is getting the log" : "peer \(peer) has another history"
    }

    /// Whether a peer answers, and has the same ids in its file as this one.
    private func agrees(_ peer: NodeID) -> Bool {
        answers(peer) && digest(of: peer)?.hasSameIDs(as: circumstances.digest) == true
    }

    private func answers(_ peer: NodeID) -> Bool { peer == node.id || node.hears(peer, at: now) }
}
