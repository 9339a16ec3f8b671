internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration

/// Detects when a running peer has to listen on different addresses.
///
/// That happens if the machine's own address changes, or if a new peer can be reached only through
/// another interface. The watch starts a `ListenAddressSearch` as soon as the set of peers changes.
/// Otherwise, it searches only while nothing is being received from any other peer.
package struct ListenAddressWatch {
    /// A change or a problem that a search for listen addresses has found.
    enum ListenAddressEvent: Equatable {
        /// No other peer is responding, and the peer has to move to these addresses.
        case moved(ListenAddresses)
        /// The set of peers has changed, and the peer has to listen on these addresses to reach
        /// them.
        case needed(ListenAddresses)
        /// The machine no longer has this address, and no replacement was found.
        case lost(SocketAddress)
        /// A reloaded cluster file has this problem, which the previous file did not have.
        case misconfigured(String)
    }

    /// How long all other peers must be silent before an address search starts, and also the
    /// interval between such searches.
    static let searchInterval = Duration.seconds(3)

    let id: NodeID

    /// The most recent cluster file in which this peer's own address is unchanged.
    var configuration: ClusterConfiguration
    let listenAddress: PeerAddress?

    /// The addresses on which the peer currently listens.
    ///
    /// The caller updates them after it has moved the sockets.
    var currentAddresses: ListenAddresses

    /// The addresses of the other members according to the saved membership record, which may
    /// include peers that the cluster file omits.
    var recordedPeers: [PeerAddress] = []

    /// The other peers' addresses from a cluster file that is newer than `configuration`.
    ///
    /// Such a file omits this peer or gives it a new address. The array is empty if there is no
    /// such file.
    var peersInNewerFile: [PeerAddress] = []

    /// The configuration problems that have already been logged, which a reload does not log again.
    var loggedProblems: [String] = []

    var search: ListenAddressSearch?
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

    /// Starts or continues an address search if one is due, and returns the resulting events once
    /// it has finished.
    mutating func poll(lastHeard: Instant, at now: Instant) -> [ListenAddressEvent] {
        var isIsolated: Bool {
            now >= max(lastHeard, lastSearchTime) + Self.searchInterval && !otherPeers.isEmpty
        }
        guard havePeersChanged || isIsolated else { return [] }
        do {
            if search == nil {
                search = try ListenAddressSearch(
                    id, of: configuration, and: recordedPeers + peersInNewerFile,
                    listenAddress: listenAddress,
                    isAlone: !havePeersChanged)
            }
            guard let outcome = try search?.poll(at: now) else { return [] }
            defer { endSearch(at: now) }
            return newProblems(among: outcome.problems)
                + [compareCurrentAddresses(with: outcome.listenAddresses)].compactMap(\.self)
        } catch {
            // The name server may be down, so leave it to the next search to try again.
            endSearch(at: now)
            return []
        }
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

    /// Compares newly found listen addresses with the current ones, and returns an event if the
    /// peer has to move or has lost its address.
    ///
    /// A result that merely lacks some of the current addresses does not cause a move, because a
    /// name server may be down.
    private mutating func compareCurrentAddresses(with found: ListenAddresses)
        -> ListenAddressEvent?
    {
        guard let machineAddresses = try? SocketAddress.ownAddresses() else { return nil }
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
