internal import RaftPOSIX
internal import RaftWire

/// The unconnected UDP sockets of a peer, one for each listen address, which receive datagrams from
/// any sender.
struct Listeners {
    /// An unconnected UDP socket that receives datagrams from any sender.
    final class Listener {
        let socket: UDPSocket

        var descriptor: CInt { socket.descriptor }
        var address: SocketAddress { socket.localAddress }

        init(_ socket: consuming UDPSocket) { self.socket = socket }
    }

    /// Records where a datagram arrived, so that a reply can be sent from the same local address.
    private struct ReplyRoute {
        let source: SocketAddress
        let listener: Listener
        let destination: SocketAddress.Host?
    }

    /// The listener sockets, with the most likely address first and any wildcard address last.
    private(set) var all: [Listener]

    /// The listener for the address that was the peer's first choice at startup.
    ///
    /// It is never closed, because the guard process (the supervisor of the user's service) shares
    /// its socket.
    private let original: Listener

    /// Where each of the most recently received datagrams arrived, newest last.
    private var replyRoutes: [ReplyRoute] = []
    /// The number of reply routes to keep, one for each datagram that may be waiting for a reply.
    private static let maximumReplyRoutes = 256

    init(_ first: consuming UDPSocket, and others: [SocketAddress]) {
        let primary = Listener(first)
        var additional: [Listener] = []
        for address in others {
            do throws(SystemError) {
                let socket = try UDPSocket(
                    sharingPortWith: primary.socket, additional.map(\.descriptor),
                    at: address.withPort(primary.address.port), connectedTo: nil)
                additional.append(Listener(socket))
            } catch {
                continue
            }
        }
        all = primary.address.isWildcard ? additional + [primary] : [primary] + additional
        original = all[0]
    }

    var addresses: [SocketAddress] { all.map(\.address) }
    var descriptors: [CInt] { all.map(\.descriptor) }

    /// Starts listening on the given addresses, and keeps listening on earlier ones that the
    /// machine still has.
    ///
    /// - Returns: The addresses that datagrams can be sent from.
    /// - Throws: `SystemError` if the first address cannot be bound, in which case nothing has
    ///   changed.
    mutating func listen(
        at addresses: [SocketAddress], among machine: [SocketAddress],
        sharingPortWith connected: [CInt]
    ) throws(SystemError) -> [SocketAddress] {
        var next = [try findOrOpenListener(at: addresses[0], sharingPortWith: connected)]
        for address in addresses.dropFirst() where !address.isWildcard {
            let others = connected + next.map(\.descriptor)
            if let listener = try? findOrOpenListener(at: address, sharingPortWith: others) {
                next.append(listener)
            }
        }
        let earlier = all.filter { old in !next.contains { $0 === old } }
        next += earlier.filter { !$0.address.isWildcard && $0.address.isLocal(among: machine) }
        let wildcard = earlier.filter(\.address.isWildcard)
        let usable = next + wildcard
        all = usable.contains { $0 === original } ? usable : next + [original] + wildcard
        replyRoutes.removeAll { [all] route in !all.contains { $0 === route.listener } }
        return usable.map(\.address)
    }

    private func findOrOpenListener(at address: SocketAddress, sharingPortWith others: [CInt])
        throws(SystemError) -> Listener
    {
        if let known = all.first(where: { $0.address == address }) { return known }
        let others = descriptors.filter { $0 != original.descriptor } + others
        return Listener(
            try UDPSocket(sharingPortWith: original.socket, others, at: address, connectedTo: nil))
    }

    func send(_ bytes: [UInt8], to destination: SocketAddress) -> SendOutcome {
        if let route = replyRoutes.last(where: { $0.source == destination }) {
            return route.listener.socket.send(
                bytes, to: destination, from: route.destination)
        }
        let listener = all.first { $0.socket.canSend(to: destination.family) } ?? all[0]
        return listener.socket.send(bytes, to: destination)
    }

    /// Returns the next datagram that a listener has received, or `nil` if none is waiting.
    mutating func receive(at listener: Listener, _ ready: inout PollList) throws(HostFailure)
        -> RaftPOSIX.Datagram?
    {
        let datagram = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try listener.socket.receive(maximumBytes: Limits.datagramBytes)
        }
        guard let datagram else {
            ready.resetReadiness(of: listener.descriptor, isReadable: false)
            return nil
        }
        if replyRoutes.count == Self.maximumReplyRoutes { replyRoutes.removeFirst() }
        replyRoutes.append(
            ReplyRoute(
                source: datagram.source, listener: listener, destination: datagram.destination)
        )
        return datagram
    }
}
