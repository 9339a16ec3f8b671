internal import POSIX
internal import Raft
internal import RaftConfiguration

/// The peers' addresses for one run: a private loopback host, and non-ephemeral ports.
struct ClusterLayout {
    let name = "test"
    let ids: [NodeID]
    let timing: Timing
    private let priorities: [NodeID: Int]
    private let host: SocketAddress
    private let spelledHost: String

    /// The first port, below Linux's ephemeral range.
    private let firstPort: UInt16

    init(_ plan: ClusterPlan) throws {
        ids = plan.ids
        timing = plan.timing
        priorities = plan.priorities
        let bytes = (0..<3).map { _ in "\(Int.random(in: 1...254))" }
        spelledHost = plan.host ?? "127." + bytes.joined(separator: ".")
        // On a host of its own, every port is free.
        firstPort = plan.host == nil ? 7_001 : UInt16.random(in: 10_000...30_000)
        let name = spelledHost.filter { !"[]".contains($0) }
        host = try resolve(host: name, port: 1)[0]
    }

    /// The address of the peer with this index in ``ids``.
    func address(at index: Int) -> SocketAddress { address(port: firstPort + UInt16(index)) }

    /// A free address for the stand-in with this index.
    func spareAddress(at index: Int) -> SocketAddress {
        address(port: firstPort + UInt16(ids.count + index))
    }

    private func address(port: UInt16) -> SocketAddress { host.withPort(port) }

    /// The address of the peer with this index, as `cluster.json` spells it.
    func spelling(at index: Int) -> String { "\(spelledHost):\(address(at: index).port)" }

    /// A `cluster.json` in which the peers have these addresses, in the order of ``ids``.
    func json(_ addresses: [String], keyFile: String? = nil) -> String {
        let peers = zip(ids, addresses).map { id, address in
            let priority = priorities[id].map { #", "priority": \#($0)"# } ?? ""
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
