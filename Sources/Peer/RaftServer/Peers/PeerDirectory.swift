internal import Raft
internal import RaftWire

/// The addresses of the other peers, and when each of them was last heard.
struct PeerDirectory: Hashable, Sendable {
    var entries: [Entry]
    var family: SocketAddress.Family

    /// How long a peer must have been silent before its name is looked up again.
    static let patience = Duration.seconds(1)

    /// How long the directory remembers a refusal, and a port that a router has changed.
    static let memory = Duration.seconds(3)

    struct Entry: Hashable, Sendable {
        let id: NodeID
        var address: String
        var isName: Bool
        var endpoints: [SocketAddress]
        /// Where a peer that moves may still be, or be again; it is believed there too.
        var spare: [SocketAddress] = []
        /// The address of the file, if the record says that the peer has moved away from there.
        var outdated: ClusterFile.Peer?
        /// Its address in the record; behind routers, that differs from the file's.
        var recorded: String?
        /// Whether it is only a former member, whose name is looked up once.
        var isFormer = false
        /// Whether its name leads to a new address, from which it has not been heard.
        var isRenamed = false
        var heard: Instant?
        /// The disk that was last heard under its id.
        var disk: UInt64?
        /// When the peer's host last refused a datagram, because no process listens there.
        var refused: Instant?
        /// The last source of the peer's datagrams, if a router has changed its port.
        var detour: SocketAddress?
        /// When the log last said that a router has changed the port.
        var warned: Instant?
        var lookups: LookupSchedule
    }

    /// Creates the directory for a socket of this family; no name has been looked up yet.
    init(_ peers: [ClusterFile.Peer], family: SocketAddress.Family, at now: Instant) {
        self.family = family
        entries = peers.map { peer in
            Entry(
                id: peer.id, address: peer.address, isName: peer.endpoint == nil,
                endpoints: peer.endpoint.map { [$0] } ?? [], lookups: LookupSchedule(at: now))
        }
    }

    var ids: [NodeID] { entries.map(\.id) }

    /// The address to look up for a peer.
    func address(of id: NodeID) -> String? { self[id]?.address }

    /// Whether the address that a file has for a peer is known to lead to this endpoint.
    func resolves(_ peer: ClusterFile.Peer, to endpoint: SocketAddress) -> Bool {
        self[peer.id].map { $0.address == peer.address && $0.endpoints.contains(endpoint) } ?? false
    }

    /// The peers that may be at either of two addresses.
    var moving: [NodeID] { ids { !$0.spare.isEmpty } }

    /// The peers whose names lead to a new address, from which they have not been heard.
    var renamed: [NodeID] { ids { $0.isRenamed } }

    /// The peers that were last heard at an address that they have moved away from.
    var misplaced: [NodeID] { ids { $0.detour.map($0.spare.contains) ?? false } }

    /// Every turn asks for such lists, so this copies no entry.
    private func ids(where isMeant: (borrowing Entry) -> Bool) -> [NodeID] {
        var ids: [NodeID] = []
        for index in entries.indices where isMeant(entries[index]) { ids.append(entries[index].id) }
        return ids
    }

    /// The present and the spare address of a peer, as far as the socket reaches them.
    func everyEndpoint(of id: NodeID) -> [SocketAddress] {
        [self[id]?.endpoints, self[id]?.spare].compactMap { $0?.first(where: reaches) }
    }

    private func reaches(_ endpoint: SocketAddress) -> Bool {
        endpoint.family == family || family == .ipv6
    }

    /// Takes each address from the file, and from the record if the file lacks it or is outdated.
    mutating func update(
        listed: [ClusterFile.Peer], _ record: MembershipRecord?, without own: NodeID,
        at now: Instant
    ) {
        let members = record?.members ?? []
        // A member has taken over the address of a former one, which an old file still lists.
        let listed = listed.filter { peer in
            record?[peer.id]?.votes != false
                || !members.contains { member in
                    member.votes && member.address == peer.address
                        && !listed.contains { $0.id == member.id }
                }
        }
        let unlisted = members.filter { member in
            !listed.contains { $0.id == member.id || $0.address == member.address }
        }
        var next = listed.map { peer in
            // If the file has given a member's address to another peer, only the file can be followed.
            let member = record?[peer.id]
            let isTaken = listed.contains { $0.id != peer.id && $0.address == member?.address }
            return entry(of: peer, isTaken ? nil : member, at: now)
        }
        for member in unlisted.sorted(by: { $0.votes && !$1.votes }) {
            // Behind routers, an earlier file has the better address, but only if the member was there.
            let known = self[member.id].flatMap {
                $0.address == member.formerAddress
                    || $0.disk != member.disk && $0.address != member.address
                    || $0.recorded ?? member.address != member.address ? nil : $0
            }
            let peer = ClusterFile.Peer(id: member.id, address: member.address, endpoint: nil)
            var entry = known ?? entry(of: peer, nil, at: now)
            entry.isFormer = !member.votes
            entry.outdated = nil
            if entry.isFormer { entry.spare = [] }
            next.append(entry)
        }
        let taken = next.flatMap(\.endpoints)
        for index in next.indices {
            next[index].spare.removeAll(where: taken.contains)
            next[index].recorded = record?[next[index].id]?.address
        }
        entries = next.filter { $0.id != own }
    }

