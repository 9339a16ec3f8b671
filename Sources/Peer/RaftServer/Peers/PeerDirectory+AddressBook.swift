internal import Raft

// The directory keeps its `AddressBook` up to date, so that the peers find each other after a
// restart even if their names no longer resolve.
extension PeerDirectory {
    /// How often the other addresses of a silent member are probed.
    static let addressProbeInterval = Duration.milliseconds(500)

    /// Gives each member the address that the saved book remembers, until a lookup finds a usable
    /// one.
    mutating func restoreAddresses(from settings: ServerSettings) {
        book = AddressBook(
            settings.addressBook.entries, floatingHosts: settings.floatingHosts, owner: settings.id)
        restoreMoves(from: settings)
        forgetOutdatedAddresses(settings.record, ownID: settings.id)
        for index in entries.indices where entries[index].needsLookup {
            let remembered = book.rememberedAddresses(of: entries[index].address)
            entries[index].endpoints = remembered.filter { peer(at: $0) == nil }
            entries[index].usesRememberedAddress = !entries[index].endpoints.isEmpty
            entries[index].isFirstEndpointProven = !entries[index].endpoints.isEmpty
        }
    }

    /// Brings the book up to date with where the members have answered.
    ///
    /// `own` says where this peer listens, and is `nil` if there is nothing to remember about that.
    mutating func updateBook(_ record: MembershipRecord?, ownID: NodeID, own: AddressBook.Entry?) {
        isBookOutdated = false
        forgetOutdatedAddresses(record, ownID: ownID)
        // An IP address from the membership record is looked up too, and stands for itself.
        for entry in entries where entry.address != entry.endpoints.first?.description {
            guard let answer = entry.lastAnswer, isMember(entry.id, disk: answer.disk, record)
            else { continue }
            book.remember(
                AddressBook.Entry(
                    id: entry.id, disk: answer.disk, name: entry.address,
                    address: entry.endpoints[0]))
        }
        rememberMoves(record)
        guard let own else { return }
        book.forgetEntries { $0.id == ownID && ($0.name != own.name || $0.disk != own.disk) }
        if hasAnyAnswered {
            book.remember(own)
        } else {
            book.rememberUnconfirmed(own)
        }
    }

    /// Whether this peer has heard from any other peer since it started.
    ///
    /// A copy of a data directory hears nothing, because the others send only to its original.
    private var hasAnyAnswered: Bool { entries.contains { $0.lastHeardTime != nil } }

    /// Forgets the addresses of peers that were removed, renamed or replaced.
    private mutating func forgetOutdatedAddresses(_ record: MembershipRecord?, ownID: NodeID) {
        var current = book
        current.forgetEntries { entry in
            guard entry.id != ownID else { return false }
            return address(of: entry.id) != entry.name
                || !isMember(entry.id, disk: entry.disk, record)
        }
        book = current
    }

    private func isMember(_ id: NodeID, disk: UInt64?, _ record: MembershipRecord?) -> Bool {
        record?.hasVoter(id, disk: disk) ?? true
    }

    /// Whether any peer is configured by host name.
    var hasNames: Bool { entries.indices.contains { entries[$0].needsLookup } }

    /// Returns the addresses at which to probe a member, to find one at which it answers.
    ///
    /// Followers are normally silent to each other, so they probe each other only until the book has
    /// an address. `isNeeded` says that this peer is sending to the member and expects answers. The
    /// address in use then needs no probe, but all the others do.
    func addressesToProbe(of id: NodeID, isNeeded: Bool, at now: Instant) -> [SocketAddress] {
        guard let index = index(of: id), entries[index].needsLookup,
            isSilent(id, for: Self.silenceTimeout, at: now)
        else { return [] }
        let reachable = entries[index].endpoints.filter(canReach)
        if isNeeded { return Array(reachable.dropFirst()) }
        let remembered = book.rememberedAddresses(of: entries[index].address)
        let isKnown = reachable.contains(where: remembered.contains)
        return isKnown || !reachable.contains(where: book.mayRemember) ? [] : reachable
    }
}
