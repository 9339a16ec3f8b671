internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftServer

/// Detects when a running peer has to listen on different addresses.
///
/// That happens if the machine's own address changes, or if a new peer can be reached only through
/// another interface. The watch starts a `ListenAddressSearch` as soon as the set of peers changes.
/// It also searches periodically while all other peers are silent.
package struct ListenAddressWatch {
    /// A change or a problem that a search for listen addresses has found.
    enum ListenAddressEvent: Equatable {
        /// This peer has to switch to these listen addresses, which were found while all other
        /// peers were silent.
        case moved(ListenAddresses)
        /// This peer has to listen on these addresses, because the set of other peers has changed.
        case needed(ListenAddresses)
        /// The machine has lost this listen address, and no replacement was found.
        case lost(SocketAddress)
        /// A reloaded cluster file has introduced the problem that the string describes.
        case misconfigured(String)
    }

    /// How long all other peers must be silent before an address search starts, and also the
    /// interval between such searches.
    static let searchInterval = Duration.seconds(3)

    let id: NodeID

    /// The latest cluster file that still lists this peer at the address that it started with.
    var configuration: ClusterConfiguration
    let listenAddress: PeerAddress?

    /// The addresses on which the peer currently listens.
    ///
    /// The caller updates them after it has bound sockets to new addresses.
    var currentAddresses: ListenAddresses

    /// The addresses of the other members, taken from the saved membership record.
    ///
    /// The cluster file may omit some of these members.
    var recordedPeers: [PeerAddress] = []

    /// The other peers' addresses from a reloaded cluster file that could not replace
    /// `configuration`.
    ///
    /// A file cannot replace it if the file omits this peer or changes this peer's address. The
    /// array is empty if there is no such file.
    var peersInNewerFile: [PeerAddress] = []

    /// The configuration problems that have already been logged, so that a reload does not repeat
    /// them.
    var loggedProblems: [String] = []

    var book = AddressBook()
    var search: BackgroundAddressSearch?

    /// This machine's addresses, as the last search has found them.
    var machineAddresses: [SocketAddress] = []
    var havePeersChanged = false
    var lastSearchTime = Instant.zero
    var isAddressLost = false

    private var otherPeers: [PeerAddress] {
        configuration.addresses(excluding: id) + recordedPeers + peersInNewerFile
    }

    /// Updates the set of peers from a reloaded cluster file, and schedules an address search.
    ///
    /// A change of this peer's own address takes effect only after a restart.
    mutating func updatePeers(from file: ClusterConfiguration) {
        guard file.cluster == configuration.cluster else { return }
        if file.peer(id)?.address == configuration.peer(id)?.address {
            configuration = file
            peersInNewerFile = []
        } else {
            peersInNewerFile = file.addresses(excluding: id)
        }
        search = nil
        havePeersChanged = true
    }

    /// Updates the set of peers from a new membership record, and schedules an address search if
    /// any of them is new.
    mutating func updatePeers(recorded members: [PeerAddress]) {
        if !members.allSatisfy(otherPeers.contains) {
            search = nil
            havePeersChanged = true
        }
        recordedPeers = members
    }

    /// Starts an address search in the background if one is due.
    ///
    /// Call `finishSearch(lastHeard:at:)` when the descriptor of `search` has become readable.
    mutating func startSearchIfDue(lastHeard: Instant, at now: Instant) {
        var isIsolated: Bool {
            now >= max(lastHeard, lastSearchTime) + Self.searchInterval && !otherPeers.isEmpty
        }
        guard search == nil, havePeersChanged || isIsolated else { return }
        let unlistedPeers = recordedPeers + peersInNewerFile
        let isAlone = !havePeersChanged
        search = try? BackgroundAddressSearch { [id, configuration, listenAddress, book] in
            try ListenAddressSearch(
                id, of: configuration, and: unlistedPeers, listenAddress: listenAddress,
                isAlone: isAlone, book: book)
        }
        if search == nil { endSearch(at: now) }
    }

    /// Returns the events that result from the search that has ended.
    mutating func finishSearch(lastHeard: Instant, at now: Instant) -> [ListenAddressEvent] {
        defer { endSearch(at: now) }
        // The name server may be down, so leave it to the next search to try again.
        guard let outcome = search?.takeResult() else { return [] }
        // A peer that has been heard during the search shows that the addresses still work.
        guard havePeersChanged || now >= lastHeard + Self.searchInterval else { return [] }
        machineAddresses = outcome.machineAddresses
        return newProblems(among: outcome.problems)
            + [detectAddressChange(to: outcome.listenAddresses)].compactMap(\.self)
    }

    private mutating func endSearch(at now: Instant) {
        search = nil
        havePeersChanged = false
        lastSearchTime = now
    }

    private mutating func newProblems(among problems: [String]) -> [ListenAddressEvent] {
        guard havePeersChanged else { return [] }
        let all = configuration.warnings + problems
        defer { loggedProblems = all }
        return all.filter { !loggedProblems.contains($0) }.map(ListenAddressEvent.misconfigured)
    }

    /// Returns an event if a search has found a new address to listen on, or if the machine has
    /// lost the current one.
    ///
    /// If `found` is just a subset of the current addresses, the peer keeps them all, because a
    /// name server may be down.
    private mutating func detectAddressChange(to found: ListenAddresses)
        -> ListenAddressEvent?
    {
        let isNew = found.addresses.contains { !currentAddresses.addresses.contains($0) }
        if isNew, found.isAvailable(among: machineAddresses) {
            return havePeersChanged ? .needed(found) : .moved(found)
        }
        let wasLost = isAddressLost
        isAddressLost = !currentAddresses.isAvailable(among: machineAddresses)
        guard isAddressLost, !wasLost else { return nil }
        return .lost(currentAddresses.addresses[0])
    }
}
