internal import Raft
internal import RaftServer

// Checks of priorities in a healthy cluster.
extension Operator {
    /// How long a leader may take to yield: it observes the other peer for 30 s, and that peer
    /// might have stayed away for 10 s first.
    private static let patience: Int64 = 45_000_000

    /// Checks that leadership moves up to a peer of the highest priority and stays there.
    ///
    /// Each move may take as many terms as a transfer.
    mutating func provePriorities() {
        guard violations.isEmpty, cluster.settings.isTimingFit, cluster.settings.mix[.priority] > 0,
            cluster.settings.isPreempting, levelLogs(), var leader = cluster.agreedLeader?.leader
        else { return }
        let term = cluster.highestTerm
        var (moves, end) = (0, cluster.now + patience)
        while violations.isEmpty, cluster.now < end {
            advance()
            guard let next = cluster.agreedLeader?.leader, next != leader else { continue }
            guard priority(of: next) > priority(of: leader) else {
                return noteMove(from: leader, to: next)
            }
            (leader, moves, end) = (next, moves + 1, cluster.now + patience)
        }
        notePriority(of: leader, moves, Int(cluster.highestTerm.number - term.number))
    }

    /// How long a leader may take to yield, including the hold-off after a peer's command failed.
    private var patience: Int64 {
        let spans = cluster.peers.indices.map {
            cluster.peers[$0].server.unpreferred(at: cluster.clock($0)).microseconds
        }
        return Self.patience + (spans.max() ?? 0)
    }

    /// Whether a leader has yet to yield to a peer of higher priority, and could at any moment.
    func mayGiveWay(_ leader: Int) -> Bool {
        cluster.settings.isPreempting && cluster.settings.priority(of: leader) < highestPriority
    }

    private var highestPriority: Int {
        cluster.peers.indices.map { cluster.settings.priority(of: $0) }.max() ?? 0
    }

    private func priority(of peer: NodeID) -> Int {
        cluster.settings.priority(of: peer.index)
    }

    private mutating func noteMove(from old: NodeID, to new: NodeID) {
        cluster.report(
            [
                """
                the leadership moved from peer \(old) of priority \(priority(of: old)) to peer \(new) \
                of priority \(priority(of: new)) in a healthy cluster
                """
            ])
    }

    private mutating func notePriority(of leader: NodeID, _ moves: Int, _ terms: Int) {
        guard violations.isEmpty else { return }
        if priority(of: leader) != highestPriority {
            cluster.report(
                ["peer \(leader) still leads although its priority is only \(priority(of: leader))"]
            )
        } else if terms > moves * TrialLimit(.transfer, cluster.settings).terms {
            cluster.report(
                ["the leadership moved \(moves) times because of priorities, in \(terms) terms"])
        }
    }
}
