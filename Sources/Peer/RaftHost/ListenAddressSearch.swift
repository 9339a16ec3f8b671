internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftServer

/// Resolves host names to determine the addresses on which a peer has to listen.
///
/// The search resolves the peer's own host name. Other machines may resolve that name differently,
/// so the search also resolves the names of the other peers. The routes to those peers show which
/// of this machine's addresses they are likely to use.
struct ListenAddressSearch {
    struct SearchResult {
        let listenAddresses: ListenAddresses
        /// Explanations of why some peers cannot reach each other, with one sentence per problem.
        let problems: [String]
        let machineAddresses: [SocketAddress]
    }

    private let id: NodeID
    private let configuration: ClusterConfiguration
    private let unlistedPeers: [PeerAddress]
    private let listenAddress: PeerAddress?
    private let isAlone: Bool
    private var resolver: NameResolver

    /// Starts resolving the host names.
    ///
    /// The parameters have the same meaning as in the initializer of ``ListenAddresses``.
    ///
    /// - Throws: `SystemError` if this process has too many open files or threads.
    init(
        _ id: NodeID, of configuration: ClusterConfiguration, and unlistedPeers: [PeerAddress] = [],
        listenAddress: PeerAddress?, isAlone: Bool = false, book: AddressBook = AddressBook()
    ) throws(SystemError) {
        self.id = id
        self.configuration = configuration
        self.unlistedPeers = unlistedPeers
        self.listenAddress = listenAddress
        self.isAlone = isAlone
        // If the peer may choose its address, the names of the other peers matter too.
        let own = configuration.peer(id)?.address
        let mayChooseAddress = listenAddress?.literal?.isWildcard ?? (listenAddress == nil)
        let names =
            mayChooseAddress && own?.mayResolveDifferently == true
            ? (configuration.peers.map(\.address) + unlistedPeers).filter(\.isName)
            : [listenAddress ?? own].compactMap(\.self)
        resolver = try NameResolver(names, book)
    }

    /// Collects the finished lookups, and returns the result of the search, or `nil` if it is still
    /// in progress.
    ///
    /// - Throws: ``HostFailure/unknownAddress(_:)`` if the name that the peer should listen on
    ///   cannot be resolved, and this machine does not have the remembered address either.
    private mutating func poll(at now: Instant) throws(HostFailure) -> SearchResult? {
        resolver.collectResults()
        guard let ownAddress = listenAddress ?? configuration.peer(id)?.address,
            resolver.descriptors.isEmpty || now >= resolver.deadline
        else { return nil }
        let lookUp = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try resolver.addressFinder(listeningAs: configuration.peer(id)?.address)
        }
        if lookUp(ownAddress).isEmpty, let failure = resolver.failureWithAdvice(of: ownAddress) {
            guard resolver.isPending(ownAddress) else { throw .unknownAddress(failure) }
            return nil
        }
        let addresses = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try ListenAddresses(
                of: id, in: configuration, and: unlistedPeers, listening: listenAddress,
                isAlone: isAlone,
                lookUp: lookUp)
        }
        guard let addresses else { return nil }
        return SearchResult(
            listenAddresses: addresses,
            problems: addresses.connectivityProblems(of: id, in: configuration, lookUp: lookUp),
            machineAddresses: try HostFailure.wrappingSystemError(SocketAddress.ownAddresses))
    }

    /// Blocks until the search has finished, and returns its result.
    ///
    /// The result is `nil` if the peer is asked to stop first.
    mutating func wait(unless isStopped: () -> Bool) throws(HostFailure) -> SearchResult? {
        while true {
            if let outcome = try poll(at: .now) { return outcome }
            if isStopped() { return nil }
            let descriptors = resolver.descriptors
            _ = try HostFailure.wrappingSystemError { () throws(SystemError) in
                try Poll.wait(for: descriptors, until: .now + .milliseconds(20))
            }
        }
    }
}

/// A `ListenAddressSearch` on a thread of its own, which ends if this object is released.
///
/// The search lists this machine's addresses, which can block for seconds (see `RoutingSocket`). In
/// the event loop, that would keep a leader that is cut off from ending its work in time.
final class BackgroundAddressSearch {
    private let worker: WorkerThread<Void, ListenAddressSearch.SearchResult?>
    private let isCancelled = Locked(false)

    init(_ makeSearch: @escaping @Sendable () throws -> ListenAddressSearch) throws(SystemError) {
        worker = try WorkerThread { [isCancelled] _ in
            var search = try? makeSearch()
            return try? search?.wait { isCancelled.withLock { $0 } }
        }
        try worker.submit(())
    }

    deinit { isCancelled.withLock { $0 = true } }

    /// The descriptor that becomes readable when the search has ended.
    var descriptor: CInt { worker.descriptor }

    /// Returns the result of a search that has ended, which is `nil` if the search has failed.
    func takeResult() -> ListenAddressSearch.SearchResult? { (try? worker.nextResult()) ?? nil }
}
