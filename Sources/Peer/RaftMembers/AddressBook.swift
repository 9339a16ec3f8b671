package import Raft
package import RaftAddress

/// Decides which addresses a host name stands for, given what a lookup of that name has returned.
///
/// A lookup is only evidence. It may fail, and it may return the floating address, because
/// systemd-resolved answers for a machine's own name with all of that machine's addresses. So the
/// book applies three rules:
///
/// 1. A floating address is never a peer's address.
/// 2. A loopback address is not that of a member that is remembered on another machine. A dnsmasq on
///    db1 serves Debian's `/etc/hosts`, and so tells everybody that db1 is 127.0.1.1.
/// 3. If the lookup leaves no other address, the name stands for the address at which its peer last
///    answered.
///
/// A remembered address never overrides a usable lookup. Otherwise a machine that was replaced
/// under the same name, and that boots again, would be taken for its successor.
///
/// A peer keeps its book in its data directory, where `raftctl` reads it too.
package struct AddressBook: Hashable, Sendable {
    /// An address at which a peer has answered, or at which the book's owner has listened.
    package struct Entry: Hashable, Sendable {
        package let id: NodeID

        /// The peer's disk id, which is `nil` if the saved file has none.
        package let disk: UInt64?

        /// The host name and port as the cluster file spells them, such as `db2:7001`.
        package let name: String

        package let address: SocketAddress

        package init(id: NodeID, disk: UInt64?, name: String, address: SocketAddress) {
            self.id = id
            self.disk = disk
            self.name = name
            self.address = address
        }
    }

    /// The floating addresses of the cluster's service.
    package var floatingHosts: [SocketAddress.Host]

    /// The peer that keeps this book, which is `nil` if the saved file names none.
    package var owner: NodeID?

    package private(set) var entries: [Entry] = []

    /// Creates a book with those of the entries that may be remembered.
    package init(
        _ entries: [Entry] = [], floatingHosts: [SocketAddress.Host] = [], owner: NodeID? = nil
    ) {
        self.owner = owner
        self.floatingHosts = floatingHosts
        self.entries = entries.filter { mayRemember($0.address) }
    }

    // MARK: Deciding

    /// Returns the addresses for which a name stands, if its lookup has returned `found`.
    package func addresses(of name: String, found: [SocketAddress]) -> [SocketAddress] {
        let usable = usableAddresses(of: name, among: found)
        return usable.isEmpty ? rememberedAddresses(of: name) : usable
    }

    /// Returns those results of a name's lookup that can be the peer's address.
    package func usableAddresses(of name: String, among found: [SocketAddress]) -> [SocketAddress] {
        withoutFloatingAddresses(found).filter { !$0.isLoopback || !isOnAnotherMachine(name) }
    }

    package func withoutFloatingAddresses(_ addresses: [SocketAddress]) -> [SocketAddress] {
        addresses.filter { !floatingHosts.contains($0.host) }
    }

    private func isOnAnotherMachine(_ name: String) -> Bool {
        guard let owner else { return false }
        let ownHosts = entries.filter { $0.id == owner }.map(\.address.host)
        return entries.contains { $0.name == name && !ownHosts.contains($0.address.host) }
    }

    /// Explains why a lookup that has returned only these unusable addresses counts as failed.
    package static func reason(ignoring unusable: [SocketAddress]) -> String {
        let phrases = unusable.map {
            "the \($0.isLoopback ? "loopback" : "floating") address \($0.hostText)"
        }
        return "the name leads only to \(phrases.joined(separator: " and "))"
    }

    package func rememberedAddresses(of name: String) -> [SocketAddress] {
        withoutFloatingAddresses(entries.filter { $0.name == name }.map(\.address))
    }

    /// Returns the IP address at which a member is expected until it answers under its new name.
    package func addressBeforeMove(of id: NodeID) -> SocketAddress? {
        entries.first { $0.id == id && $0.name == "\($0.address)" }?.address
    }

    /// Returns whether an address identifies one machine, even after a reboot.
    ///
    /// For example, every copy of a Debian machine has 127.0.1.1.
    package func mayRemember(_ address: SocketAddress) -> Bool {
        !address.isLoopback && !address.isLinkLocal && !address.isWildcard
            && !floatingHosts.contains(address.host)
    }

    // MARK: Remembering

    /// Remembers an address that is known to work, in place of all earlier addresses of that peer.
    package mutating func remember(_ entry: Entry) {
        guard mayRemember(entry.address) else { return }
        entries.removeAll { $0.id == entry.id || $0.address == entry.address }
        entries.insert(entry, at: entries.firstIndex { $0.id > entry.id } ?? entries.endIndex)
    }

    /// Remembers where the book's owner listens, before any other member has accepted it there.
    ///
    /// The owner's first address stays. If this disk is a copy, the original may still run at that
    /// address, and `raftctl` must be able to ask there.
    package mutating func rememberUnconfirmed(_ entry: Entry) {
        guard mayRemember(entry.address), !entries.contains(entry) else { return }
        guard let first = entries.firstIndex(where: { $0.id == entry.id }) else {
            return remember(entry)
        }
        let original = entries[first]
        entries.removeAll { $0.id == entry.id && $0 != original }
        entries.insert(entry, at: first + 1)
    }

    package mutating func forgetEntries(where isOutdated: (Entry) -> Bool) {
        entries.removeAll(where: isOutdated)
    }
}
