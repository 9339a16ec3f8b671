internal import RaftPOSIX

/// Chooses the local address from which datagrams are sent to each of the other peers.
///
/// A receiving peer ignores datagrams unless they come from the address that it has for the sender.
/// If this machine has several addresses, each is tried in turn until the receiver responds.
///
/// Suppose that peer 1 listens on 10.0.0.1 and 192.168.0.1, and that peer 2 resolves peer 1's name
/// to 192.168.0.1. Peer 1 first sends from 10.0.0.1, and peer 2 ignores those datagrams. After a
/// second of silence, peer 1 tries 192.168.0.1. Peer 2 now responds, which confirms the address,
/// and peer 1 keeps using it for peer 2.
struct SourceAddressSelector {
    private let addresses: [SocketAddress]
    private var confirmedSources: [SocketAddress: SocketAddress] = [:]
    private var attemptCounts: [SocketAddress: Int] = [:]

    /// Creates a selector that chooses among the peer's listen addresses, which are tried in the
    /// given order.
    init(_ addresses: [SocketAddress]) { self.addresses = addresses }

    /// Whether there is only one address to choose from.
    private var isFixed: Bool { addresses.count == 1 && !addresses[0].isWildcard }

    /// Returns the local address from which to send datagrams to a peer, or `nil` to let the kernel
    /// choose.
    func sourceAddress(for peer: SocketAddress) -> SocketAddress? {
        if let known = confirmedSources[peer] { return known }
        let candidates = candidates(for: peer)
        return candidates.isEmpty
            ? nil : candidates[attemptCounts[peer, default: 0] % candidates.count]
    }

    /// Returns whether the source address for a peer is settled, because it was confirmed or
    /// because there is no alternative.
    func isConfirmed(for peer: SocketAddress) -> Bool { isFixed || confirmedSources[peer] != nil }

    /// Records that `peer` accepts datagrams from the local address `origin`, and uses that address
    /// for it from now on.
    mutating func confirm(_ origin: SocketAddress, for peer: SocketAddress) {
        confirmedSources[peer] = origin
    }

    /// Switches to the next candidate source address for a peer, and returns `false` if there is no
    /// other candidate to try.
    mutating func tryNextAddress(for peer: SocketAddress) -> Bool {
        guard !isConfirmed(for: peer), candidates(for: peer).count > 1 else { return false }
        attemptCounts[peer, default: 0] += 1
        return true
    }

    private func candidates(for peer: SocketAddress) -> [SocketAddress] {
        if isFixed { return addresses }
        return addresses.filter {
            !$0.isWildcard && $0.family == peer.family && $0.isLoopback == peer.isLoopback
        }
    }
}
