internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// The saving of the record, which has a file of its own.
struct RecordSaving: Hashable, Sendable {
    /// The record that is being written.
    var current: MembershipRecord?

    /// When to try again after a save has failed.
    var retry: Instant?

    var deadline: Instant? { current == nil ? retry : nil }
}

// Passes values between the policy of the members, the node, the addresses and the disk.
extension RaftServer {
    /// How far indexes jump in a recovery, to lie above those that only the lost peers knew.
    private static var indexJump: UInt64 { 1_000_000_000 }

    /// This peer's file and standing, as its datagrams show them.
    var introduction: ConfigurationDigest {
        var introduction = digest
        introduction.standing = node.standing
        return introduction
    }

    func circumstances(at now: Instant) -> Circumstances {
        var circumstances = Circumstances(settings.file, digest, at: now)
        circumstances.refusal = reloads.refusal
        circumstances.misplaced = peers.misplaced
        circumstances.mistimed = mismatches.configurations
        circumstances.isStateTooLarge = isSnapshotTooLarge
        circumstances.secondsSince2026 =
            wallClock.seconds + UInt64((now - wallClock.read).milliseconds / 1_000)
        return circumstances
    }

    /// Carries out what the policy decides, and saves the record.
    mutating func advanceMembers(_ turn: inout Turn) {
        guard node.disk != nil else { return }
        members.watch(node, at: turn.now)
        followOrders(&turn)
        let decisions =
            members.isAtRest(node, settings.file, digest)
            ? [] : members.decide(node, circumstances(at: turn.now), using: &turn.generator)
        for decision in decisions { carryOut(decision, &turn) }
        if members.isChanging(node) { followOrders(&turn) }
        saveRecord(&turn)
    }

    mutating func followOrders(_ turn: inout Turn) {
        for order in members.orders(for: node, settings.file, at: turn.now) { step(order, &turn) }
    }

    mutating func carryOut(_ decision: Decision, _ turn: inout Turn) {
        switch decision {
        case .write(let record):
            use(.write(record), &turn)
            for peer in peers.ids where members.contacts[peer]?.standing != nil {
                sendRecord(to: peer, &turn)
            }
        case .skipAhead(let record): if skipAhead(&turn) { carryOut(.write(record), &turn) }
        case .recover(let record):
            use(.take(record), &turn)
            for peer in node.others { sendRecord(to: peer, &turn) }
        case .report(let news): turn.note(LogLine(news))
        }
    }

    /// Recovers because the operator says that these members are gone; returns why not, if not.
    mutating func recover(gone: [NodeID]?, request: UInt64, _ turn: inout Turn) -> String? {
        switch members.recover(
            gone: gone, request: request, node, circumstances(at: turn.now), using: &turn.generator)
        {
        case .begins(let record): carryOut(.recover(record), &turn)
        case .underWay: break
        case .refused(let reason): return reason
        }
        return nil
    }

    /// Replaces this leader's log by a snapshot far ahead, which replaces any log of a lost peer.
    ///
    /// - Returns: False while the state machine is busy with that snapshot.
    private mutating func skipAhead(_ turn: inout Turn) -> Bool {
        step(.commitWholeLog, &turn)
        guard let data = wholeState(&turn) else { return !isDetached }
        guard data.count <= Limits.snapshotBytes, !snapshots.isRefused else { return true }
        let index = LogIndex(node.log.last.index.number + Self.indexJump)
        let last = LogPosition(term: node.durable.term, index: index)
        step(.skipAhead(Snapshot(last: last, data: data)), &turn)
        return true
    }

    // MARK: The record

    /// Gives the node an order about its record, and follows the record that it then has.
    mutating func use(_ order: Reconfiguration, _ turn: inout Turn) {
        let old = node.record
        step(order, &turn)
        guard let record = node.record, record != old else { return }
        members.noteRecord(of: node, after: old)
        if record.history != old?.history {
            exchange.strangers = Sightings()
            historyQuestions = [:]
            if let old, !record.ancestors.isEmpty { turn.note(.recovered(record, after: old)) }
        }
        if record.members != old?.members {
            turn.note(.members(record, after: old, at: node.id, disk: node.disk))
        }
        useNextFile(&turn)
        if record.members != old?.members { updateDirectory(&turn) }
        // At a name's previous address, the replaced machine would look like a new disk in its turn.
        for member in record.members where member.votes {
            guard let disk = old?[member.id]?.disk, disk != member.disk else { continue }
            peers.lookUpAgain(member.id, at: turn.now)
        }
        followOrders(&turn)
    }

    private mutating func saveRecord(_ turn: inout Turn) {
        guard !node.isRecordSaved, saving.current == nil, repair == nil,
            turn.now >= saving.retry ?? turn.now
        else { return }
        saving.current = node.record
        turn.output.actions.record = node.record?.bytes
        turn.output.actions.setsLogAside = members.setsLogAside(node)
    }

    /// Notes the end of a save, and tells the leader.
    mutating func noteRecordSaved(failure: String?, _ turn: inout Turn) {
        guard let record = saving.current.take() else { return }
        if let failure {
            if saving.retry == nil { turn.note(.membersUnsaved(failure)) }
            return saving.retry = turn.now + .seconds(1)
        }
        saving.retry = nil
        step(.saved(record), &turn)
        if let leader = node.leader, leader != node.id { probe(leader, &turn) }
    }

    mutating func updateDirectory(_ turn: inout Turn) {
        peers.update(listed: settings.peers, node.record, without: node.id, at: turn.now)
        let ids = peers.ids
        members.keepContacts(with: ids)
        exchange.partners = exchange.partners.filter { ids.contains($0.key) }
        trust.authenticator?.replacePeers(ids.map(\.number), using: &turn.secrets)
    }

    // MARK: For clients

    /// The members that are not where the file says, so that a client with this file finds them.
    func movedPeers(at now: Instant) -> [MovedPeer] {
        let moved = settings.peers.compactMap { peer -> MovedPeer? in
            guard let contact = members.contacts[peer.id], contact.source != peer.endpoint,
                members.wasHeard(peer.id, by: node, at: now),
                !peers.resolves(peer, to: contact.source),
                node.record?.counts(peer.id, disk: contact.standing?.disk) ?? true
            else { return nil }
            return MovedPeer(peer.id, at: "\(contact.source)")
        }
        let ordered = moved.filter { $0.id == node.leader } + moved.filter { $0.id != node.leader }
        return Array(ordered.prefix(MovedPeer.greatestCount))
    }

    /// The reply to GetMembers; `nil` if the record has no such piece.
    func membersPage(from offset: Int?, at now: Instant) -> MembersPage? {
        guard let offset else {
            let refusal = reloads.refusal.map { "peer \(node.id) has refused its new file: \($0)" }
            return .first(
                introduction, waitingFor: refusal ?? members.waitingFor,
                members.strangers(node, at: now).first)
        }
        let size = MembershipRecord.pieceBytes
        guard let bytes = node.record?.bytes, offset < bytes.count, offset.isMultiple(of: size)
        else { return nil }
        return .piece(Piece(of: bytes, at: offset, in: size))
    }
}
