internal import Raft
internal import RaftWire

/// What a server needs to keep the file with its `AddressBook` up to date.
struct AddressBookSaveState: Hashable, Sendable {
    /// This peer's host name and port when it started, or `nil` if it has an IP address instead.
    let ownName: String?

    var listenAddresses: [SocketAddress] = []
    var saved: AddressBook

    init(_ settings: ServerSettings) {
        ownName = settings.file[settings.id].flatMap { $0.endpoint == nil ? $0.address : nil }
        saved = settings.addressBook
    }
}

// Finds the addresses of the peers that are configured by host name, and remembers them.
extension RaftServer {
    mutating func handleLookup(of id: NodeID, found: [SocketAddress], _ step: inout ServerStep) {
        let usable = peers.book.usableAddresses(of: peers.address(of: id) ?? "", among: found)
        guard !usable.isEmpty || found.isEmpty else {
            return handleFailedLookup(of: id, AddressBook.reason(ignoring: found), &step)
        }
        if reloadState.peersOfRefusedFile?.ids.contains(id) == true {
            _ = reloadState.peersOfRefusedFile?.storeLookupResult(
                id, endpoints: usable, at: step.now)
        } else if peers.storeLookupResult(id, endpoints: usable, at: step.now),
            let name = peers.address(of: id), name != "\(usable[0])"
        {
            step.log(.nameResolved(id, name, usable))
        }
    }

    mutating func handleFailedLookup(of id: NodeID, _ reason: String, _ step: inout ServerStep) {
        if reloadState.peersOfRefusedFile?.ids.contains(id) == true {
            _ = reloadState.peersOfRefusedFile?.recordLookupFailure(of: id, at: step.now)
        } else if peers.recordLookupFailure(of: id, at: step.now), let entry = peers[id] {
            step.log(.nameLookupFailed(id, entry.address, reason, using: entry.endpoints.first))
        }
    }

    mutating func recordListenAddresses(_ addresses: [SocketAddress]) {
        addressBookSave.listenAddresses = addresses
        peers.isBookOutdated = true
    }

    /// Returns the addresses at which to look for silent members.
    func memberAddressesToProbe(at now: Instant) -> [PeerEndpoint] {
        guard peers.hasNames, node.isMember else { return [] }
        let needsAnswers = node.isLeader || node.isLeaderless(at: now)
        return node.others.flatMap { id in
            peers.addressesToProbe(of: id, isNeeded: needsAnswers, at: now).map { (id, $0) }
        }
    }

    /// Probes silent members at their addresses.
    ///
    /// A member that answers gets all further datagrams at the address from which it has answered.
    mutating func probeMemberAddresses(_ step: inout ServerStep) {
        for (id, endpoint) in memberAddressesToProbe(at: step.now) {
            guard endpoint != peers.endpoint(of: id, at: step.now) else {
                sendProbe(to: id, &step)
                continue
            }
            // Without an envelope, the host keeps the member's connected socket as it is.
            guard let bytes = encodeProbe(to: id, at: step.now) else { continue }
            enqueueImmediateDatagram(
                authentication.sign(bytes, to: id, at: step.now), to: endpoint, &step)
        }
    }

    /// Asks the host to save the address book if it has changed.
    ///
    /// A cluster without host names or moves has nothing to remember, and gets no file.
    mutating func saveAddressBookIfNeeded(_ step: inout ServerStep) {
        guard peers.isBookOutdated else { return }
        peers.updateBook(node.record, ownID: node.id, own: ownBookEntry)
        let saved = addressBookSave.saved
        guard peers.book != saved, !(peers.book.entries + saved.entries).isEmpty else { return }
        addressBookSave.saved = peers.book
        step.output.actions.addressBook = peers.book
    }

    private var ownBookEntry: AddressBook.Entry? {
        guard let name = addressBookSave.ownName,
            let address = addressBookSave.listenAddresses.first(where: peers.book.mayRemember)
        else { return nil }
        return AddressBook.Entry(id: node.id, disk: node.disk, name: name, address: address)
    }
}
