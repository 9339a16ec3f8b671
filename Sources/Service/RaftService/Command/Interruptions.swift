internal import Raft
internal import RaftWire

/// The runs that a lapsed lease has ended, and the timing that would have spared them.
struct Interruptions: Hashable, Sendable {
    private struct Lapse: Hashable {
        let term: Term
        let leaseUntil: Instant
        /// How long the peer was out of touch with a majority; `nil` while it still is.
        var pause: Duration?
    }

    private(set) var total: UInt64 = 0
    private var lapses: [Lapse] = []

    /// Clients learn of this many lapses at most, each for this long.
    private static let capacity = 1_000, memory = Duration.seconds(3_600)

    mutating func add(_ run: CommandRun) {
        total += 1
        if lapses.count == Self.capacity { lapses.removeFirst() }
        lapses.append(Lapse(term: run.term, leaseUntil: run.leaseUntil))
    }

    /// Measures the last pause once the lease is back, or a later term has a leader.
    mutating func follow(_ node: RaftNode, at now: Instant) {
        guard let last = lapses.last, last.pause == nil, node.leader != nil,
            node.durable.term > last.term || node.lease(at: now) ?? .zero > node.timing.leaseNotice
        else { return }
        // The pause began before the heartbeat after the one that gave the lease.
        let lead = node.timing.electionTimeout.lowerBound - node.timing.heartbeatInterval
        lapses[lapses.count - 1].pause = now - (last.leaseUntil - lead)
    }

    func add(to report: inout CommandReport, _ timing: Timing, at now: Instant) {
        let recent = lapses.filter { now < $0.leaseUntil + Self.memory }
        guard let longest = recent.map({ $0.pause ?? Self.memory }).max() else { return }
        report.interruptions = UInt64(recent.count)
        report.sparingTimeout = timing.longerTimeout(surviving: longest)
    }
}
