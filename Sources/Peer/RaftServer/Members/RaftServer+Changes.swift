internal import Raft
internal import RaftWire

// A leader moves the members to those of its file, through a joint consensus (§6).
extension RaftServer {
    private typealias Member = MembershipRecord.Member

    /// How long a new peer must have answered, so that one that keeps crashing does not get a vote.
    private static var probation: Duration { .seconds(2) }

    /// How long a change may wait for one reason before the log reports it.
    private static var quietWait: Duration { .seconds(3) }

    mutating func changeMembers(_ turn: inout Turn) {
        if let mark = members.mark, !node.isLeader || mark.version.term != node.durable.term {
            members.mark = nil
            updateNode(&turn)
        }
        guard node.isLeader, canSave else { return members.wait = nil }
        guard let record = members.record else { return writeFirstRecord(&turn) }
        let reason = record.phase == .settled ? begin(after: record, &turn) : finish(record, &turn)
        guard let reason else { return members.wait = nil }
        members.stir(at: turn.now)
        if reason != members.wait?.reason {
            members.wait = .init(reason: reason, reportAt: turn.now + Self.quietWait)
        } else if let due = members.wait?.reportAt, turn.now >= due {
            members.wait?.reportAt = nil
            turn.note(.membersWait(reason))
        }
    }

    /// Adopts a record in this leader's term, and sends it to everybody.
    mutating func write(_ record: MembershipRecord, _ turn: inout Turn) {
        var record = record
        let isChange =
            record.members != members.record?.members || record.phase != members.record?.phase
        record.version = .init(node.durable.term, record.version.number + (isChange ? 1 : 0))
        members.mark = .init(
            version: record.version, index: node.log.last.index,
            since: record.phase == .settled ? .zero : turn.now, keepsLeading: isChange)
        adopt(record, &turn)
        for peer in peers.ids where members.contacts[peer]?.standing != nil {
            sendRecord(to: peer, &turn)
        }
    }

    /// Whether a record may be replaced: it is this leader's own, a majority has saved it, and its
    /// members carry the entries and the leases of all earlier members.
    private mutating func isCommitted(_ record: MembershipRecord, _ turn: inout Turn) -> Bool {
        guard let mark = members.mark, mark.version == record.version else {
            if record.phase == .recovering { skipAhead(&turn) }
            write(record, &turn)
            return false
        }
        let isSaved = node.membership.isQuorum { peer in
            peer == node.id ? members.isSaved : members.contacts[peer]?.confirmed == mark.version
        }
        return isSaved && node.membersCarry(mark.index, since: mark.since, at: turn.now)
    }

    // MARK: The first record

    /// Ends the fixed mode when all peers answer, each with a disk id.
    private mutating func writeFirstRecord(_ turn: inout Turn) {
        members.wait = nil
        let areReady = node.others.allSatisfy { peer in
            guard let standing = members.contacts[peer]?.standing else { return false }
            return standing.history == nil && node.hears(peer, at: turn.now)
        }
        guard areReady, !node.isBarred else { return }
        write(firstRecord(of: settings.peers, &turn), &turn)
    }

    /// Gives a history to a directory of an earlier version whose peer was alone, before it meets
    /// newcomers that may have founded a cluster of their own.
    mutating func recordSoleMembership(_ turn: inout Turn) {
        guard members.disk != nil, memory.memory.members == [node.id],
            node.durable.votingRights != nil, canSave
        else {
            return
        }
        var record = firstRecord(of: settings.peers.filter { $0.id == node.id }, &turn)
        record.version.number = 1
        adopt(record, &turn)
    }

    private func firstRecord(of peers: [ServerSettings.Peer], _ turn: inout Turn)
        -> MembershipRecord
    {
        MembershipRecord(
            history: .random(in: Standing.numbers, using: &turn.generator),
            version: .init(node.durable.term, 0),
            members: peers.compactMap(member).sorted { $0.id < $1.id })
    }

    /// A peer of the file as a member, with the disk that answers for it.
    func member(_ peer: ServerSettings.Peer) -> MembershipRecord.Member? {
        let disk = peer.id == node.id ? members.disk : members.contacts[peer.id]?.standing?.disk
        return disk.map {
            Member(peer.id, disk: $0, address: peer.address, priority: peer.priority)
        }
    }

    // MARK: A change

    /// Begins the next change if one is possible; returns what any change waits for.
    private mutating func begin(after record: MembershipRecord, _ turn: inout Turn) -> String? {
        var (next, now) = (record, turn.now)
        var reason = followFile(&next, at: now)
        if Set(settings.peers.map(\.id)) != Set(record.ids) {
            let obstacle = obstacleToIDs(after: record, at: now)
            if obstacle == nil { changeIDs(&next) }
            reason = obstacle ?? reason
        }
        guard next != record else { return reason }
        if next.members.contains(where: { $0.votes && $0.part != .voter }) { next.phase = .joint }
        guard isCommitted(record, &turn) else { return Self.unsavedReason }
        write(next, &turn)
        return reason
    }

    private static var unsavedReason: String {
        "a majority has not saved the members and the log yet"
    }

