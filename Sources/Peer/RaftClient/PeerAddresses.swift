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

    private struct Entry {
        let address: PeerAddress
        var addresses: [SocketAddress] = []
        var lookup: NameLookup?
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
        /// The addresses that have refused datagrams since the peer last answered.
        var refused: [SocketAddress] = []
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
            var entry = Entry(address: peer.address, began: now, lastContact: now)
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
        let entry = entries[index]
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
        entries[index].failure.map { .unknownHost($0) }
    }

    /// The index of the peer that has this address.
    func index(of address: SocketAddress) -> Int? {
        entries.indices.first { addresses(of: $0).contains(address) }
    }

    /// Records that a peer has answered.
    mutating func noteContact(_ index: Int, at now: Instant) {
        entries[index].lastContact = now
        entries[index].refused = []
    }

    /// Records a refusal; returns the index of the peer if all of its addresses have refused.
    mutating func noteRefusal(of address: SocketAddress) -> Int? {
        guard let index = index(of: address) else { return nil }
        if !entries[index].refused.contains(address) { entries[index].refused.append(address) }
        guard !isUnknown(index) else { return nil }
        return entries[index].refused.count == addresses(of: index).count ? index : nil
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
        entries[index].refused = []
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
