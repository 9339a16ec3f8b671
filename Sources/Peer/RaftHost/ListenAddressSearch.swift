internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration

/// Resolves host names in the background to determine the addresses on which a peer has to listen.
///
/// The search resolves the peer's own host name. Other machines may resolve that name differently,
/// so the search also resolves the names of the other peers. The routes to those peers show which
/// of this machine's addresses they are likely to use.
struct ListenAddressSearch {
    struct SearchResult {
        let listenAddresses: ListenAddresses
        /// Explanations of why some peers cannot reach each other, with one sentence per problem.
        let problems: [String]
    }

    /// How long to wait for the host names of the other peers to resolve before going on without
    /// them.
    static let lookupTimeout = Duration.seconds(1)

    private let id: NodeID
    private let configuration: ClusterConfiguration
    private let unlistedPeers: [PeerAddress]
    private let listenAddress: PeerAddress?
    private let isAlone: Bool
    private let deadline = Instant.now + lookupTimeout
    private var lookups: [PeerAddress: NameLookup] = [:]
    private var answers: [PeerAddress: NameLookup.LookupResult] = [:]

    /// Starts resolving the host names.
    ///
    /// The parameters have the same meaning as in the initializer of ``ListenAddresses``.
    ///
    /// - Throws: `SystemError` if this process has too many open files or threads.
    init(
        _ id: NodeID, of configuration: ClusterConfiguration, and unlistedPeers: [PeerAddress] = [],
        listenAddress: PeerAddress?, isAlone: Bool = false
    ) throws(SystemError) {
        self.id = id
        self.configuration = configuration
        self.unlistedPeers = unlistedPeers
        self.listenAddress = listenAddress
        self.isAlone = isAlone
        for address in namesToResolve where lookups[address] == nil {
            lookups[address] = try NameLookup(host: address.host, port: address.port)
        }
    }

    /// The host names that must be resolved to decide where the peer listens.
    ///
    /// A scoped IPv6 address is treated as an unresolvable name if its interface does not exist.
    private var namesToResolve: [PeerAddress] {
        let own = configuration.peer(id)?.address
        let mayChooseAddress = listenAddress?.literal?.isWildcard ?? (listenAddress == nil)
        guard mayChooseAddress, let own, own.mayResolveDifferently else {
            return [listenAddress ?? own].compactMap(\.self).filter { $0.literal == nil }
        }
        return (configuration.peers.map(\.address) + unlistedPeers).filter(\.isName)
    }

    /// Collects the finished lookups, and returns the result of the search, or `nil` if it is still
    /// in progress.
    ///
    /// - Throws: ``HostFailure/unknownAddress(_:)`` if the name that the peer should listen on
    ///   cannot be resolved.
    mutating func poll(at now: Instant) throws(HostFailure) -> SearchResult? {
        for (address, lookup) in lookups {
            guard let answer = lookup.takeResult() else { continue }
            answers[address] = answer
            lookups[address] = nil
        }
        guard let ownAddress = listenAddress ?? configuration.peer(id)?.address else { return nil }
        let isDoneWaitingForOthers = lookups.isEmpty || now >= deadline
        guard lookups[ownAddress] == nil, isDoneWaitingForOthers else { return nil }
        if case .failure(let failure)? = answers[ownAddress] { throw .unknownAddress(failure) }
        let addresses = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try ListenAddresses(
                of: id, in: configuration, and: unlistedPeers, listening: listenAddress,
                isAlone: isAlone,
                lookUp: lookUp)
        }
        return addresses.map { addresses in
            let problems = addresses.connectivityProblems(of: id, in: configuration, lookUp: lookUp)
            return SearchResult(listenAddresses: addresses, problems: problems)
        }
    }

    private func lookUp(_ address: PeerAddress) -> [SocketAddress] {
        address.literal.map { [$0] } ?? (try? answers[address]?.get()) ?? []
    }

    /// Blocks until the search has finished, and returns its result.
    ///
    /// The result is `nil` if the peer is asked to stop first.
    mutating func wait(unless isStopped: () -> Bool) throws(HostFailure) -> SearchResult? {
        while true {
            if let outcome = try poll(at: .now) { return outcome }
            if isStopped() { return nil }
            let descriptors = lookups.values.map(\.descriptor)
            _ = try HostFailure.wrappingSystemError { () throws(SystemError) in
                try Poll.wait(for: descriptors, until: .now + .milliseconds(20))
            }
        }
    }
}
