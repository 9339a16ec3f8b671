internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftWire

/// Tracks the addresses at which a client can reach each peer, and which peer a given address
/// belongs to.
///
/// A peer's addresses normally come from the cluster file, and host names are resolved in the
/// background, with an `AddressBook` judging the results. Two other sources can add to them. A peer
/// on this machine may also be tried at the machine's own addresses. And a peer that has moved gets
/// an *alternate address*, which the client learns from another peer's report or from a
/// `LocalRedirect`.
///
/// Peers are identified by their index in the client's configuration.
struct PeerAddresses {
    /// How long a peer must have been silent before its host name is resolved again.
    private static let lookupRefreshInterval = Duration.seconds(5)

    private var entries: [PeerAddressState]
    /// The IP addresses of this machine, with the port set to 0.
    private let machineAddresses: [SocketAddress]
    private let book: AddressBook

    /// How long a lookup may take before the client also tries the remembered address.
    private static let lookupTimeout = Duration.milliseconds(100)

    /// How long after a peer's reply the client ignores reports that the peer has moved.
    private static let recentReplyPeriod = Duration.seconds(1)

    private struct PeerAddressState {
        let id: NodeID
        let address: PeerAddress
        var addresses: [SocketAddress] = []
        var lookup: NameLookup?
        /// An address at which the peer is reported to be, other than the one in the cluster file.
        ///
        /// It is reset to `nil` when the peer replies at the address in the file.
        var alternateAddress: SocketAddress?
        /// Whether requests for the peer go only to `alternateAddress`.
        ///
        /// This is the case when the peer is known to listen there, on this machine.
        var isPinned = false
        /// The address that the peer's latest reply came from.
        ///
        /// It is `nil` if the peer has not replied, or has since become unreachable there.
        var lastReplyAddress: SocketAddress?
        /// The time at which the oldest unanswered request was sent.
        ///
        /// It is `nil` if no request is outstanding.
        var awaitedSince: Instant?
        /// Whether the peer's host name is the name of this machine.
        ///
        /// If so, the client can reach the peer without a name server.
        var hasLocalHostName = false
        /// Whether the caller has declared that the peer runs on this machine.
        var isDeclaredLocal = false
        /// The time at which the first lookup of the peer's host name began.
        let firstLookupTime: Instant
        /// The reason why the peer's host name could not be resolved.
        ///
        /// It is `nil` if the peer has addresses, or if no lookup has failed.
        var lookupError: String?
        /// The time of the peer's latest reply or of the latest lookup of its host name, whichever
        /// is later.
        var lastContact: Instant
        /// The addresses at which the latest request failed to reach the peer, each with the
        /// reason.
        var failedAddresses: [SocketAddress: UnreachableReason] = [:]
    }

    /// Creates the address table for `peers`, and starts resolving their host names.
    ///
    /// `machineAddresses` and `hostName` describe this machine. They are used to recognize which
    /// peers are local.
    init(
        _ peers: [ClusterConfiguration.Peer], machineAddresses: [SocketAddress] = [],
        hostName: String? = nil, book: AddressBook = AddressBook(), at now: Instant
    ) throws(SystemError) {
        entries = []
        self.book = book
        self.machineAddresses = machineAddresses.filter { !$0.isLinkLocal }
        let localPeerID = hostName.flatMap { peers.uniquePeer(withHostName: $0) }
        for peer in peers {
            var entry = PeerAddressState(
                id: peer.id, address: peer.address, firstLookupTime: now, lastContact: now)
            entry.hasLocalHostName = peer.id == localPeerID
            if let address = peer.address.literal {
                entry.addresses = [address]
            } else {
                entry.lookup = try NameLookup(host: peer.address.host, port: peer.address.port)
            }
            entries.append(entry)
        }
        for index in entries.indices where entries[index].lookup != nil {
            let remembered = rememberedAddresses(of: index)
            guard !remembered.isEmpty, let descriptor = entries[index].lookup?.descriptor else {
                continue
            }
            _ = try Poll.wait(for: [descriptor], until: now + Self.lookupTimeout)
            entries[index].addresses = remembered
            _ = applyFinishedLookup(of: index)
        }
    }

    /// Returns where a peer has last answered.
    ///
    /// The peer with this machine's name can only be at an address that this machine still has.
    private func rememberedAddresses(of index: Int) -> [SocketAddress] {
        book.rememberedAddresses(of: "\(entries[index].address)").filter {
            !entries[index].hasLocalHostName || $0.isLocal(among: machineAddresses)
        }
    }

    /// The file descriptors that become readable when a pending name lookup finishes.
    var descriptors: [CInt] { entries.compactMap { $0.lookup?.descriptor } }

