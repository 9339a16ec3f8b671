internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftWire

/// What a test has observed while it waited for a cluster, kept to explain a timeout.
///
/// A timeout has one of two causes: the peers did something wrong, or the machine was too busy to
/// run them. So the description gives the age of each reply, and the test's own longest delay.
struct WaitObservations {
    private let cluster: Cluster

    /// The number of lines that each peer had logged before the wait, which are not its cause.
    private let earlierLineCounts: [Int]

    /// The latest reply of each peer, however old it is.
    private var replies: [PeerQuery.ReceivedReply?]

    private var lastCheck = Instant.now
    private var longestGap = Duration.zero

    /// How many of each peer's last log lines the description quotes.
    private static let quotedLines = 3

    init(of cluster: Cluster) {
        self.cluster = cluster
        earlierLineCounts = cluster.peers.map(\.logLines.count)
        replies = cluster.peers.map { _ in nil }
    }

    /// Records the replies that the query has received so far.
    mutating func record(_ query: PeerQuery, at now: Instant) {
        replies = zip(query.targets, replies).map { target, known in target.replies.last ?? known }
        longestGap = max(longestGap, now - lastCheck)
        lastCheck = now
    }

    func describe(at now: Instant) -> String {
        var lines = cluster.peers.indices.flatMap { index in
            ["peer \(cluster.peers[index].id) \(state(ofPeerAt: index, at: now))"]
                + newMessages(ofPeerAt: index).map { "    it logged: \($0)" }
        }
        if let isolated = cluster.proxy?.isolatedPeers, !isolated.isEmpty {
            lines.append("the test had cut off the peers \(isolated)")
        }
        lines.append("the test's checks were at most \(longestGap.milliseconds) ms apart")
        return lines.joined(separator: "\n")
    }

    private func state(ofPeerAt index: Int, at now: Instant) -> String {
        if let exit = try? cluster.peers[index].reap() { return "has ended with \(exit)" }
        guard let received = replies[index], case .state(let report) = received.reply else {
            return "did not reply during the wait"
        }
        let age = (now - received.arrivalTime).milliseconds
        let leader = report.leader.map { "leader \($0)" } ?? "no leader"
        return "replied \(age) ms ago as \(report.role) in term \(report.term), with \(leader)"
    }

    private func newMessages(ofPeerAt index: Int) -> [String] {
        let lines = cluster.peers[index].logLines.dropFirst(earlierLineCounts[index])
        // Behind the proxy, each peer's file lists other addresses on purpose. The peers warn about
        // that, and quoting the warning would send the reader after a fault that does not exist.
        let relevant = lines.filter { cluster.proxy == nil || $0.event != "otherLayout" }
        return relevant.suffix(Self.quotedLines).map(\.message)
    }
}
