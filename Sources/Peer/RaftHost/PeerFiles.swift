package import Raft
package import RaftAuthentication
package import RaftConfiguration
internal import RaftPOSIX
package import RaftServer
package import RaftStorage
internal import RaftWire

/// The files of a peer that does not listen yet: its configuration, its keys and its locked data
/// directory.
package struct PeerFiles: ~Copyable {
    package let id: NodeID
    package let configuration: ClusterConfiguration
    private let keys: KeySettings?
    private let record: MembershipRecord?
    package var storage: Storage

    /// Locks the data directory, and reads the peer's state.
    ///
    /// - Parameters:
    ///   - id: The peer, which is one of those in the configuration.
    ///   - configuration: Its cluster.
    ///   - directory: The path of the data directory, which is created if it is missing.
    ///   - keys: The keys of the cluster, if it has any.
    ///   - patience: How long to wait if another process has locked the directory.
    /// - Throws: the first problem that keeps the peer from starting.
    package init(
        _ id: NodeID, of configuration: ClusterConfiguration, directory: String, keys: KeyRing?,
        patience: Duration
    ) throws(HostFailure) {
        let owner = Owner(cluster: configuration.cluster, id: id)
        let storage = try Self.open(directory, owner, patience)
        let record = storage.record.flatMap(MembershipRecord.init)
        // A record without a disk id comes from another directory than the state does.
        guard (record == nil) == (storage.record == nil), record == nil || storage.disk != nil
        else {
            throw .storage(.damaged(file: "\(directory)/identity", offset: 0, .members))
        }
        // No other peer has the entries of the only member.
        if let damage = storage.damage, configuration.isOnlyMember(id, in: directory) {
            throw .storage(damage)
        }
        self.record = record
        self.id = id
        self.configuration = configuration
        self.keys = keys.map { KeySettings($0, unsigned: configuration.unsigned) }
        self.storage = storage
    }

    /// The settings of the peer, from its configuration and from what it has saved.
    package var settings: ServerSettings {
        var settings = ServerSettings(
            cluster: configuration.cluster, id: id,
            peers: configuration.peers.map(ClusterFile.Peer.init), timing: configuration.timing,
            isPreempting: configuration.isPreempting,
            isDrained: storage.isDrained, keys: keys)
        if record != nil { settings.peers = configuration.listed.map(ClusterFile.Peer.init) }
        settings.disk = storage.disk
        settings.record = record
        settings.mayBootstrap = configuration.mayBootstrap
        settings.memory = storage.memory
        settings.isPaused = storage.isPaused
        settings.promiseSpan = storage.promiseSpan
        settings.logDamage = storage.damage?.problem
        return settings
    }

    /// The addresses of the other members in the record, which the file may omit.
    fileprivate var recorded: [PeerAddress] { record?.addresses(besides: id) ?? [] }

    /// The facts about the start at this place, for the log.
    package func startup(at binding: borrowing Binding, warnings: [String] = []) -> Startup {
        let shown = ListeningPlace(binding.sockets.addresses).shown
        return Startup(
            at: shown[0], and: Array(shown.dropFirst()), repairs: storage.repairs.map { "\($0)" },
            warnings: warnings + binding.problems)
    }

    /// Hands the sockets and the data directory to the doors of the running peer.
    package consuming func open(with binding: consuming Binding) throws(HostFailure) -> PeerDoors {
        let addresses = AddressWatch(
            id: id, configuration: configuration, listening: binding.listening,
            place: binding.place,
            recorded: recorded, mistakes: configuration.objections + binding.problems
        )
        return try PeerDoors(binding.sockets, storage, watching: addresses)
    }

    package static func keys(in path: String?) throws(HostFailure) -> KeyRing? {
        guard let path else { return nil }
        do throws(ConfigurationError) {
            return try KeyFile.load(path)
        } catch {
            throw .keys(error)
        }
    }

    /// Opens the data directory; if its log is damaged, nothing is written.
    private static func open(
        _ directory: String, _ owner: Owner, _ patience: Duration
    ) throws(HostFailure) -> Storage {
        do throws(StorageError) {
            return try retrying(for: patience) { error in
                if case .locked = error { true } else { false }
            } _: { () throws(StorageError) in
                try Storage.open(
                    directory, of: owner, in: LocalFiles(), keepingDamagedLog: true,
                    newDisk: .random(in: MembershipRecord.numbers))
            }
        } catch {
            throw .storage(error)
        }
    }
}

/// The sockets of a peer, and where they listen.
package struct Binding: ~Copyable {
    package var sockets: PeerSockets
    package let place: ListeningPlace
    fileprivate let listening: PeerAddress?
    fileprivate let problems: [String]

    /// Finds out where a peer has to listen, and binds its sockets.
    ///
    /// - Parameters:
    ///   - files: The peer's files.
    ///   - listening: Where the operator wants it to listen; `nil` for its configured address.
    ///   - patience: How long to wait if another process has the address.
    ///   - isStopped: Whether the peer was asked to stop.
    /// - Returns: `nil` if the peer is asked to stop while its name is looked up.
    /// - Throws: if the name has no address, or the system refuses the address.
    package static func bind(
        _ files: borrowing PeerFiles, listening: PeerAddress? = nil,
        patience: Duration, unless isStopped: () -> Bool
    ) throws(HostFailure) -> Binding? {
        let id = files.id
        let configuration = files.configuration
        let recorded = files.recorded
        var search = try HostFailure.calling { () throws(SystemError) in
            try AddressSearch(id, of: configuration, and: recorded, listening: listening)
        }
        guard let found = try search.wait(unless: isStopped) else { return nil }
        // The wildcard address is bound first and alone, so that the system refuses it if another
        // process has the port at any address.
        let first = found.place.shown[0]
        let socket = try HostFailure.calling { () throws(SystemError) in
            try retrying(for: patience) { error in
                error.number == .addressInUse
            } _: { () throws(SystemError) in
                try UDPSocket(boundTo: first)
            }
        }
        return Binding(
            sockets: PeerSockets(socket, and: found.place.addresses.filter { $0 != first }),
            place: found.place, listening: listening, problems: found.problems)
    }
}

/// Repeats a call that fails because another process still holds the lock or the address.
private func retrying<Success: ~Copyable, Failure: Error>(
    for patience: Duration, while isHeld: (Failure) -> Bool,
    _ body: () throws(Failure) -> Success
) throws(Failure) -> Success {
    let limit = Instant.now + patience
    while true {
        do throws(Failure) {
            return try body()
        } catch {
            guard isHeld(error), Instant.now < limit else { throw error }
            Poll.pause(for: .milliseconds(5))
        }
    }
}
