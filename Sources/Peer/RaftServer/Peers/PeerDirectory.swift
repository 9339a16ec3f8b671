internal import Raft
internal import RaftWire

/// The addresses of the other peers, and when each of them was last heard.
///
/// If a peer is configured by name, it has the addresses from the last look-up. While a peer is
/// silent, its name is looked up again and again, because addresses change. If a look-up fails, the
/// peer keeps its addresses until another peer has them.
struct PeerDirectory: Hashable, Sendable {
    private var entries: [Entry]
    private let family: SocketAddress.Family

    /// How long a peer must have been silent before its name is looked up again.
    static let patience = Duration.seconds(1)

    /// The longest pause between two look-ups of a name, while there is a leader.
    static let longestPause = Duration.seconds(5)

    /// How long the directory remembers a refusal, and a port that a router has changed.
    static let memory = Duration.seconds(3)

    fileprivate struct Entry: Hashable, Sendable {
        let id: NodeID
        var address: String
        var isName: Bool
        var endpoints: [SocketAddress]
        /// Where a peer that moves may still be, or be again; it is believed there too.
        var spare: [SocketAddress] = []
        /// The address of the file, if the record says that the peer has moved away from there.
        var outdated: ServerSettings.Peer?
        /// Its address in the record; behind routers, that differs from the file's.
        var recorded: String?
        /// Whether it is only a former member, whose name is looked up once.
        var isFormer = false
        var heard: Instant?
        /// When the peer's host last refused a datagram, because no process listens there.
        var refused: Instant?
        /// The last source of the peer's datagrams, if a router has changed its port.
        var detour: SocketAddress?
        /// When the log last said that a router has changed the port.
        var warned: Instant?
        /// The start of the pause before the next look-up; `nil` while a look-up is under way.
        var pausedAt: Instant?
        var pause = Duration.zero
    }

    /// Creates the directory for a socket of this family; no name has been looked up yet.
    init(_ peers: [ServerSettings.Peer], family: SocketAddress.Family, at now: Instant) {
        self.family = family
        entries = peers.map { peer in
            Entry(
                id: peer.id, address: peer.address, isName: peer.endpoint == nil,
                endpoints: peer.endpoint.map { [$0] } ?? [], pausedAt: now)
        }
    }

    var ids: [NodeID] { entries.map(\.id) }

    /// The address to look up for a peer.
    func address(of id: NodeID) -> String? { self[id]?.address }

    /// The peers that may be at either of two addresses.
    var moving: [NodeID] { entries.filter { !$0.spare.isEmpty }.map(\.id) }

    /// Whether a peer was last heard at the address that it has moved away from.
    func isAtSpareAddress(_ id: NodeID) -> Bool {
        guard let entry = self[id], let detour = entry.detour else { return false }
        return entry.spare.contains(detour)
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
        listed: [ServerSettings.Peer], _ record: MembershipRecord?, without own: NodeID,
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
            // Behind routers, an earlier file has the better address, but only if it has worked.
            let known = self[member.id].flatMap {
                $0.address == member.formerAddress
                    || $0.heard == nil && $0.address != member.address
                    || $0.recorded ?? member.address != member.address ? nil : $0
            }
            let peer = ServerSettings.Peer(id: member.id, address: member.address, endpoint: nil)
            var entry = known ?? entry(of: peer, nil, at: now)
            (entry.isFormer, entry.outdated) = (!member.votes, nil)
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
        of peer: ServerSettings.Peer, _ member: MembershipRecord.Member?, at now: Instant
    ) -> Entry {
        let moved = member?.formerAddress == peer.address && member?.votes == true ? member : nil
        let (address, endpoint) = (
            moved?.address ?? peer.address, moved == nil ? peer.endpoint : nil
        )
        let old = self[peer.id]
        var entry = Entry(
            id: peer.id, address: address, isName: endpoint == nil,
            endpoints: endpoint.map { [$0] } ?? [], pausedAt: now)
        if let old, old.address == address {
            entry = old
        } else if let old {
            entry.spare = old.endpoints.filter { $0 != endpoint }
            entry.heard = old.heard
            let last = old.detour ?? old.endpoints.first(where: reaches)
            entry.detour = last == endpoint ? nil : last
        }
        (entry.outdated, entry.isFormer) = (moved.map { _ in peer }, false)
        if let spare = entry.outdated?.endpoint { entry.spare = [spare] }
        return entry
    }

