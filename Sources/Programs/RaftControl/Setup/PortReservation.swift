internal import RaftPOSIX

/// Occupies the peer's UDP port while `raftctl init` runs, until the peer starts.
///
/// Without `--force`, `init` proceeds only if all other machines refuse datagrams to this port. A
/// reserved port stays silent instead, so an `init` that runs on another machine at the same time
/// does not create a second cluster.
final class PortReservation {
    private var socket: UDPSocket?

    init(_ port: UInt16) {
        socket = try? UDPSocket(boundTo: .wildcard(.ipv6, port: port))
        if socket == nil { socket = try? UDPSocket(boundTo: .wildcard(.ipv4, port: port)) }
    }

    func release() { socket = nil }
}
