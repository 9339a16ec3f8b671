internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration

/// The peers' addresses for one run: a private loopback host, and non-ephemeral ports.
struct ClusterLayout {
    let name = "test"
    let plan: ClusterPlan
    private let host: SocketAddress
    private let spelledHost: String

    /// The first port, below Linux's ephemeral range.
    private let firstPort: UInt16

    init(_ plan: ClusterPlan) throws {
        self.plan = plan
        let bytes = (0..<3).map { _ in "\(Int.random(in: 1...254))" }
        spelledHost = plan.host ?? "127." + bytes.joined(separator: ".")
        // On a host of its own, every port is free.
        firstPort = plan.host == nil ? 7_001 : UInt16.random(in: 10_000...30_000)
        let name = spelledHost.filter { !"[]".contains($0) }
        host = try resolve(host: name, port: 1)[0]
    }

    /// The address with this index: those of the peers come first, and the others are free.
    func address(at index: Int) -> SocketAddress { host.withPort(firstPort + UInt16(index)) }

    /// The addresses of the peers, in the order of their ids.
    var addresses: [SocketAddress] { plan.ids.indices.map(address) }

    /// The same, as `cluster.json` spells them.
    var spellings: [String] { addresses.map { "\(spelledHost):\($0.port)" } }

    /// A `cluster.json` in which the peers have these addresses.
    func json(_ addresses: [String], keyFile: String?) -> String {
        let timing = plan.timing
        let peers = zip(plan.ids, addresses).map { id, address in
            let priority = plan.priorities[id].map { #", "priority": \#($0)"# } ?? ""
            return #"{ "id": \#(id), "address": "\#(address)"\#(priority) }"#
        }
        let timeouts = [timing.electionTimeout.lowerBound, timing.electionTimeout.upperBound]
        return """
            {
              "cluster": "\(name)",
              "heartbeatMilliseconds": \(timing.heartbeatInterval.milliseconds),
              "electionTimeoutMilliseconds": \(timeouts.map(\.milliseconds)),
              "probing": \(timing.isProbing),\(keyFile.map { "\n  \"keyFile\": \"\($0)\"," } ?? "")
              "peers": [
                \(peers.joined(separator: ",\n    "))
              ]
            }

            """
    }
}
