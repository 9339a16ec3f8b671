internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration

/// The addresses of the peers, and the peer behind an address.
///
/// Names are looked up in the background.
struct PeerAddresses {
    /// How long a peer with a name must have been silent before its name is looked up again.
    private static let patience = Duration.seconds(5)

    private var entries: [Entry]
    /// The addresses of this machine, with port 0.
    private let own: [SocketAddress]

    /// How long after an answer from the file's address no other address is worth asking.
    private static let loyalty = Duration.seconds(1)

    private struct Entry {
        let id: NodeID
        let address: PeerAddress
        var addresses: [SocketAddress] = []
        var lookup: NameLookup?
        /// Where the peer is said to be, while it does not answer at the file's address.
        var elsewhere: SocketAddress?
        /// Whether only that address is asked, because the peer runs there on this machine.
        var isPinned = false
        /// Where the peer last answered from; ``lastContact`` says when.
        var source: SocketAddress?
        /// When the first request left that has no answer yet.
        var awaitedSince: Instant?
        /// Whether the peer has this machine's name, so that no name server is needed to find it.
        var hasOwnName = false
        /// Whether the caller has said that the peer runs on this machine.
        var isHere = false
        /// When the first look-up of its name began.
        let began: Instant
        /// Why the name has no addresses.
        var failure: String?
        /// When the name was last looked up, or the peer last answered.
        var lastContact: Instant
        /// The addresses at which the last request has not found the peer, and why.
        var misses: [SocketAddress: UnreachableReason] = [:]
    }

    /// Starts to look up the names of these peers; `own` and `hostName` are those of this machine.
    init(
        _ peers: [ClusterConfiguration.Peer], own: [SocketAddress] = [], hostName: String? = nil,
        at now: Instant
    ) throws(SystemError) {
        entries = []
        self.own = own.filter { !$0.isLinkLocal }
        let namesake = hostName.flatMap { peers.namesake(of: $0) }
        for peer in peers {
            var entry = Entry(id: peer.id, address: peer.address, began: now, lastContact: now)
            entry.hasOwnName = peer.id == namesake
            if let address = peer.address.literal {
                entry.addresses = [address]
            } else {
                entry.lookup = try NameLookup(host: peer.address.host, port: peer.address.port)
            }
            entries.append(entry)
        }
    }

    /// The descriptors of the look-ups that are under way, to wait on.
    var descriptors: [CInt] { entries.compactMap { $0.lookup?.descriptor } }

    /// All addresses that a peer may have.
    ///
    /// A peer of this machine may have an address that leads elsewhere: to a router that does not
    /// send such datagrams back, or nowhere while the name server is silent. Then it is asked at
    /// this machine's addresses too.
    func addresses(of index: Int) -> [SocketAddress] {
        let usual = usualAddresses(of: entries[index])
        guard let elsewhere = entries[index].elsewhere else { return usual }
        return (entries[index].isPinned ? [] : usual.filter { $0 != elsewhere }) + [elsewhere]
    }

    private func usualAddresses(of entry: Entry) -> [SocketAddress] {
        let isGuessed =
            entry.isHere
            ? !entry.addresses.contains { $0.isLocal(among: own) }
            : entry.hasOwnName && entry.addresses.isEmpty
        guard isGuessed else { return entry.addresses }
        return entry.addresses + own.map { $0.withPort(entry.address.port) }
    }

    /// The addresses to which the peer's address in the configuration resolves.
    func ownAddresses(of index: Int) -> [SocketAddress] { entries[index].addresses }

    /// Whether the address of a peer is still being looked up for the first time.
    func isUnknown(_ index: Int) -> Bool {
        entries[index].addresses.isEmpty && entries[index].lookup != nil
    }

    /// Records that a peer runs on this machine.
    mutating func noteHere(_ index: Int) { entries[index].isHere = true }

    /// The reason why a peer could not even be asked, if no name server has answered yet.
    func silence(of index: Int, at now: Instant) -> UnreachableReason? {
        guard isUnknown(index) else { return nil }
        return .unresolved(entries[index].address.host, within: now - entries[index].began)
    }

    /// The reason why the name of a peer has no addresses.
    func failure(of index: Int) -> UnreachableReason? {
        entries[index].elsewhere == nil ? entries[index].failure.map { .unknownHost($0) } : nil
    }

    /// The indices of the peers that may have this address; a guess may be another peer's address.
    func indices(of address: SocketAddress) -> [Int] {
        entries.indices.filter { addresses(of: $0).contains(address) }
    }

    /// Records that a request is on its way to all addresses of a peer.
    ///
    /// - Returns: How long an earlier request has been waiting for an answer.
    mutating func noteRequest(to index: Int, at now: Instant) -> Duration {
        let since = entries[index].awaitedSince ?? now
        entries[index].misses = [:]
        entries[index].awaitedSince = since
        return now - since
    }

