internal import Raft
internal import RaftGuard

/// Checks that guarded commands never overlap, and that each ends before its lease expires.
///
/// A lease is measured by the clock of the command's own machine.
struct CommandChecker: Sendable {
    /// When the lease of each peer's command expires; `nil` if the command cannot be running.
    private var leaseEnds: [Instant?]

    /// The lease expiry that each peer has promised its command.
    private var promised: [Instant]

    /// The latest fencing token given to a command, and the peer that gave it.
    private var token: (term: Term, peer: Int)?

    /// Since when each peer has known that its command ended by itself.
    private var ownEnds: [Instant?]

    /// Whether each peer has asked its command to stop.
    private var isStopped: [Bool]

    /// Whether a clean-up is configured; `isUncleaned` marks the peers on which it is still due.
    private let hasCleanup: Bool
    private var isUncleaned: [Bool]

    /// The peers whose clean-up is late, because no guard could be started for it.
    ///
    /// They hand over without it. Otherwise, a machine without room for a process would keep the
    /// service down.
    var lateCleanups: Set<Int> = []

    /// How many commands have had to end because their lease was not renewed in time.
    private(set) var lateRenewals = 0

    /// The minimum delay before restarting a command that exited by itself.
    private static let leastPause = Duration.milliseconds(100)

    init(peers: Int, hasCleanup: Bool = false) {
        self.hasCleanup = hasCleanup
        isUncleaned = Array(repeating: false, count: peers)
        ownEnds = Array(repeating: nil, count: peers)
        isStopped = Array(repeating: false, count: peers)
        promised = Array(repeating: .zero, count: peers)
        leaseEnds = Array(repeating: nil, count: peers)
    }

    /// Checks an order against the lease of the peer that gives it, and returns any violations.
    mutating func note(
        _ order: GuardOrder, of node: RaftNode, _ index: Int, at now: Instant
    ) -> [String] {
        let until: Instant
        switch order {
        case .start(_, let leaseUntil):
            until = leaseUntil
            promised[index] = until
            isStopped[index] = false
            if let end = ownEnds[index], now < end + Self.leastPause {
                return ["it starts its command again \((now - end).milliseconds) ms after its end"]
            }
        case .extend(let leaseUntil):
            until = leaseUntil
            promised[index] = max(promised[index], until)
            leaseEnds[index] = leaseEnds[index].map { max($0, until) }
        case .stop:
            isStopped[index] = true
            return []
        case .will, .quit: return []
        }
        // An order that the disk delayed past the end of its lease promises nothing.
        guard until > now else { return [] }
        guard let lease = node.lease(at: now), now + lease >= until else {
            return ["it promises its command a longer lease than it has"]
        }
        return []
    }

    /// A peer hears from its guard.
    ///
    /// - Returns: Whether the command ended without the peer asking it to.
    mutating func note(_ report: GuardReport, of index: Int, at now: Instant) -> Bool {
        guard case .ended(_, let end) = report else { return false }
        if end.reason == .lease { lateRenewals += 1 }
        guard end.reason == .itself || end.reason == .check, !isStopped[index] else {
            return false
        }
        ownEnds[index] = now
        return true
    }

    /// A clean-up begins, or could not be started.
    mutating func noteCleanup(of index: Int) { isUncleaned[index] = false }

    /// A peer's process starts: it remembers no command, and cleans up before it listens.
    mutating func noteLife(of index: Int) {
        isUncleaned[index] = false
        ownEnds[index] = nil
        isStopped[index] = true
    }

    mutating func noteStart(of index: Int, in term: Term, at now: Instant) -> [String] {
        var broken: [String] = []
        if isUncleaned[index] {
            broken.append("its command starts before anybody has cleaned up after the last one")
        }
        isUncleaned[index] = hasCleanup
        lateCleanups.remove(index)
        if let token, term < token.term || term == token.term && index != token.peer {
            let other = NodeID(at: token.peer)
            broken.append("its command gets term \(term) after peer \(other)'s got \(token.term)")
        }
        token = (term, index)
        leaseEnds[index] = promised[index]
        if let other = leaseEnds.indices.first(where: { $0 != index && leaseEnds[$0] != nil }) {
            broken.append("its command starts while peer \(NodeID(at: other))'s still runs")
        } else if now >= promised[index] {
            broken.append("its command starts when its lease has ended")
        }
        return broken
    }

    mutating func noteEnd(of index: Int, at now: Instant) -> [String] {
        defer { leaseEnds[index] = nil }
        guard let end = leaseEnds[index], now > end else { return [] }
        return ["its command outlives its lease by \((now - end).microseconds) µs"]
    }

    /// Checks that a leader's command has ended when the leader orders another peer to take over.
    func noteTransfer(_ index: Int) -> [String] {
        leaseEnds[index] != nil ? ["it hands over while its command runs"] : []
    }
}
