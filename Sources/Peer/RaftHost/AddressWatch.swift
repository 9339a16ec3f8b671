internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration

/// Notices that a peer has to listen elsewhere: the other peers have changed, or the machine's address.
///
/// It searches at once after a change of the peers, and otherwise only while no other peer is heard.
package struct AddressWatch {
    enum Finding: Equatable {
        /// No other peer is heard, and the peer has to listen here from now on.
        case moved(ListeningPlace)
        /// The other peers have changed, and the peer has to listen here for them.
        case needed(ListeningPlace)
        /// The machine no longer has this address, and no better one is known.
        case lost(SocketAddress)
        /// A new file has this mistake, which the previous file did not have.
        case mistake(String)
    }

    /// How long the other peers must be silent before a search, and the pause between two searches.
    static let patience = Duration.seconds(3)

    let id: NodeID

    /// The latest file that has this peer at the address of its start.
    var configuration: ClusterConfiguration
    let listening: PeerAddress?

    /// Where the peer listens; the caller sets it when the sockets have followed a finding.
    var place: ListeningPlace

    /// The other members in the record, which a file may omit.
    var recorded: [PeerAddress] = []

    /// The other peers in a file that omits or moves this one.
    var listed: [PeerAddress] = []

    /// The mistakes that the log has named.
    var mistakes: [String] = []

    var search: AddressSearch?
    var havePeersChanged = false
    var lastLook = Instant.zero
    var isLost = false

    private var others: [PeerAddress] { configuration.addresses(besides: id) + recorded + listed }

    /// Takes the peers of a reloaded file; this peer's own address changes only with a restart.
    mutating func follow(_ file: ClusterConfiguration) {
        guard file.cluster == configuration.cluster else { return }
        if file.peer(id)?.address == configuration.peer(id)?.address {
            configuration = file
            listed = []
        } else {
            listed = file.addresses(besides: id)
        }
        search = nil
        havePeersChanged = true
    }

    /// Takes the other members of a new record.
    mutating func follow(recorded members: [PeerAddress]) {
        if !members.allSatisfy(others.contains) {
            search = nil
            havePeersChanged = true
        }
        recorded = members
    }

    /// Starts or continues a search, if one is due.
    mutating func look(heard: Instant, at now: Instant) -> [Finding] {
        guard havePeersChanged || now >= max(heard, lastLook) + Self.patience && !others.isEmpty
        else { return [] }
        do {
            if search == nil {
                search = try AddressSearch(
                    id, of: configuration, and: recorded + listed, listening: listening,
                    isAlone: !havePeersChanged)
            }
            guard let outcome = try search?.outcome(at: now) else { return [] }
            defer { endSearch(at: now) }
            return newMistakes(among: outcome.problems) + [judge(outcome.place)].compactMap(\.self)
        } catch {
            // The name server may be down: the next search tries again.
            endSearch(at: now)
            return []
        }
    }

    private mutating func endSearch(at now: Instant) {
        search = nil
        havePeersChanged = false
        lastLook = now
    }

    private mutating func newMistakes(among problems: [String]) -> [Finding] {
        guard havePeersChanged else { return [] }
        let all = configuration.objections + problems
        defer { mistakes = all }
        return all.filter { !mistakes.contains($0) }.map(Finding.mistake)
    }

    /// A place that only lacks some of the present addresses is no move: a name server may be down.
    private mutating func judge(_ other: ListeningPlace) -> Finding? {
        guard let own = try? SocketAddress.ownAddresses() else { return nil }
        let isNew = other.addresses.contains { !place.addresses.contains($0) }
        if isNew, other.isHere(among: own) {
            return havePeersChanged ? .needed(other) : .moved(other)
        }
        defer { isLost = !place.isHere(among: own) }
        return place.isHere(among: own) || isLost ? nil : .lost(place.addresses[0])
    }
}
