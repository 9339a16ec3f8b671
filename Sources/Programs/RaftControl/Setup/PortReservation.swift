internal import RaftPOSIX

/// Keeps the port silent until the peer starts, so that an `init` on another machine gets no refusal.
final class PortReservation {
    private var socket: UDPSocket?

    init(_ port: UInt16) {
        socket = try? UDPSocket(boundTo: .wildcard(.ipv6, port: port))
        if socket == nil { socket = try? UDPSocket(boundTo: .wildcard(.ipv4, port: port)) }
    }

    func release() { socket = nil }
}
