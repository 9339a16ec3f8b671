internal import Raft

// A peer with a damaged log hands its node no message and no tick, so it saves nothing.
extension RaftServer {
    /// The peers that this peer waits for before it may vote.
    var awaitedPeers: [NodeID] {
        if let repair { return repair.waits(of: node, memory.memory).keys.sorted() }
        guard !node.isMember, node.record?[node.id]?.votes == true else { return node.awaitedPeers }
        return node.others.filter { peers.lastContact(of: $0) == nil }
    }

    /// Replaces the damaged log as soon as the others' replies allow it.
    mutating func advanceRepair(_ turn: inout Turn) {
        guard let repair,
            let (change, newest) = node.replaceDamagedLog(after: repair, memory.memory)
        else { return }
        self.repair = nil
        turn.save(change)
        reportStorage(&turn)
        turn.note(.logReplaced(newest))
    }

    /// Asks the others about their logs, and reports for which of them this peer waits.
    mutating func askForLogs(_ turn: inout Turn) {
        for question in repair?.beginRound(of: node, at: turn.now) ?? [] { send(question, &turn) }
        guard let waits = repair?.report(of: node, memory.memory, at: turn.now) else { return }
        turn.note(.repairWaits(waits, isRecorded: node.hasRecord))
    }
}