    private func entry(
        of peer: ClusterFile.Peer, _ member: MembershipRecord.Member?, at now: Instant
    ) -> Entry {
        let moved = member?.formerAddress == peer.address && member?.votes == true ? member : nil
        let address = moved?.address ?? peer.address
        let endpoint = moved == nil ? peer.endpoint : nil
        let old = self[peer.id]
        var entry = Entry(
            id: peer.id, address: address, isName: endpoint == nil,
            endpoints: endpoint.map { [$0] } ?? [], lookups: LookupSchedule(at: now))
        if let old, old.address == address {
            entry = old
        } else if let old {
            entry.spare = old.endpoints.filter { $0 != endpoint }
            entry.heard = old.heard
            entry.disk = old.disk
            let last = old.detour ?? old.endpoints.first(where: reaches)
            entry.detour = last == endpoint ? nil : last
        }
        entry.outdated = moved.map { _ in peer }
        entry.isFormer = false
        if let spare = entry.outdated?.endpoint { entry.spare = [spare] }
        return entry
    }

    subscript(id: NodeID) -> Entry? {
        get { index(of: id).map { entries[$0] } }
        set { if let newValue, let index = index(of: id) { entries[index] = newValue } }
    }

    func index(of id: NodeID) -> Int? { entries.indices.first { entries[$0].id == id } }

    /// Where to send datagrams for this peer; an IPv6 socket reaches both versions.
    func endpoint(of id: NodeID, at now: Instant) -> SocketAddress? {
        guard let index = index(of: id) else { return nil }
        if let detour = entries[index].detour, let heard = entries[index].heard,
            now - heard < Self.memory
        {
            return detour
        }
        return entries[index].endpoints.first(where: reaches)
    }

    /// Where to answer a datagram that proves nothing yet.
    ///
    /// That is its source, if another machine under the same id may be at the peer's usual address.
    func endpoint(of id: NodeID, answering source: SocketAddress, at now: Instant) -> SocketAddress
    {
        guard let own = self[id]?.endpoints, own.contains(source),
            let usual = endpoint(of: id, at: now), usual.host == source.host || own.contains(usual)
        else { return source }
        return usual
    }

    /// The peer with exactly this address and port.
    func peer(at address: SocketAddress) -> NodeID? {
        let index = entries.indices.first {
            entries[$0].endpoints.contains(address) || entries[$0].detour == address
        }
        return index.map { entries[$0].id } ?? entries.first { $0.spare.contains(address) }?.id
    }

    /// Whether this is a peer's own address, and not a port that a router has given it.
    func isConfigured(_ address: SocketAddress) -> Bool {
        entries.contains { $0.endpoints.contains(address) || $0.spare.contains(address) }
    }

    /// Whether a peer has this host address.
    func hasHost(_ host: SocketAddress.Host) -> Bool {
        entries.contains { !$0.isFormer && $0.endpoints.contains { $0.host == host } }
    }

    /// The silent peers with the same host address, whatever their ports.
    func silentPeers(onHostOf endpoint: SocketAddress, at now: Instant) -> [NodeID] {
        let host = endpoint.host
        return entries.filter { entry in
            entry.endpoints.contains { $0.host == host }
                && entry.heard.map { now - $0 >= Self.patience } ?? true
        }.map(\.id)
    }

    /// Whether to log that a router has changed a peer's port: once a minute at most.
    mutating func isWarningDue(of id: NodeID, at now: Instant) -> Bool {
        if let warned = self[id]?.warned, now - warned < .seconds(60) { return false }
        self[id]?.warned = now
        return true
    }

    /// Notes that a peer's host refused a datagram, because no process listens there.
    mutating func noteRefusal(by id: NodeID, at now: Instant) {
        self[id]?.refused = now
        self[id]?.detour = nil
    }

    /// The peers whose hosts refused a datagram recently.
    func refusing(at now: Instant) -> [NodeID] {
        entries.filter { $0.refused.map { now - $0 < Self.memory } ?? false }.map(\.id)
    }

    /// When a peer was last heard; `nil` if never.
    func lastContact(of id: NodeID) -> Instant? { index(of: id).flatMap { entries[$0].heard } }

    func isSilent(_ id: NodeID, for span: Duration, at now: Instant) -> Bool {
        lastContact(of: id).map { now >= $0 + span } ?? true
    }

    /// The peers that were heard since this instant.
    func heard(since instant: Instant) -> [NodeID] {
        entries.filter { $0.heard.map { $0 >= instant } ?? false }.map(\.id)
    }

    /// Notes that a peer was heard, from its address or from another port of its host.
    ///
    /// Only a member's own disk puts off the next look-up: a machine that was replaced may run on.
    mutating func hear(
        _ id: NodeID, with disk: UInt64?, from source: SocketAddress, isMember: Bool,
        at now: Instant
    ) {
        guard let index = index(of: id) else { return }
        entries[index].disk = disk
        entries[index].hear(from: source, at: now)
        if isMember { entries[index].postponeLookup(at: now) }
    }
}

extension PeerDirectory.Entry {
    fileprivate mutating func hear(from source: SocketAddress, at now: Instant) {
        heard = now
        refused = nil
        isRenamed = false
        detour = endpoints.contains(source) ? nil : source
        if detour == nil, outdated == nil { spare = [] }
    }
}
