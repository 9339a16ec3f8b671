internal import RaftPOSIX
internal import Raft
internal import RaftWire

extension ClusterClient {
    /// Those of the peers at these indices whose path from this machine loses only long datagrams.
    ///
    /// A request for metrics has the greatest length, and its reply nearly so. That tries both
    /// directions, and works with every version.
    package func peersBehindNarrowPath(among indices: [Int], patience: Duration) throws -> [Int] {
        var long = RetryPolicy(retries: [.milliseconds(100)], repetition: nil)
        long.shortens = false
        let silent = Set(indices).subtracting(try answering(among: indices, long, patience))
        return try answering(among: indices.filter(silent.contains), .once, patience)
    }

    private func answering(
        among indices: [Int], _ policy: RetryPolicy, _ patience: Duration
    ) throws -> [Int] {
        guard !indices.isEmpty else { return [] }
        var query = query(.metrics(after: 0), policy)
        query.limit(to: indices)
        try run(&query, until: .now + patience) { query in
            indices.allSatisfy { !query.targets[$0].replies.isEmpty }
        }
        return indices.filter { !query.targets[$0].replies.isEmpty }
    }
}
