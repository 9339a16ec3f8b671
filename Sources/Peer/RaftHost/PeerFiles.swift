package import Raft
package import RaftAuthentication
package import RaftConfiguration
internal import RaftPOSIX
package import RaftServer
package import RaftStorage
internal import RaftWire

/// The configuration, keys and locked data directory of a peer that has not opened its sockets yet.
package struct PeerFiles: ~Copyable {
    package let id: NodeID
    package let configuration: ClusterConfiguration
    private let keys: KeySettings?
    private let record: MembershipRecord?
    private let savedAddressBook: AddressBook
    package var storage: Storage

    /// The floating addresses of the peer's service.
    package var floatingHosts: [SocketAddress.Host] = []

    /// Locks the data directory, and reads the peer's saved state.
    ///
    /// - Parameters:
    ///   - id: The id of the peer, which must be in the configuration.
    ///   - configuration: The configuration of the peer's cluster.
    ///   - directory: The path of the data directory, which is created if it is missing.
    ///   - keys: The cluster's signing keys, or `nil` if it has none.
    ///   - lockTimeout: How long to wait if another process has locked the directory.
    /// - Throws: The first problem that keeps the peer from starting.
    package init(
        _ id: NodeID, of configuration: ClusterConfiguration, directory: String, keys: KeyRing?,
        lockTimeout: Duration
    ) throws(HostFailure) {
        let owner = DataDirectoryOwner(cluster: configuration.cluster, id: id)
        let storage = try Self.openStorage(directory, owner, lockTimeout)
        let membershipRecord = storage.membershipRecord.flatMap(MembershipRecord.init)
        let isRecordUnreadable = storage.membershipRecord != nil && membershipRecord == nil
        // A membership record without a disk id comes from a different directory than the saved
        // state.
        let isRecordMisplaced = membershipRecord != nil && storage.diskID == nil
        guard !isRecordUnreadable, !isRecordMisplaced else {
            throw .storage(.damaged(file: "\(directory)/identity", offset: 0, .members))
        }
        // A damaged log cannot be repaired from other peers if this peer is the only member.
        if let logDamage = storage.logDamage, configuration.isOnlyMember(id, in: directory) {
            throw .storage(logDamage)
        }
        self.record = membershipRecord
        self.savedAddressBook = AddressBook(in: directory)
        self.id = id
        self.configuration = configuration
        self.keys = keys.map { KeySettings($0, unsigned: configuration.unsigned) }
        self.storage = storage
    }

    /// The server's settings, which combine the cluster file with the state in the data directory.
    package var settings: ServerSettings {
        var settings = ServerSettings(
            cluster: configuration.cluster, id: id,
            peers: configuration.peers.map(ClusterFile.Peer.init), timing: configuration.timing,
            isPreempting: configuration.isPreempting,
            isDrained: storage.isDrained, keys: keys)
        if record != nil { settings.peers = configuration.listedPeers.map(ClusterFile.Peer.init) }
        settings.disk = storage.diskID
        settings.record = record
        for member in record?.members ?? [] {
            settings.recordedEndpoints[member.id] = SocketAddress(text: member.address)
        }
        settings.mayBootstrap = configuration.mayBootstrap
        settings.bootstrapConditions = configuration.bootstrapConditions
        settings.memory = storage.clusterMemory
        settings.addressBook = savedAddressBook
        settings.floatingHosts = floatingHosts
        settings.isPaused = storage.isPaused
        settings.isStoppedByOperator = storage.isStoppedByOperator
        settings.promiseDuration = storage.promiseDuration
        settings.logDamage = storage.logDamage?.problem
        return settings
    }

    /// The addresses of the other members, taken from the saved membership record.
    ///
    /// The cluster file may omit some of these members.
    fileprivate var recordedPeers: [PeerAddress] { record?.addresses(excluding: id) ?? [] }

    package var addressBook: AddressBook {
        AddressBook(savedAddressBook.entries, floatingHosts: floatingHosts, owner: id)
    }

    /// Returns what the server logs when it starts: the bound addresses, any repairs of the data
    /// directory, and warnings.
    package func startupReport(for binding: borrowing BoundSockets, warnings: [String] = [])
        -> StartupInfo
    {
        let displayAddresses = ListenAddresses(binding.sockets.addresses).displayAddresses
        return StartupInfo(
            at: displayAddresses[0], and: Array(displayAddresses.dropFirst()),
            repairs: storage.repairs.map { "\($0)" },
            warnings: warnings + binding.problems)
    }

    /// Combines the data directory and the bound sockets into the I/O layer of a running peer.
    package consuming func makeIO(with binding: consuming BoundSockets) throws(HostFailure)
        -> PeerIO
    {
        let addresses = ListenAddressWatch(
            id: id, configuration: configuration, listenAddress: binding.requestedAddress,
            currentAddresses: binding.listenAddresses,
            recordedPeers: recordedPeers, loggedProblems: configuration.warnings + binding.problems,
            book: addressBook)
        return try PeerIO(binding.sockets, storage, watching: addresses)
    }

    /// Loads the key file at the given path, or returns `nil` if there is no path.
    package static func loadKeys(from path: String?) throws(HostFailure) -> KeyRing? {
        guard let path else { return nil }
        do throws(ConfigurationError) {
            return try KeyFile.load(path)
        } catch {
            throw .keys(error)
        }
    }

    /// Opens and locks the data directory, retrying while another process holds the lock.
    ///
    /// If the Raft log is damaged, nothing is written to the directory.
    private static func openStorage(
        _ directory: String, _ owner: DataDirectoryOwner, _ lockTimeout: Duration
    ) throws(HostFailure) -> Storage {
        do throws(StorageError) {
            return try retryingWhileResourceIsBusy(for: lockTimeout) { error in
                if case .locked = error { true } else { false }
            } _: { () throws(StorageError) in
                try Storage.open(
                    directory, of: owner, in: LocalFileSystem(), keepingDamagedLog: true,
                    newDisk: .random(in: MembershipRecord.idRange))
            }
        } catch {
            throw .storage(error)
        }
    }
}

