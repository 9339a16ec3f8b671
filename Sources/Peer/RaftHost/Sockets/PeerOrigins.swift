internal import RaftPOSIX

/// Chooses the source address of the datagrams to each other peer.
///
/// A peer accepts datagrams only from the address that it has for this one. If that may be one of
/// several addresses, each is tried in turn until the peer answers.
struct PeerOrigins {
    private let addresses: [SocketAddress]
    private var proven: [SocketAddress: SocketAddress] = [:]
    private var turns: [SocketAddress: Int] = [:]

    /// The addresses where a peer listens, in the order of a ``ListeningPlace``.
    init(_ addresses: [SocketAddress]) { self.addresses = addresses }

    /// Whether there is only one address to choose from.
    private var isFixed: Bool { addresses.count == 1 && !addresses[0].isWildcard }

    /// The source address for datagrams to a peer; `nil` to let the system choose.
    func origin(for peer: SocketAddress) -> SocketAddress? {
        if let known = proven[peer] { return known }
        let candidates = candidates(for: peer)
        return candidates.isEmpty ? nil : candidates[turns[peer, default: 0] % candidates.count]
    }

    /// Whether it is certain which address the peer has for this one.
    func isCertain(for peer: SocketAddress) -> Bool { isFixed || proven[peer] != nil }

    /// Records the address that a peer has for this one.
    mutating func prove(_ origin: SocketAddress, for peer: SocketAddress) { proven[peer] = origin }

    /// Moves on to the next address; false if there is no other.
    mutating func tryNext(for peer: SocketAddress) -> Bool {
        guard !isCertain(for: peer), candidates(for: peer).count > 1 else { return false }
        turns[peer, default: 0] += 1
        return true
    }

    private func candidates(for peer: SocketAddress) -> [SocketAddress] {
        if isFixed { return addresses }
        return addresses.filter {
            !$0.isWildcard && $0.family == peer.family && $0.isLoopback == peer.isLoopback
        }
    }
}