    private subscript(id: NodeID) -> Entry? {
        get { index(of: id).map { entries[$0] } }
        set { if let newValue, let index = index(of: id) { entries[index] = newValue } }
    }

    private func index(of id: NodeID) -> Int? { entries.indices.first { entries[$0].id == id } }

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

    /// The peers that were heard since this instant.
    func heard(since instant: Instant) -> [NodeID] {
        entries.filter { $0.heard.map { $0 >= instant } ?? false }.map(\.id)
    }

    /// Notes that a peer was heard, from its address or from another port of its host.
    mutating func hear(_ id: NodeID, from source: SocketAddress, at now: Instant) {
        if let index = index(of: id) { entries[index].hear(from: source, at: now) }
    }

    /// When the next look-up is due.
    func deadline(isLed: Bool) -> Instant? {
        entries.lazy.compactMap { $0.dueAt(isLed: isLed) }.min()
    }

    /// The peers whose names to look up now; without a leader, silent peers are needed sooner.
    mutating func dueLookups(isLed: Bool, at now: Instant) -> [NodeID] {
        let due = entries.filter { $0.dueAt(isLed: isLed).map { now >= $0 } ?? false }.map(\.id)
        for id in due {
            self[id]?.pausedAt = nil
            self[id]?.tryOtherName()
        }
        return due
    }

    /// Notes the addresses of a name, and returns whether they are new; an empty list changes
    /// nothing.
    ///
    /// An address belongs to one peer: the one whose look-up had it last, because a host that is
    /// gone leaves its address to another one. But a peer that is heard keeps its addresses,
    /// because a name server may still have them for a host that is gone.
    mutating func resolve(_ id: NodeID, to endpoints: [SocketAddress], at now: Instant) -> Bool {
        guard let index = endLookup(of: id, at: now) else { return false }
        let others = entries.indices.filter { $0 != index }
        let taken = others.filter { entries[$0].keepsAddresses(at: now) }
            .flatMap { entries[$0].endpoints }
        let own = endpoints.filter { !taken.contains($0) }
        guard !own.isEmpty else { return false }
        for other in others { entries[other].endpoints.removeAll(where: own.contains) }
        if entries[index].outdated.map({ $0.endpoint == nil }) == true,
            entries[index].endpoints != own
        {
            entries[index].spare = entries[index].endpoints
        }
        defer { entries[index].endpoints = own }
        return entries[index].endpoints != own
    }

    /// Notes that a look-up has failed, and returns whether the peer has no address at all.
    mutating func failLookup(of id: NodeID, at now: Instant) -> Bool {
        endLookup(of: id, at: now).map { entries[$0].endpoints.isEmpty && !entries[$0].isFormer }
            ?? false
    }

    /// Ends a look-up; each pause before the next one is twice as long as the last.
    private mutating func endLookup(of id: NodeID, at now: Instant) -> Int? {
        guard let index = index(of: id) else { return nil }
        if entries[index].pausedAt == nil {
            let pause = min(max(entries[index].pause * 2, Self.patience), Self.longestPause)
            (entries[index].pausedAt, entries[index].pause) = (now, pause)
        }
        return index
    }
}

extension PeerDirectory.Entry {
    fileprivate mutating func hear(from source: SocketAddress, at now: Instant) {
        (heard, refused) = (now, nil)
        detour = endpoints.contains(source) ? nil : source
        if detour == nil, outdated == nil { spare = [] }
        if pausedAt != nil, !endpoints.isEmpty { (pausedAt, pause) = (now, PeerDirectory.patience) }
    }

    /// Whether its addresses are configured, or it was just heard.
    fileprivate func keepsAddresses(at now: Instant) -> Bool {
        !isName || heard.map { now < $0 + PeerDirectory.patience } ?? false
    }

    /// Turns from the record's address to the file's name or back, because the peer is silent.
    fileprivate mutating func tryOtherName() {
        guard let other = outdated, other.endpoint == nil, pause > .zero else { return }
        outdated = ServerSettings.Peer(id: id, address: address, endpoint: nil)
        address = other.address
    }

    fileprivate func dueAt(isLed: Bool) -> Instant? {
        guard isName, let pausedAt, !isFormer || pause == .zero else { return nil }
        return pausedAt + (isLed ? pause : min(pause, PeerDirectory.patience))
    }
}
