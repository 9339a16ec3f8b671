internal import Raft
internal import RaftWire

/// The addresses of the other peers, and when each of them was last heard.
///
/// The server uses the directory to find out where to send a datagram, and which peer a datagram
/// comes from. There is one entry for each other peer in the cluster file or in the membership
/// record.
///
/// A peer's address is not always the one in the cluster file:
///
/// - If the peer is configured by host name, it has the addresses that the `AddressBook` makes of
///   the last DNS lookup.
/// - If the peer is moving to another address, it is accepted at both addresses for a while.
/// - If a NAT router has changed the peer's source port, replies go to that port for as long as the
///   peer keeps sending from it.
struct PeerDirectory: Hashable, Sendable {
    var entries: [Entry]
    var family: SocketAddress.Family
    var book = AddressBook()

    /// Whether anything has happened that `book` may have to learn or forget.
    var isBookOutdated = true

    /// How long a peer must be silent before its host name is looked up again.
    static let silenceTimeout = Duration.seconds(1)

    /// How long the directory remembers a peer's closed port, or a port that a NAT router has
    /// changed.
    static let observationLifetime = Duration.seconds(3)

    struct Answer: Hashable, Sendable {
        let time: Instant
        let disk: UInt64?
    }

    struct Entry: Hashable, Sendable {
        let id: NodeID
        var address: String
        var needsLookup: Bool
        /// The peer's addresses, of which datagrams are sent to the first that is reachable.
        var endpoints: [SocketAddress]
        /// Whether the member's own disk has answered at the first of `endpoints`, in this run or
        /// according to the address book.
        var isFirstEndpointProven = false
        /// When the peer was last heard at the first of its `endpoints`, and with which disk id.
        var lastAnswer: Answer?
        /// Whether the last lookup of the peer's host name has given a usable address.
        ///
        /// The value is `nil` until the first lookup has ended.
        var isNameResolved: Bool?
        /// Whether `endpoints` come from the address book, because no lookup has succeeded yet.
        var usesRememberedAddress = false
        /// The other addresses of a peer that is changing its address.
        ///
        /// The peer may still be there or may return there, so datagrams from these addresses are
        /// accepted too.
        var alternateEndpoints: [SocketAddress] = []
        /// The peer's entry in the cluster file, if its address there is out of date.
        ///
        /// The address is out of date if the membership record says that the peer has moved away
        /// from it.
        var outdatedFileEntry: ClusterFile.Peer?
        /// The peer's address in the membership record.
        ///
        /// Behind a NAT router, it differs from the address in the cluster file.
        var recordedAddress: String?
        /// Whether the peer is only a former member, in which case its host name is looked up just
        /// once.
        var isFormerMember = false
        /// Whether the peer's host name now resolves to a new address, from which the peer has not
        /// been heard yet.
        var hasUnconfirmedAddress = false
        var lastHeardTime: Instant?
        /// The disk id that the peer advertised in its last datagram.
        var disk: UInt64?
        /// When the peer's host last refused a datagram because no process was listening on the
        /// port.
        var lastRefusalTime: Instant?
        /// The source address of the peer's last datagram, if it is not one of `endpoints`.
        ///
        /// This happens when a NAT router changes the port, or when the peer is still at its old
        /// address.
        var observedSource: SocketAddress?
        /// The time of the last warning that a NAT router has changed the peer's port.
        var lastPortWarningTime: Instant?
        var lookups: LookupSchedule
    }

    /// Creates a directory of the given peers for a socket of the given address family.
    ///
    /// Peers that are configured by host name have no address until their first lookup.
    init(_ peers: [ClusterFile.Peer], family: SocketAddress.Family, at now: Instant) {
        self.family = family
        entries = peers.map { peer in
            Entry(
                id: peer.id, address: peer.address, needsLookup: peer.endpoint == nil,
                endpoints: peer.endpoint.map { [$0] } ?? [], lookups: LookupSchedule(at: now))
        }
    }

    var ids: [NodeID] { entries.map(\.id) }