    /// Records that a peer has answered.
    mutating func noteContact(_ index: Int, from source: SocketAddress, at now: Instant) {
        entries[index].lastContact = now
        entries[index].source = source
        entries[index].misses = [:]
        entries[index].awaitedSince = nil
        if entries[index].addresses.contains(source) { forgetElsewhere(index) }
    }

    /// Records that a peer is not at one of its addresses.
    ///
    /// - Returns: `nil` if the peer may still be at another one; otherwise the reason for its first
    ///   address, because a wrong guess explains nothing.
    mutating func noteMiss(
        of index: Int, at address: SocketAddress, _ reason: UnreachableReason
    ) -> UnreachableReason? {
        entries[index].misses[address] = reason
        if entries[index].source == address { entries[index].source = nil }
        if entries[index].elsewhere == address { forgetElsewhere(index) }
        let reasons = addresses(of: index).map { entries[index].misses[$0] }
        guard !isUnknown(index), !reasons.contains(nil) else { return nil }
        return reasons.first ?? reason
    }

    /// Starts to look up the name of a peer again if it has been silent for too long.
    mutating func refresh(_ index: Int, at now: Instant) throws(SystemError) {
        let entry = entries[index]
        guard entry.address.isName, entry.lookup == nil,
            now - entry.lastContact > Self.patience
        else { return }
        entries[index].lastContact = now
        entries[index].lookup = try NameLookup(host: entry.address.host, port: entry.address.port)
    }

    /// Takes the results of look-ups, and returns the indices of their peers.
    mutating func finishLookups() -> [Int] {
        entries.indices.filter { finishLookup(of: $0) }
    }

    mutating func take(_ addresses: [SocketAddress], of index: Int) {
        entries[index].addresses = addresses
        entries[index].failure = nil
        entries[index].misses = [:]
    }

    /// Takes the result of a look-up; if that failed, the peer keeps the addresses that it had.
    private mutating func finishLookup(of index: Int) -> Bool {
        guard let answer = entries[index].lookup?.answer() else { return false }
        entries[index].lookup = nil
        switch answer {
        case .success(let addresses): take(addresses, of: index)
        case .failure(let error):
            entries[index].failure = entries[index].addresses.isEmpty ? error.reason : nil
        }
        return true
    }
}

// Peers that are not where the file says.
extension PeerAddresses {
    /// Where a peer has answered, if that is not the address in the file.
    func otherAddress(of index: Int) -> SocketAddress? {
        entries[index].source == entries[index].elsewhere ? entries[index].source : nil
    }

    func mayBeElsewhere(_ index: Int) -> Bool { entries[index].elsewhere != nil }

    func isPinned(_ index: Int) -> Bool { entries[index].isPinned }

    /// Whether a peer has last answered from this machine.
    func answersHere(_ index: Int) -> Bool { entries[index].source?.isLocal(among: own) ?? false }

    /// Asks a peer at this address too, unless it answers at the file's; false if nothing changes.
    mutating func note(_ index: Int, elsewhere address: SocketAddress, at now: Instant) -> Bool {
        let entry = entries[index]
        let answers = entry.source != nil && now - entry.lastContact < Self.loyalty
        guard !answers, !entry.isPinned, !addresses(of: index).contains(address) else {
            return false
        }
        entries[index].elsewhere = address
        return true
    }

    /// Asks a peer only at this address of this machine, until it is gone from there.
    ///
    /// Its successor may already answer under the same id, while the service still runs here.
    mutating func pin(_ index: Int, to address: SocketAddress) {
        entries[index].elsewhere = address
        entries[index].isPinned = true
    }

    /// Keeps what was known under an earlier file, because a new file moves no process.
    mutating func inherit(from earlier: PeerAddresses) {
        for (index, entry) in entries.enumerated() {
            guard let old = earlier.entries.first(where: { $0.id == entry.id }) else { continue }
            entries[index].elsewhere = old.elsewhere
            entries[index].isPinned = old.isPinned
            if old.address == entry.address {
                entries[index].addresses = old.addresses
            } else if let source = old.source {
                entries[index].elsewhere = source
                entries[index].isPinned = source.isLocal(among: own)
            }
        }
    }

    private mutating func forgetElsewhere(_ index: Int) {
        entries[index].elsewhere = nil
        entries[index].isPinned = false
    }
}

extension [ClusterConfiguration.Peer] {
    /// The only peer that has this machine's name, if there is one; either name may lack the
    /// domain.
    fileprivate func namesake(of hostName: String) -> NodeID? {
        func parts(_ name: String) -> [Substring] { name.lowercased().split(separator: ".") }
        let own = parts(hostName)
        let namesakes = filter { peer in
            let other = parts(peer.address.host)
            let isShort = own.count == 1 || other.count == 1
            return peer.address.isName && (other == own || isShort && other.first == own.first)
        }
        return namesakes.count == 1 ? namesakes[0].id : nil
    }
}