    /// Returns all addresses to which requests for a peer should be sent.
    ///
    /// For a peer on this machine, the result can include the machine's own addresses, because the
    /// configured address may not work from here. The name server may be down. Or the address may
    /// belong to a NAT router that does not forward datagrams back to their origin.
    func addresses(of index: Int) -> [SocketAddress] {
        let usual = addressesExceptAlternate(of: entries[index])
        guard let alternate = entries[index].alternateAddress else { return usual }
        if entries[index].isPinned { return [alternate] }
        return usual.filter { $0 != alternate } + [alternate]
    }

    private func addressesExceptAlternate(of entry: PeerAddressState) -> [SocketAddress] {
        let needsMachineAddresses =
            if entry.isDeclaredLocal {
                !entry.addresses.contains { $0.isLocal(among: machineAddresses) }
            } else {
                entry.hasLocalHostName && entry.addresses.isEmpty
            }
        guard needsMachineAddresses else { return entry.addresses }
        return entry.addresses + machineAddresses.map { $0.withPort(entry.address.port) }
    }

    /// Returns the socket addresses to which a peer's configured address resolves.
    func resolvedAddresses(of index: Int) -> [SocketAddress] { entries[index].addresses }

    /// Returns whether a peer has no address yet because its host name is still being resolved.
    func isAwaitingLookup(_ index: Int) -> Bool {
        entries[index].addresses.isEmpty && entries[index].lookup != nil
    }

    /// Records that a peer runs on this machine.
    mutating func markAsLocal(_ index: Int) { entries[index].isDeclaredLocal = true }

    /// Returns `UnreachableReason.unresolved` if the lookup of a peer's host name is still pending,
    /// and `nil` otherwise.
    func unresolvedHostReason(of index: Int, at now: Instant) -> UnreachableReason? {
        guard isAwaitingLookup(index) else { return nil }
        return .unresolved(
            entries[index].address.host, within: now - entries[index].firstLookupTime)
    }

    /// Returns the reason why a peer's host name could not be resolved.
    ///
    /// Returns `nil` if no lookup has failed, or if the peer has an alternate address to try.
    func lookupFailure(of index: Int) -> UnreachableReason? {
        entries[index].alternateAddress == nil
            ? entries[index].lookupError.map { .unknownHost($0) } : nil
    }

    /// Returns the indices of the peers that may be at an address.
    ///
    /// There can be several, because an address that was guessed for one peer may belong to
    /// another.
    func indices(of address: SocketAddress) -> [Int] {
        entries.indices.filter { addresses(of: $0).contains(address) }
    }

    /// Records that a request is being sent to all addresses of a peer.
    ///
    /// - Returns: How long the oldest unanswered request to that peer has been waiting.
    mutating func recordRequest(to index: Int, at now: Instant) -> Duration {
        let since = entries[index].awaitedSince ?? now
        entries[index].failedAddresses = [:]
        entries[index].awaitedSince = since
        return now - since
    }

    /// Records that a peer has replied from the given address.
    mutating func recordReply(_ index: Int, from source: SocketAddress, at now: Instant) {
        entries[index].lastContact = now
        entries[index].lastReplyAddress = source
        entries[index].failedAddresses = [:]
        entries[index].awaitedSince = nil
        if entries[index].addresses.contains(source) { clearAlternateAddress(index) }
    }

    /// Records that a request did not reach a peer at one of its addresses.
    ///
    /// - Returns: The reason why the peer is unreachable, or `nil` if another address may still
    ///   work. The reason is taken from the peer's first address. Later addresses may be guesses,
    ///   and errors about them would not help the user.
    mutating func recordUnreachableAddress(
        of index: Int, at address: SocketAddress, _ reason: UnreachableReason
    ) -> UnreachableReason? {
        entries[index].failedAddresses[address] = reason
        if entries[index].lastReplyAddress == address { entries[index].lastReplyAddress = nil }
        if entries[index].alternateAddress == address { clearAlternateAddress(index) }
        let reasons = addresses(of: index).map { entries[index].failedAddresses[$0] }
        guard !isAwaitingLookup(index), !reasons.contains(nil) else { return nil }
        return reasons.first ?? reason
    }

    /// Starts resolving a peer's host name again if the peer has been silent for too long.
    mutating func refreshNameLookup(_ index: Int, at now: Instant) throws(SystemError) {
        let entry = entries[index]
        guard entry.address.isName, entry.lookup == nil,
            now - entry.lastContact > Self.lookupRefreshInterval
        else { return }
        entries[index].lastContact = now
        entries[index].lookup = try NameLookup(host: entry.address.host, port: entry.address.port)
    }