    /// Returns a peer's configured address as text, which may contain a host name.
    func address(of id: NodeID) -> String? { self[id]?.address }

    /// Returns whether this entry of a cluster file is known to resolve to `endpoint`.
    func resolves(_ peer: ClusterFile.Peer, to endpoint: SocketAddress) -> Bool {
        self[peer.id].map { $0.address == peer.address && $0.endpoints.contains(endpoint) } ?? false
    }

    /// The peers that are moving, and so may be at either their old or their new address.
    var movingPeers: [NodeID] { ids { !$0.alternateEndpoints.isEmpty } }

    /// The peers whose host names now resolve to a new address, from which they have not been heard
    /// yet.
    var peersWithUnconfirmedAddress: [NodeID] { ids { $0.hasUnconfirmedAddress } }

    /// The peers that have been given a new address, but whose last datagram still came from the
    /// old one.
    var peersAtOldAddress: [NodeID] {
        ids { $0.observedSource.map($0.alternateEndpoints.contains) ?? false }
    }

    /// Returns the ids of the entries that match a predicate.
    ///
    /// Every step of the server calls this, so it avoids copying the entries.
    private func ids(where isIncluded: (borrowing Entry) -> Bool) -> [NodeID] {
        var ids: [NodeID] = []
        for index in entries.indices where isIncluded(entries[index]) {
            ids.append(entries[index].id)
        }
        return ids
    }

    /// Returns a peer's current address and its alternate address, leaving out any that the socket
    /// cannot reach.
    func reachableEndpoints(of id: NodeID) -> [SocketAddress] {
        [self[id]?.endpoints, self[id]?.alternateEndpoints].compactMap {
            $0?.first(where: canReach)
        }
    }

    func canReach(_ endpoint: SocketAddress) -> Bool {
        endpoint.family == family || family == .ipv6
    }

    /// Rebuilds the entries from the cluster file (`listed`) and the membership record.
    ///
    /// A peer's address comes from the cluster file, unless the file omits the peer or the record
    /// says that the peer has moved.
    mutating func rebuildEntries(
        listed: [ClusterFile.Peer], _ record: MembershipRecord?, without own: NodeID,
        at now: Instant
    ) {
        let members = record?.members ?? []
        // Ignore a former member that an old cluster file still lists, if a current member has
        // taken over its address.
        let listed = listed.filter { peer in
            let isFormerMember = record?[peer.id]?.isVoting == false
            guard isFormerMember else { return true }
            return !members.contains { member in
                member.isVoting && member.address == peer.address
                    && !listed.contains { $0.id == member.id }
            }
        }
        let unlisted = members.filter { member in
            !listed.contains { $0.id == member.id || $0.address == member.address }
        }
        var next = listed.map { peer in
            // If the cluster file gives a member's recorded address to another peer, ignore the
            // record and follow the file.
            let member = record?[peer.id]
            let isTaken = listed.contains { $0.id != peer.id && $0.address == member?.address }
            return makeEntry(for: peer, isTaken ? nil : member, at: now)
        }
        for member in unlisted.sorted(by: { $0.isVoting && !$1.isVoting }) {
            // Behind a NAT router, the address from an earlier cluster file works better than the
            // recorded one. Keep it, unless the member has moved or was never at that address.
            let known = self[member.id].flatMap { old -> Entry? in
                let hasMovedAway = old.address == member.formerAddress
                let isOtherMachine = old.disk != member.disk && old.address != member.address
                let lastRecordedAddress = old.recordedAddress ?? member.address
                let hasNewAddress = lastRecordedAddress != member.address
                return hasMovedAway || isOtherMachine || hasNewAddress ? nil : old
            }
            let peer = ClusterFile.Peer(id: member.id, address: member.address, endpoint: nil)
            var entry = known ?? makeEntry(for: peer, nil, at: now)
            entry.isFormerMember = !member.isVoting
            entry.outdatedFileEntry = nil
            if entry.isFormerMember { entry.alternateEndpoints = [] }
            next.append(entry)
        }
        let taken = next.flatMap(\.endpoints)
        for index in next.indices {
            next[index].alternateEndpoints.removeAll(where: taken.contains)
            next[index].recordedAddress = record?[next[index].id]?.address
        }
        entries = next.filter { $0.id != own }
        isBookOutdated = true
    }

