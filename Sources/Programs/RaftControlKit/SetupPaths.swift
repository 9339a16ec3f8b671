internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources
internal import RaftStorage
internal import RaftWire

/// The file paths and the systemd unit name that belong to one cluster on a machine.
package struct SetupPaths {
    package let name: String

    package init(name: String) { self.name = name }

    package var clusterFile: String { "\(ClusterConfiguration.systemDirectory)/\(name).json" }
    /// The key file that `init` creates.
    ///
    /// A cluster file that was written by hand may name a different key file.
    package var defaultKeyFile: String { "\(ClusterConfiguration.systemDirectory)/\(name).key" }
    /// The path of the file in which the setup commands save their state between runs (see
    /// `SetupProgressNote`).
    package var note: String { "\(ClusterConfiguration.systemDirectory)/\(name).setup" }
    package var dataDirectory: String { "/var/lib/raft/\(name)" }
    package var peerUnit: String { "raftd@\(name).service" }

    /// The drop-in in which `raftctl` sets the service for the peer's unit.
    ///
    /// Its name sorts before `override.conf`, so that changes made with `systemctl edit` take
    /// precedence.
    package var dropIn: String { "/etc/systemd/system/\(peerUnit).d/\(PeerUnit.setupDropInName)" }

    /// Whether `raftctl leave` has removed the peer's drop-in, and kept the cluster's files.
    package var hasLeft: Bool { FileUtilities.exists(note) && !FileUtilities.exists(dropIn) }

    /// The path of a temporary systemd drop-in that keeps the peer's `User=` unchanged until the
    /// peer restarts.
    package var dropInUntilRestart: String {
        "/run/systemd/system/\(peerUnit).d/60-until-restart.conf"
    }
}

extension SetupPaths {
    /// The cluster files of all clusters on this machine.
    package static var allClusterFiles: [String] {
        FileUtilities.paths(matching: Self(name: "*").clusterFile)
    }

    /// Returns the paths of the cluster that has the given file, or `nil` unless that file is
    /// `/etc/raft/NAME.json`.
    package init?(clusterFile path: String) {
        self.init(name: String(path.lastPathComponent.dropLast(".json".count)))
        guard FileUtilities.realPath(path) == FileUtilities.realPath(clusterFile) else {
            return nil
        }
    }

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