/// A peer's freshly bound UDP sockets, together with the addresses on which they listen.
package struct BoundSockets: ~Copyable {
    package var sockets: PeerSockets
    package let listenAddresses: ListenAddresses
    fileprivate let requestedAddress: PeerAddress?
    fileprivate let problems: [String]

    /// Determines where a peer has to listen, and binds its sockets there.
    ///
    /// - Parameters:
    ///   - files: The peer's configuration and data directory.
    ///   - requestedAddress: The address that the operator chose, or `nil` to use the one in the
    ///     cluster file.
    ///   - timeout: How long to wait if another process is using the address.
    ///   - isStopped: Returns whether the peer has been asked to stop.
    /// - Returns: The sockets, or `nil` if the peer was asked to stop while its host name was being
    ///   resolved.
    /// - Throws: ``HostFailure`` if the host name cannot be resolved or the address cannot be
    ///   bound.
    package static func bindSockets(
        _ files: borrowing PeerFiles, listening requestedAddress: PeerAddress? = nil,
        timeout: Duration, unless isStopped: () -> Bool
    ) throws(HostFailure) -> BoundSockets? {
        let id = files.id
        let configuration = files.configuration
        let recordedPeers = files.recordedPeers
        let book = files.addressBook
        var search = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try ListenAddressSearch(
                id, of: configuration, and: recordedPeers, listenAddress: requestedAddress,
                book: book)
        }
        guard let found = try search.wait(unless: isStopped) else { return nil }
        // A wildcard address is bound first and exclusively, so that the bind fails if another
        // process uses the port on any address.
        let first = found.listenAddresses.displayAddresses[0]
        let socket = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try retryingWhileResourceIsBusy(for: timeout) { error in
                error.number == .addressInUse
            } _: { () throws(SystemError) in
                try UDPSocket(boundTo: first)
            }
        }
        return BoundSockets(
            sockets: PeerSockets(
                socket, and: found.listenAddresses.addresses.filter { $0 != first }),
            listenAddresses: found.listenAddresses, requestedAddress: requestedAddress,
            problems: found.problems)
    }
}

/// Calls `body` repeatedly while it fails because another process holds a lock or an address.
///
/// `isHeld` recognizes such an error. Once `timeout` has expired, the error is thrown.
private func retryingWhileResourceIsBusy<Success: ~Copyable, Failure: Error>(
    for timeout: Duration, while isHeld: (Failure) -> Bool,
    _ body: () throws(Failure) -> Success
) throws(Failure) -> Success {
    let deadline = Instant.now + timeout
    while true {
        do throws(Failure) {
            return try body()
        } catch {
            guard isHeld(error), Instant.now < deadline else { throw error }
            Poll.sleep(for: .milliseconds(5))
        }
    }
}