    private func makeEntry(
        for peer: ClusterFile.Peer, _ member: MembershipRecord.Member?, at now: Instant
    ) -> Entry {
        let moved = member?.formerAddress == peer.address && member?.isVoting == true ? member : nil
        let address = moved?.address ?? peer.address
        let endpoint = moved == nil ? peer.endpoint : nil
        let old = self[peer.id]
        var entry = Entry(
            id: peer.id, address: address, needsLookup: endpoint == nil,
            endpoints: endpoint.map { [$0] } ?? [], lookups: LookupSchedule(at: now))
        if let old, old.address == address {
            entry = old
        } else if let old {
            // If a move is corrected before it has happened, the peer is still at its first address.
            let earlier = old.outdatedFileEntry == nil ? old.alternateEndpoints.prefix(1) : []
            entry.alternateEndpoints = (earlier + old.endpoints).filter { $0 != endpoint }
            entry.lastHeardTime = old.lastHeardTime
            entry.disk = old.disk
            let last = old.observedSource ?? old.endpoints.first(where: canReach)
            entry.observedSource = last == endpoint ? nil : last
        }
        entry.outdatedFileEntry = moved.map { _ in peer }
        entry.isFormerMember = false
        if let endpoint = entry.outdatedFileEntry?.endpoint {
            entry.alternateEndpoints = [endpoint]
        }
        return entry
    }

    subscript(id: NodeID) -> Entry? {
        get { index(of: id).map { entries[$0] } }
        set { if let newValue, let index = index(of: id) { entries[index] = newValue } }
    }

    func index(of id: NodeID) -> Int? { entries.indices.first { entries[$0].id == id } }

    /// Returns where to send datagrams for a peer, or `nil` if the peer has no address that the
    /// socket can reach.
    ///
    /// An IPv6 socket reaches both IPv4 and IPv6 addresses.
    func endpoint(of id: NodeID, at now: Instant) -> SocketAddress? {
        guard let index = index(of: id) else { return nil }
        if let observedSource = entries[index].observedSource,
            let lastHeardTime = entries[index].lastHeardTime,
            now - lastHeardTime < Self.observationLifetime
        {
            return observedSource
        }
        return entries[index].endpoints.first(where: canReach)
    }

    /// Returns where to reply to a datagram whose sender has not been authenticated yet.
    ///
    /// The reply goes to the datagram's source, because two machines may be using that id, and
    /// because the peer may listen at only one of its addresses. The exception is a peer whose port
    /// a NAT router has changed.
    func endpoint(of id: NodeID, answering source: SocketAddress, at now: Instant) -> SocketAddress
    {
        guard self[id]?.endpoints.contains(source) == true, let usual = endpoint(of: id, at: now),
            usual.host == source.host
        else { return source }
        return usual
    }

    var hasPeerWithoutAddress: Bool { entries.contains(where: \.endpoints.isEmpty) }

    /// Returns the peer that has exactly this address and port, or `nil` if there is none.
    func peer(at address: SocketAddress) -> NodeID? {
        let index = entries.indices.first {
            entries[$0].endpoints.contains(address) || entries[$0].observedSource == address
        }
        return index.map { entries[$0].id }
            ?? entries.first { $0.alternateEndpoints.contains(address) }?.id
    }

    /// Returns whether an address is the configured address of a peer, as opposed to a port that a
    /// NAT router has assigned.
    func isConfigured(_ address: SocketAddress) -> Bool {
        entries.contains {
            $0.endpoints.contains(address) || $0.alternateEndpoints.contains(address)
        }
    }

    /// Returns whether any peer other than a former member has this IP address.
    func hasPeerOnHost(_ host: SocketAddress.Host) -> Bool {
        entries.contains { !$0.isFormerMember && $0.endpoints.contains { $0.host == host } }
    }

