internal import RaftPOSIX
internal import Raft

/// Chooses the network addresses of a test cluster's peers, and generates the cluster files that
/// list them.
///
/// By default, each cluster gets a random loopback address of its own, so that tests can run in
/// parallel without competing for ports.
struct ClusterLayout {
    let clusterName = "test"
    let plan: ClusterPlan
    private let host: SocketAddress
    /// The host as it is written in the cluster file, including the brackets around an IPv6
    /// address.
    private let hostText: String

    /// The port of the first peer, which lies below Linux's range of ephemeral ports.
    private let firstPort: UInt16

    init(_ plan: ClusterPlan) throws {
        self.plan = plan
        let bytes = (0..<3).map { _ in "\(Int.random(in: 1...254))" }
        hostText = plan.host ?? "127." + bytes.joined(separator: ".")
        // A random loopback address is not shared with other runs, so a fixed port is free there.
        firstPort = plan.host == nil ? 7_001 : UInt16.random(in: 10_000...30_000)
        let bareHost = hostText.filter { !"[]".contains($0) }
        host = try resolve(host: bareHost, port: 1)[0]
    }

    /// Returns the address with the given index in the cluster's range of ports.
    ///
    /// The first indexes belong to the peers, and the higher ones are free for the proxy.
    func address(at index: Int) -> SocketAddress { host.withPort(firstPort + UInt16(index)) }

    /// The address of each peer, in the same order as `plan.ids`.
    var addresses: [SocketAddress] { plan.ids.indices.map(address) }

    /// The address of each peer, as it is written in the cluster file.
    var addressStrings: [String] { addresses.map { "\(hostText):\($0.port)" } }

    /// Returns the text of a `cluster.json` that lists the peers at the given addresses.
    func clusterFileJSON(addresses: [String], keyFile: String?) -> String {
        let timing = plan.timing
        let peers = zip(plan.ids, addresses).map { id, address in
            let priority = plan.priorities[id].map { #", "priority": \#($0)"# } ?? ""
            return #"{ "id": \#(id), "address": "\#(address)"\#(priority) }"#
        }
        let timeouts = [timing.electionTimeout.lowerBound, timing.electionTimeout.upperBound]
        let failover =
            timing.failover == .timeoutOnly
            ? #""fastFailover": false"# : #""probing": \#(timing.isProbing)"#
        return """
            {
              "cluster": "\(clusterName)",
              "heartbeatMilliseconds": \(timing.heartbeatInterval.milliseconds),
              "electionTimeoutMilliseconds": \(timeouts.map(\.milliseconds)),
              \(failover),\(keyFile.map { "\n  \"keyFile\": \"\($0)\"," } ?? "")
              "peers": [
                \(peers.joined(separator: ",\n    "))
              ]
            }

            """
    }
}