    /// Applies the results of the name lookups that have finished, and returns the indices of the
    /// affected peers.
    mutating func applyFinishedLookups() -> [Int] {
        entries.indices.filter { applyFinishedLookup(of: $0) }
    }

    mutating func setResolvedAddresses(_ addresses: [SocketAddress], of index: Int) {
        entries[index].addresses = addresses
        entries[index].lookupError = nil
        entries[index].failedAddresses = [:]
    }

    /// Applies the result of a peer's name lookup if it has finished, and returns whether it has.
    ///
    /// After a failed lookup, the peer keeps its previous addresses.
    private mutating func applyFinishedLookup(of index: Int) -> Bool {
        guard let answer = entries[index].lookup?.takeResult() else { return false }
        entries[index].lookup = nil
        let found = (try? answer.get()) ?? []
        let usable = book.usableAddresses(of: "\(entries[index].address)", among: found)
        if !usable.isEmpty {
            setResolvedAddresses(usable, of: index)
        } else if case .failure(let error) = answer {
            entries[index].lookupError = entries[index].addresses.isEmpty ? error.reason : nil
        } else if addresses(of: index).isEmpty {
            entries[index].lookupError = AddressBook.reason(ignoring: found)
        }
        return true
    }
}

// Peers that are not at the address that the cluster file lists.
extension PeerAddresses {
    /// Returns a peer's alternate address if its latest reply came from there.
    ///
    /// An alternate address is one that the cluster file does not list.
    func confirmedAlternateAddress(of index: Int) -> SocketAddress? {
        entries[index].lastReplyAddress == entries[index].alternateAddress
            ? entries[index].lastReplyAddress : nil
    }

    func hasAlternateAddress(_ index: Int) -> Bool { entries[index].alternateAddress != nil }

    func isPinnedToLocalAddress(_ index: Int) -> Bool { entries[index].isPinned }

    /// Returns whether a peer's latest reply came from an address of this machine.
    func lastReplyWasLocal(_ index: Int) -> Bool {
        entries[index].lastReplyAddress?.isLocal(among: machineAddresses) ?? false
    }

    /// Adds an address at which to try a peer that may have moved, and returns whether it was
    /// added.
    ///
    /// The address is ignored in three cases:
    ///
    /// - The peer has replied recently.
    /// - The peer is pinned to an address on this machine.
    /// - The client already tries the peer at that address.
    mutating func setAlternateAddress(_ index: Int, to address: SocketAddress, at now: Instant)
        -> Bool
    {
        let entry = entries[index]
        let hasRepliedRecently =
            entry.lastReplyAddress != nil && now - entry.lastContact < Self.recentReplyPeriod
        guard !hasRepliedRecently, !entry.isPinned, !addresses(of: index).contains(address) else {
            return false
        }
        entries[index].alternateAddress = address
        return true
    }

    /// Makes the client send all requests for a peer to one address on this machine.
    ///
    /// A replacement machine may already use the same peer id while the service is still running
    /// here. Without the pin, requests could reach that machine instead. The pin is removed when
    /// the peer is no longer at the address.
    mutating func pin(_ index: Int, to address: SocketAddress) {
        entries[index].alternateAddress = address
        entries[index].isPinned = true
    }

    /// Copies the addresses that the client learned before the cluster file changed.
    ///
    /// They are still valid, because editing the file does not move any running process.
    mutating func copyLearnedAddresses(from earlier: PeerAddresses) {
        for (index, entry) in entries.enumerated() {
            guard let old = earlier.entries.first(where: { $0.id == entry.id }) else { continue }
            entries[index].alternateAddress = old.alternateAddress
            entries[index].isPinned = old.isPinned
            if old.address == entry.address {
                if !old.addresses.isEmpty { entries[index].addresses = old.addresses }
            } else if let lastReplyAddress = old.lastReplyAddress {
                entries[index].alternateAddress = lastReplyAddress
                entries[index].isPinned = lastReplyAddress.isLocal(among: machineAddresses)
            }
        }
    }

    private mutating func clearAlternateAddress(_ index: Int) {
        entries[index].alternateAddress = nil
        entries[index].isPinned = false
    }
}

extension [ClusterConfiguration.Peer] {
    /// Returns the id of the peer that has the given host name, or `nil` unless exactly one peer
    /// does.
    fileprivate func uniquePeer(withHostName hostName: String) -> NodeID? {
        let matches = filter { $0.address.hasHostName(hostName) }
        return matches.count == 1 ? matches[0].id : nil
    }
}