    /// Returns the peers that have the same IP address as `endpoint`, on any port, and that have
    /// not been heard for a second.
    func silentPeers(onHostOf endpoint: SocketAddress, at now: Instant) -> [NodeID] {
        let host = endpoint.host
        return entries.filter { entry in
            entry.endpoints.contains { $0.host == host }
                && entry.lastHeardTime.map { now - $0 >= Self.silenceTimeout } ?? true
        }.map(\.id)
    }

    /// Returns whether to warn that a NAT router has changed a peer's port.
    ///
    /// The warning is limited to one per minute.
    mutating func shouldWarnAboutPort(of id: NodeID, at now: Instant) -> Bool {
        if let lastPortWarningTime = self[id]?.lastPortWarningTime,
            now - lastPortWarningTime < .seconds(60)
        {
            return false
        }
        self[id]?.lastPortWarningTime = now
        return true
    }

    /// Returns whether an ICMP error from `endpoint` means that the peer is not running.
    ///
    /// A peer that is moving, or whose name has several addresses, may answer at another one.
    func isRefusalConclusive(from endpoint: SocketAddress, of id: NodeID, at now: Instant) -> Bool {
        guard let entry = self[id] else { return false }
        let hasOneAddress = entry.alternateEndpoints.isEmpty && entry.endpoints.count <= 1
        return hasOneAddress || self.endpoint(of: id, at: now) == endpoint
    }

    /// Records that a peer's host refused a datagram because no process is listening on the port.
    mutating func recordConnectionRefused(by id: NodeID, at now: Instant) {
        self[id]?.lastRefusalTime = now
        self[id]?.observedSource = nil
    }

    /// Returns the peers whose hosts have refused a datagram within the last three seconds.
    func peersWithClosedPort(at now: Instant) -> [NodeID] {
        ids { $0.lastRefusalTime.map { now - $0 < Self.observationLifetime } ?? false }
    }

    /// Returns when a peer was last heard, or `nil` if it has never been heard.
    func lastContact(of id: NodeID) -> Instant? {
        index(of: id).flatMap { entries[$0].lastHeardTime }
    }

    func isSilent(_ id: NodeID, for duration: Duration, at now: Instant) -> Bool {
        lastContact(of: id).map { now >= $0 + duration } ?? true
    }

    /// Returns the peers that have been heard since the given time.
    func peersHeard(since instant: Instant) -> [NodeID] {
        ids { $0.lastHeardTime.map { $0 >= instant } ?? false }
    }

    /// Records that a datagram has arrived from a peer.
    ///
    /// `source` is the peer's own address, or another port of its host.
    ///
    /// Hearing a peer normally postpones the next DNS lookup of its name. However, a replaced
    /// machine may keep sending, and must not keep its replacement from being found. So the lookup
    /// is postponed only if `isMember` is true, which means that the sender's disk id matches the
    /// membership record.
    mutating func recordContact(
        _ id: NodeID, with disk: UInt64?, from source: SocketAddress, isMember: Bool,
        at now: Instant
    ) {
        guard let index = index(of: id) else { return }
        if entries[index].lastHeardTime == nil { isBookOutdated = true }
        let wasMoving = !entries[index].alternateEndpoints.isEmpty
        if entries[index].needsLookup, canReach(source),
            entries[index].prefer(source, Answer(time: now, disk: disk), isMember: isMember)
        {
            isBookOutdated = true
        }
        entries[index].disk = disk
        entries[index].recordContact(from: source, at: now)
        if wasMoving, entries[index].alternateEndpoints.isEmpty { isBookOutdated = true }
        if isMember { entries[index].postponeLookup(at: now) }
    }
}

extension PeerDirectory.Entry {
    fileprivate mutating func recordContact(from source: SocketAddress, at now: Instant) {
        lastHeardTime = now
        lastRefusalTime = nil
        hasUnconfirmedAddress = false
        observedSource = endpoints.contains(source) ? nil : source
        if observedSource == nil, outdatedFileEntry == nil { alternateEndpoints = [] }
    }
}
