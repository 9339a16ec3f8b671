internal import Raft
internal import RaftServer
internal import RaftStore

// Checks of log replication in a healthy cluster.
extension Operator {
    /// How long to wait for the logs to converge, in microseconds.
    private static let leveling: Int64 = 30_000_000

    /// Waits for every peer to catch up with the leader, and returns whether all did in time.
    ///
    /// A follower keeps entries beyond the leader's last until a new entry conflicts with them.
    mutating func levelLogs() -> Bool {
        if let leader = cluster.peers.firstIndex(where: \.isLeading) { cluster.propose(at: leader) }
        let end = cluster.now + Self.leveling
        while violations.isEmpty, cluster.now < end {
            if let agreement = cluster.agreedLeader {
                let last = cluster.peers[agreement.leader.index].node.log.last
                if cluster.peers.allSatisfy({ $0.disk.log.last == last && $0.disk.canElect }) {
                    return true
                }
            }
            advance()
        }
        if violations.isEmpty, cluster.settings.oldPeers == 0 {
            cluster.report(["the logs do not converge within \(Self.leveling / 1_000) ms"])
        }
        return false
    }

    /// Checks that a leader promptly commits a command that it accepts.
    mutating func proveCommit() {
        guard violations.isEmpty, let leader = cluster.peers.firstIndex(where: \.isLeading) else {
            return
        }
        cluster.numbers.proposals += 1
        let length = min(max(4, cluster.settings.longestCommand), 4_000)
        let prefix = cluster.numbers.proposalPrefix
        let command = prefix + Array(repeating: 0, count: length - prefix.count)
        let before = cluster.peers[leader].node.log.last.index
        let life = cluster.peers[leader].incarnation
        cluster.take(.command(command, ticket: cluster.ticket), at: leader)
        run(for: cluster.settings.timing.electionTimeout.upperBound * 2)
        // A restarted process does not know the commit index yet, and a leader that is handing off
        // accepts no commands.
        guard violations.isEmpty, cluster.peers[leader].incarnation == life,
            cluster.peers[leader].node.log.last.index > before,
            cluster.peers[leader].node.commitIndex <= before
        else { return }
        cluster.report(
            ["as leader, it accepted a command of \(length) bytes but does not commit it"],
            by: leader)
    }

    /// Reads each key once more in the healed cluster, then checks the history of all operations.
    mutating func proveStore() {
        guard violations.isEmpty, !cluster.clients.isEmpty else { return }
        if cluster.settings.isTimingFit, cluster.agreedLeader != nil {
            for key in SimulatedClient.keys where violations.isEmpty { readInPeace(key) }
        }
        for client in cluster.clients.indices { cluster.end(.unknown, of: client) }
        if violations.isEmpty { cluster.report(cluster.checker.store.contradictions()) }
    }

    private mutating func readInPeace(_ key: StoreKey) {
        let reader = cluster.clients.count
        cluster.clients.append(SimulatedClient(isService: false))
        cluster.begin(SimulatedClient.Operation(key: key, change: .none, expected: nil), of: reader)
        while violations.isEmpty, cluster.clients[reader].operation != nil { advance() }
    }
}
