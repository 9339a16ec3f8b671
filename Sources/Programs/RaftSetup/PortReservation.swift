internal import RaftPOSIX

/// Holds the peer's UDP port during `raftctl init`, so that two machines cannot create the same
/// cluster at once.
///
/// `init` first probes this port on the other machines. Without `--force`, it proceeds only if each
/// of them replies with ICMP "port unreachable". A machine that holds the port sends no such reply,
/// so a concurrent `init` on another machine stops.
final class PortReservation {
    private var socket: UDPSocket?

    init(_ port: UInt16) {
        socket = try? UDPSocket(boundTo: .wildcard(.ipv6, port: port))
        if socket == nil { socket = try? UDPSocket(boundTo: .wildcard(.ipv4, port: port)) }
    }

    func release() { socket = nil }
}
