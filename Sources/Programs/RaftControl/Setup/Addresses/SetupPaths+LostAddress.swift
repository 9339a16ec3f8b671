internal import RaftClient
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftStorage
internal import RaftWire

extension SetupPaths {
    /// Returns whether this machine has a peer's data, but not the IP address listed for that peer.
    func hasLostAddress(in view: ClusterView) -> Bool {
        guard FileUtilities.exists(dataDirectory),
            let machineAddresses = try? SocketAddress.ownAddresses()
        else { return false }
        // Only root can read the identity, and a cluster without names has no address book.
        let owner =
            Storage.readOwner(dataDirectory, in: LocalFileSystem())?.id
            ?? AddressBook(in: dataDirectory).owner
        let addresses = owner.map { [view.address(of: $0)] } ?? view.peers.map(\.peer.address)
        return addresses.allSatisfy { $0?.literal?.isLocal(among: machineAddresses) == false }
    }
}
