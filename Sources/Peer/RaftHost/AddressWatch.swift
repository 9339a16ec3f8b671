internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration

/// Notices that the machine's address has changed, so that the other peers cannot reach this one.
///
/// It checks only while no other peer is heard.
package struct AddressWatch {
    enum Finding: Equatable {
        /// The peer has to listen here from now on.
        case moved(ListeningPlace)
        /// The machine no longer has this address, and no better one is known.
        case lost(SocketAddress)
    }

    /// How long the other peers must be silent before a search, and the pause between two searches.
    static let patience = Duration.seconds(3)

    let id: NodeID
    let configuration: ClusterConfiguration
    let listening: PeerAddress?
    let place: ListeningPlace

    var search: AddressSearch?
    var lastLook = Instant.zero
    var isLost = false

    /// Starts or continues a search, if no other peer has been heard for long enough.
    ///
    /// - Returns: The change of address; `nil` if there is none.
    mutating func look(heard: Instant, at now: Instant) -> Finding? {
        guard now >= max(heard, lastLook) + Self.patience, configuration.peers.count > 1 else {
            return nil
        }
        guard search != nil else {
            search = try? AddressSearch(id, of: configuration, listening: listening, isAlone: true)
            return nil
        }
        do throws(HostFailure) {
            guard let outcome = try search?.outcome(at: now) else { return nil }
            endSearch(at: now)
            return judge(outcome.place)
        } catch {
            // The name server may be down: the next search tries again.
            endSearch(at: now)
            return nil
        }
    }

    private mutating func endSearch(at now: Instant) {
        search = nil
        lastLook = now
    }

    /// A place that only lacks some of the present addresses is no move: a name server may be down.
    private mutating func judge(_ other: ListeningPlace) -> Finding? {
        guard let own = try? SocketAddress.ownAddresses() else { return nil }
        let isNew = other.addresses.contains { !place.addresses.contains($0) }
        if isNew, other.isHere(among: own) { return .moved(other) }
        defer { isLost = !place.isHere(among: own) }
        return place.isHere(among: own) || isLost ? nil : .lost(place.addresses[0])
    }
}
