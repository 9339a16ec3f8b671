internal import Raft

// While the log is damaged, the server passes no messages and no ticks to its Raft node, so the
// node saves nothing and the damaged files stay untouched.
extension RaftServer {
    /// The peers whose replies this peer needs before it may vote.
    var awaitedPeers: [NodeID] {
        if let repair { return repair.waitReasons(for: node, memoryTracker.memory).keys.sorted() }
        guard !node.isMember, node.record?[node.id]?.isVoting == true else {
            return node.awaitedPeers
        }
        return node.others.filter { peers.lastContact(of: $0) == nil }
    }

    /// Replaces a damaged log as soon as the replies of the other peers show that this is safe.
    mutating func advanceRepair(_ step: inout ServerStep) {
        guard let repair,
            let (change, newest) = node.replaceDamagedLog(after: repair, memoryTracker.memory)
        else { return }
        self.repair = nil
        step.save(change)
        updateStorageState(&step)
        step.log(.damagedLogReplaced(newest))
    }

    /// Asks the other peers how far their logs go, in order to repair this peer's damaged log.
    ///
    /// This method also logs which peers the repair is still waiting for.
    mutating func queryPeerLogs(_ step: inout ServerStep) {
        for query in repair?.beginProbeRound(of: node, at: step.now) ?? [] {
            sendMessage(query, &step)
        }
        guard let waits = repair?.waitReasonsToReport(of: node, memoryTracker.memory, at: step.now)
        else { return }
        step.log(.logRepairWaiting(waits, hasRecord: node.hasRecord))
    }
}