    /// Ends a joint consensus or a recovery; returns what that waits for.
    private mutating func finish(_ record: MembershipRecord, _ turn: inout Turn) -> String? {
        guard isCommitted(record, &turn) else { return Self.unsavedReason }
        guard record.nextIDs.contains(node.id) else {
            members.mark?.keepsLeading = false
            updateNode(&turn)
            return "peer \(node.id) leaves, and no peer that stays has taken over yet"
        }
        var next = record
        next.phase = .settled
        for index in next.members.indices where next.members[index].votes {
            next.members[index].part = next.members[index].part == .leaving ? .removed : .voter
        }
        write(next, &turn)
        return nil
    }

    /// Takes new disks, and the addresses and priorities that most files have; returns why a new disk
    /// has to wait.
    private func followFile(_ record: inout MembershipRecord, at now: Instant) -> String? {
        // A disk that is no member has no say, or a machine that was replaced would vote for itself.
        let layouts = settings.peers.map(\.id)
            .filter { answers($0, at: now) && !node.membership.vacancies.contains($0) }
            .map { file(of: $0)?.layout }
        func isMajority(_ layout: String?) -> Bool {
            layouts.count { $0 == layout } > settings.peers.count / 2
        }
        let isAgreed = isMajority(digest.layout)
        var reason: String?
        for (index, old) in record.members.enumerated() where old.votes {
            guard let listed = settings.peers.first(where: { $0.id == old.id }) else { continue }
            let hasMoved = listed.address != old.address
            if isAgreed {
                record.members[index].priority = listed.priority
                if hasMoved { record.members[index].formerAddress = old.address }
                record.members[index].address = listed.address
            }
            guard node.membership.vacancies.contains(old.id), let new = member(listed) else {
                continue
            }
            // Behind routers, each file has its own addresses, and no majority is against this one.
            let isDisputed =
                layouts.contains(where: isMajority) || old.formerAddress == listed.address
            if let lack = lack(of: old.id, at: now) {
                reason = reason ?? lack
            } else if hasMoved && !isAgreed && isDisputed || peers.isAtSpareAddress(old.id) {
                reason =
                    reason ?? "most files have another address for the new disk of peer \(old.id)"
            } else if node.membership.isQuorum(where: { answers($0, at: now) }) {
                (record.members[index].disk, record.members[index].part) = (new.disk, .replacing)
            } else {
                reason =
                    reason ?? "too few members answer to give the new disk of peer \(old.id) a vote"
            }
        }
        return reason
    }

    private func changeIDs(_ record: inout MembershipRecord) {
        let (file, old) = (settings.file, record.ids)
        record.members.removeAll { $0.part == .removed || !$0.votes && file.lists($0.id) }
        for (index, member) in record.members.enumerated() where member.votes {
            if !file.lists(member.id) { record.members[index].part = .leaving }
        }
        for var member in file.peers.filter({ !old.contains($0.id) }).compactMap(member) {
            member.part = .joining
            record.members.append(member)
        }
        record.members.sort { $0.id < $1.id }
    }

    /// Why the ids of this leader's file cannot become the members yet; `nil` if they can.
    ///
    /// The files vote: afterwards a majority has this file, so no later leader goes back by itself.
    private func obstacleToIDs(after record: MembershipRecord, at now: Instant) -> String? {
        if let mistake = mistake(in: settings.file, after: record) { return mistake }
        let (wanted, old) = (settings.peers.map(\.id), record.ids)
        let new = wanted.filter { !old.contains($0) }
        if let lack = new.lazy.compactMap({ lack(of: $0, at: now) }).first { return lack }
        func agrees(_ peer: NodeID) -> Bool {
            answers(peer, at: now) && file(of: peer)?.hasSameIDs(as: digest) == true
        }
        let staying = wanted.count { agrees($0) && !node.membership.vacancies.contains($0) }
        guard node.membership.isQuorum(where: agrees), staying > wanted.count / 2 else {
            let others = Set(old + wanted).sorted().filter { !agrees($0) }
            guard let peer = others.first(where: { answers($0, at: now) }) else {
                return "too few peers answer to decide on the file of peer \(node.id)"
            }
            return "peer \(peer) has other ids in its file than peer \(node.id), the leader"
        }
        let young = new.first { now < (members.contacts[$0]?.since ?? now) + Self.probation }
        return young.map { "peer \($0) has not answered for 2 s yet" }
    }

    /// Why a new disk cannot get a vote yet; `nil` if it can.
    private func lack(of peer: NodeID, at now: Instant) -> String? {
        guard !node.hasCaughtUp(peer, at: now) else { return nil }
        if mismatches.configurations.contains(peer) { return "peer \(peer) has another timing" }
        guard let contact = members.contacts[peer], now < contact.heard + patience else {
            return "peer \(peer) does not answer"
        }
        guard let standing = contact.standing else { return "peer \(peer) runs an earlier version" }
        return standing.history == members.record?.history
            ? "peer \(peer) is getting the log" : "peer \(peer) has another history"
    }

    private func answers(_ peer: NodeID, at now: Instant) -> Bool {
        peer == node.id || node.hears(peer, at: now)
    }

    func file(of peer: NodeID) -> ConfigurationDigest? {
        peer == node.id ? digest : members.contacts[peer]?.file
    }
}
