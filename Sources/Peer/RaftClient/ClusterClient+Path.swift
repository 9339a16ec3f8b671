internal import RaftPOSIX
internal import Raft
internal import RaftWire

extension ClusterClient {
    /// Returns the indices of the peers that are reachable with short datagrams but not with long
    /// ones, and of the peers that the test cannot judge because they answer neither.
    ///
    /// The test uses a request for metrics, which has the maximum length and gets a reply that is
    /// nearly as long. That exercises both directions.
    package func peersLosingLongDatagrams(among indices: [Int], timeout: Duration) throws
        -> (losing: [Int], silent: [Int])
    {
        var long = RetryPolicy(retries: [.milliseconds(100)], pollInterval: nil)
        long.shortensRetries = false
        let passing = try respondingPeers(among: indices, long, timeout)
        let others = indices.filter { !passing.contains($0) }
        let losing = try respondingPeers(among: others, .once, timeout)
        return (losing, others.filter { !losing.contains($0) })
    }

    private func respondingPeers(
        among indices: [Int], _ policy: RetryPolicy, _ timeout: Duration
    ) throws -> [Int] {
        guard !indices.isEmpty else { return [] }
        var query = makeQuery(.metrics(after: 0), policy, toPeersAt: indices)
        try runQuery(&query, until: .now + timeout) { query in
            indices.allSatisfy { !query.targets[$0].replies.isEmpty }
        }
        return indices.filter { !query.targets[$0].replies.isEmpty }
    }
}
