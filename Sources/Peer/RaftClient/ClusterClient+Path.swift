internal import RaftPOSIX
internal import Raft
internal import RaftWire

extension ClusterClient {
    /// Returns the indices of the peers that are reachable with short datagrams but not with long
    /// ones.
    ///
    /// The test uses a request for metrics, which has the maximum length and gets a reply that is
    /// nearly as long. That exercises both directions, and works with peers of every release.
    package func peersLosingLongDatagrams(among indices: [Int], timeout: Duration) throws
        -> [Int]
    {
        var long = RetryPolicy(retries: [.milliseconds(100)], pollInterval: nil)
        long.shortensRetries = false
        let silent = Set(indices).subtracting(try respondingPeers(among: indices, long, timeout))
        return try respondingPeers(among: indices.filter(silent.contains), .once, timeout)
    }

    private func respondingPeers(
        among indices: [Int], _ policy: RetryPolicy, _ timeout: Duration
    ) throws -> [Int] {
        guard !indices.isEmpty else { return [] }
        var query = makeQuery(.metrics(after: 0), policy)
        query.restrict(toPeersAt: indices)
        try runQuery(&query, until: .now + timeout) { query in
            indices.allSatisfy { !query.targets[$0].replies.isEmpty }
        }
        return indices.filter { !query.targets[$0].replies.isEmpty }
    }
}
