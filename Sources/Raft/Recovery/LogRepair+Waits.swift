// Decides whether the replies show that the damaged log is no longer needed (see <doc:Safety>).
extension LogRepair {
    /// Why the damaged peer waits for another one.
    package enum Wait: String, Hashable, Sendable, CaseIterable {
        case silent = "no answer; down, or damaged too"
        case empty = "an empty data directory"
        case incomplete = "still getting its log back, or unable to save it"
        case leaderless = "no leader, which an earlier version or a new set of peers needs"
        case unacquainted = "no memory of this peer, as in a cluster that began anew"
        case replaced = "a new disk, which is no member yet"
        case changing = "an unfinished change of the members"
    }

    /// The peers to wait for; empty if the damaged log is no longer needed.
    package func waits(of node: RaftNode, _ memory: ClusterMemory) -> [NodeID: Wait] {
        // "A peer that has never been in a term has no entries, and does not wait."
        guard !node.durable.isEmpty else { return [:] }
        return node.record.map { waits(of: node, under: $0) } ?? waits(ofFixed: node, memory)
    }

    // MARK: With a record

    private func waits(of node: RaftNode, under record: MembershipRecord) -> [NodeID: Wait] {
        let answers = answers(to: node)
        // "One member has led the damaged peer's term or a later one."
        guard
            !answers.values.contains(where: { $0.message.hasAllCommitted(upTo: node.durable.term) })
        else { return [:] }
        // Only a recovery, or a half that this peer makes up alone, keeps an entry on one disk.
        let mayHaveLastCopy =
            record.isUnanimous || record.ids == [node.id] || record.nextIDs == [node.id]
        // "All other members answer under the same record, each with its whole log."
        var waits: [NodeID: Wait] = [:]
        for member in record.members where member.votes && member.id != node.id {
            if member.part == .replacing || node.membership.vacancies.contains(member.id) {
                waits[member.id] = .replaced
            } else if let answer = answers[member.id] {
                let isChanging = mayHaveLastCopy || answer.standing?.version != record.version
                let isWhole = answer.message.hasWholeLog == true
                waits[member.id] = isChanging ? .changing : isWhole ? nil : .incomplete
            } else {
                waits[member.id] = .silent
            }
        }
        return waits.isEmpty && mayHaveLastCopy ? [node.id: .changing] : waits
    }

    // MARK: In a fixed cluster

    /// "All others must answer with their whole logs, even under a leader".
    private func waits(ofFixed node: RaftNode, _ memory: ClusterMemory) -> [NodeID: Wait] {
        let answers = answers(to: node).mapValues(\.message)
        // A leader of this peer's term or a later one has every entry that this peer helped commit.
        let isLed = answers.values.contains { $0.isLeader && $0.term >= node.durable.term }
        var waits: [NodeID: Wait] = [:]
        for peer in node.others { waits[peer] = wait(for: answers[peer], isLed: isLed) }
        guard waits.isEmpty else { return waits }
        let hasSamePeers = memory.members.isEmpty || memory.members == node.membership.members
        // A peer without voting rights acknowledges nothing, so the others may never have heard it.
        let isRemembered =
            memory.answers.isEmpty || node.durable.votingRights == nil
            || answers.values.contains { $0.rememberedTerm != nil }
        for peer in node.others {
            waits[peer] = !isRemembered ? .unacquainted : hasSamePeers || isLed ? nil : .leaderless
        }
        return waits
    }

    private func wait(for reply: Probe.Reply?, isLed: Bool) -> Wait? {
        guard let reply else { return .silent }
        guard !reply.isEmpty else { return .empty }
        if let hasWholeLog = reply.hasWholeLog { return hasWholeLog ? nil : .incomplete }
        // An earlier version does not say whether it is getting its log back.
        guard isLed, let leadersLog else { return .leaderless }
        return reply.lastLog >= leadersLog ? nil : .incomplete
    }
}

extension Probe.Reply {
    /// Whether the sender's log has every entry that was or will be committed in a term up to this
    /// one: it has led that term or a later one, or has an entry of a later leader (§5.4.3).
    fileprivate func hasAllCommitted(upTo term: Term) -> Bool {
        ledTerm.map { $0 >= term } == true || hasWholeLog == true && lastLog.term > term
    }
}
