internal import Raft
internal import RaftSafetyChecker
internal import RaftServer
internal import RaftWire

// Follows each machine from history to history, and checks how each history begins.
extension SimulationChecker {
    /// For how long a datagram of a history keeps an empty peer from founding, less the drift.
    private static let foundingPause: Int64 = 2_900_000

    func lineage(of index: Int) -> Int { machines[index].lineage }

    func service(of index: Int) -> Int { lineages[lineage(of: index)].service }

    /// A history and those from which it was recovered, the latest first.
    func ancestry(of lineage: Int) -> [Int] {
        Array(sequence(first: lineage) { [lineages] in lineages[$0].parent })
    }

    /// The history that a disk belongs to; `nil` if the disk is empty.
    func lineage(ofDiskAt index: Int, _ disk: SimulatedDisk) -> Int? {
        if let record = disk.record { return histories[record.history] }
        return disk.state.term > .zero ? machines[index].founded : nil
    }

    // MARK: Founding

    /// Notes that a machine without a record enters its first term.
    mutating func noteFirstTerm(
        of index: Int, _ node: RaftNode, _ peers: [SimulatedPeer], _ addresses: SimulatedAddresses,
        at now: TrueTime
    ) {
        let ids = peers[index].file.ids
        let open = lineages.indices.last { lineage in
            lineages[lineage].parent == nil && lineages[lineage].founders ?? ids == ids
                && (!lineages[lineage].isRecorded
                    || peers.indices.contains {
                        $0 != index && machines[$0].history == nil
                            && machines[$0].founded == lineage
                    })
        }
        let lineage = settings.changesMachines ? open ?? lineages.count : 0
        if lineage == lineages.count { lineages.append(Lineage(service: lineage)) }
        lineages[lineage].founders = ids
        machines[index].lineage = lineage
        machines[index].founded = lineage
        lineages[lineage].entries.noteStart(of: index)
        machines[index].objection =
            lineage > 0 && node.durable.vote == node.id
            ? objectionToFounding(by: index, peers, addresses, at: now) : nil
    }

    /// Why a founding beside another history has no excuse; `nil` if no member was in reach in time.
    private func objectionToFounding(
        by index: Int, _ peers: [SimulatedPeer], _ addresses: SimulatedAddresses, at now: TrueTime
    ) -> String? {
        let own = machines[index]
        let file = peers[index].file
        if own.heard.values.contains(where: { $0.time < now && now - $0.time < Self.foundingPause })
        {
            return "a member of another one has just spoken to it"
        }
        guard file == peers[index].firstFile else { return nil }
        let member = file.ids.compactMap { addresses.peer($0, in: file) }.first { other in
            peers[other].disk.record != nil && peers[other].isRunning
                && machines[other].steadySince <= own.started && !own.missed.contains(other)
                && lineage(of: other) != own.lineage
        }
        return member.map { "peer \(peers[$0].id) of its file has another one, and is in reach" }
    }

    // MARK: Records

    /// Moves a machine to the history of its record, and checks a recovery that it has begun.
    mutating func follow(
        _ record: MembershipRecord, of index: Int, applied: LogIndex, _ peers: [SimulatedPeer],
        at now: TrueTime
    ) -> [String] {
        guard record.history != machines[index].history else { return [] }
        var broken: [String] = []
        if histories[record.history] == nil, let parent = record.ancestors.last {
            var lineage = Lineage(service: service(of: index), parent: histories[parent])
            lineage.isLossless = record.phase == .regrouping
            histories[record.history] = lineages.count
            lineages.append(lineage)
            if !isAskedToRecover { broken = checkUnattended(record, by: index, peers, at: now) }
        }
        // The first record may come later in this turn than the election of its writer.
        guard let lineage = histories[record.history] ?? machines[index].founded else { return [] }
        histories[record.history] = lineage
        if lineage != machines[index].lineage {
            lineages[lineage].entries.noteStart(of: index, after: applied)
        }
        machines[index].lineage = lineage
        machines[index].history = record.history
        lineages[lineage].isRecorded = true
        return broken
    }

    private func checkUnattended(
        _ record: MembershipRecord, by index: Int, _ peers: [SimulatedPeer], at now: TrueTime
    ) -> [String] {
        guard peers[index].file.mayBootstrap else {
            return ["it recovers by itself, although its file forbids that"]
        }
        let patience = peers[index].node.timing.electionTimeout.lowerBound.microseconds
        let alive = peers[index].disk.record?.members.first { member in
            member.votes && !record.counts(member.id, disk: member.disk)
                && machines[index].heard.values.contains {
                    $0.disk == member.disk && now - $0.time < patience
                }
        }
        return alive.map { ["it recovers by itself, but has just heard member \($0.id)"] } ?? []
    }

    // MARK: Leaders

    /// Checks a new leader against its history, and the first one against the earlier histories.
    mutating func noteLeader(_ node: RaftNode, _ index: Int, _ file: SimulatedFile) -> [String] {
        let own = lineage(of: index)
        var broken = lineages[own].elections.note(leader: NodeID(at: index), in: node.durable.term)
        broken += lineages[own].entries.missing(in: node)
        if lineages[own].beginning == nil {
            broken += begin(own, under: node)
            if lineages[own].parent == nil,
                let objection = file.mayBootstrap
                    ? machines[index].objection : "its file forbids that"
            {
                broken.append("it founds a cluster, although \(objection)")
            }
        }
        latestService = lineages[own].service
        leases.assign(index, to: latestService)
        commands.services[index] = latestService
        return broken
    }

    /// Decides whether a recovered history goes on with its parent's service, and so with its promises.
    private mutating func begin(_ own: Int, under leader: RaftNode) -> [String] {
        defer { lineages[own].beginning = (leader.durable.term, leader.log.last) }
        let earlier = ancestry(of: own).dropFirst()
        guard let parent = earlier.first(where: { lineages[$0].beginning != nil }) else {
            return []
        }
        let hasRival = lineages.indices.contains {
            lineages[$0].beginning != nil && ancestry(of: $0).dropFirst().contains(parent)
        }
        if lineages[own].isLossless, !hasRival {
            lineages[own].service = lineages[parent].service
            return lineages[parent].entries.missing(in: leader)
        }
        lineages[own].service = own
        if !hasRival { commands.inheritToken(of: lineages[parent].service, in: own) }
        return lineages[own].claimsNoLoss
            ? ["it says that nothing is lost, but other members have gone on without it"] : []
    }

    // MARK: Last copies

    /// Checks that a write leaves a copy of the last entry that a recovery has given up.
    func checkCopies(
        afterEnd old: LogPosition, _ peers: [SimulatedPeer], _ shelf: [SimulatedDisk]
    ) -> [String] {
        for lineage in lineages {
            guard let parent = lineage.parent, let (term, inherited) = lineage.beginning,
                let lost = lineages[parent].entries.lastCommitted, lost > inherited
            else { continue }
            func holds(_ last: LogPosition) -> Bool { last >= lost && last.term < term }
            guard holds(old),
                !(peers.map(\.disk) + shelf).contains(where: {
                    holds($0.log.last) || $0.logsAside.contains(where: holds)
                })
            else { continue }
            return ["it overwrites the last copy of \(lost), which was committed"]
        }
        return []
    }
}
