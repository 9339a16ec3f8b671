internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage
internal import RaftWire

/// Ends `raftd` if another machine answers with the same data directory.
///
/// The watch asks once before the peer listens, and later on a background thread, whenever its
/// `OriginalSearch` says so.
struct CloneWatch {
    var search: OriginalSearch

    private let query: OriginalQuery
    private let codec: DatagramCodec
    private var addressReader: NetworkReader<[SocketAddress]?>?
    private var jobs: BackgroundJobs<[SocketAddress], OriginalQuery.Outcome>

    /// Asks for the original of a peer that has locked its data directory, but does not listen yet.
    ///
    /// - Throws: `HostFailure.copiedDisk` if the original answers.
    init(_ files: borrowing PeerFiles, listedAt listed: PeerAddress, directory: String)
        throws(HostFailure)
    {
        // Only a peer with a name can take part from a new address.
        if listed.isName {
            addressReader = try? NetworkReader { try? SocketAddress.ownAddresses() }
        }
        let machineAddresses = try HostFailure.wrappingSystemError(SocketAddress.ownAddresses)
        let query = OriginalQuery(
            cluster: files.configuration.cluster, id: files.id, disk: files.storage.diskID,
            directory: directory)
        self.query = query
        codec = DatagramCodec(cluster: query.cluster)
        jobs = BackgroundJobs { query.ask(at: $0) }
        search = OriginalSearch(
            for: files.id, name: "\(listed)", files.addressBook, machineAddresses: machineAddresses)
        let elsewhere = (listed.literal.map { [$0] } ?? search.formerAddresses).filter {
            !$0.isWildcard && !$0.isLocal(among: machineAddresses) && $0.localSourceAddress != nil
        }
        try finishQuery(query.ask(at: elsewhere))
    }

    /// Throws if the peer would elect itself before it has had a chance to ask for its original.
    ///
    /// Only a cluster's sole member can do that, such as a machine whose invitations nobody has
    /// accepted yet. A cluster that is entirely on loopback needs no network.
    func checkThatPeerMayVote(in file: ClusterConfiguration, at own: ListenAddresses)
        throws(HostFailure)
    {
        let isOnLoopback = file.peers.count == 1 && own.addresses.allSatisfy(\.isLoopback)
        if let former = search.formerAddresses.first, !search.hasNetwork, !isOnLoopback,
            file.isOnlyMember(query.id, in: query.directory)
        {
            throw .noNetwork(formerAddress: former)
        }
    }

    func watchDescriptors(with peerIO: inout PeerIO) {
        peerIO.watch(addressReader?.descriptor)
        peerIO.watch(jobs.descriptor)
    }

    /// Handles a change of the machine's addresses, and the end of a query.
    ///
    /// - Throws: `HostFailure.copiedDisk` if the original has answered.
    mutating func advance(after peerIO: borrowing PeerIO) throws(HostFailure) {
        if peerIO.isReady(addressReader?.descriptor),
            case let addresses?? = addressReader?.advance(at: .now)
        {
            search.updateMachineAddresses(addresses)
        }
        if peerIO.isReady(jobs.descriptor), let outcome = jobs.nextResult() {
            try finishQuery(outcome)
        }
        try startQueryIfDue()
    }

    /// Returns whether the server may see a datagram.
    ///
    /// Clients are always answered. The watch's own query is not, because a router may forward the
    /// former address to this machine, which would then take itself for the original.
    mutating func admits(_ datagram: IncomingDatagram) throws(HostFailure) -> Bool {
        guard !mayHaveReachedUnknownAddress(datagram) else { return false }
        guard search.isOpen else { return true }
        guard codec.isQuery(datagram.bytes) else {
            let isAdmitted = search.admitsPeer(at: datagram.source)
            try startQueryIfDue()
            return isAdmitted
        }
        if case .query(.state, query.sequence)? = try? codec.decode(datagram.bytes) { return false }
        return true
    }

    /// Returns whether a peer's datagram may have arrived at a new address that is still being read.
    ///
    /// The routing table says so without waiting for the kernel's lock. Other datagrams pass, so
    /// that a read that is stuck costs a leader nothing.
    private func mayHaveReachedUnknownAddress(_ datagram: IncomingDatagram) -> Bool {
        guard addressReader?.isOutdated == true, !codec.isQuery(datagram.bytes) else {
            return false
        }
        return datagram.source.localSourceAddress?.isLocal(among: search.machineAddresses) != true
    }

    private mutating func startQueryIfDue() throws(HostFailure) {
        guard let addresses = search.beginQuery(at: .now), let outcome = jobs.start(addresses)
        else {
            return
        }
        try finishQuery(outcome)
    }

    private mutating func finishQuery(_ outcome: OriginalQuery.Outcome) throws(HostFailure) {
        switch outcome {
        case .found(let original):
            throw .copiedDisk(
                directory: query.directory, cluster: query.cluster, original: original)
        case .notFound(let addresses): search.endQuery(withoutOriginalAt: addresses)
        }
    }
}

/// Asks whether a peer with a given disk answers at some addresses.
private struct OriginalQuery {
    enum Outcome {
        case found(at: SocketAddress)
        case notFound(at: [SocketAddress])
    }

    /// How long to wait for an answer, which is also how long a real move is delayed.
    private static let timeout = Duration.milliseconds(300)

    let cluster: String
    let id: NodeID
    let disk: UInt64?
    let directory: String
    let sequence = AddressSurvey.randomSequence()

    func ask(at addresses: [SocketAddress]) -> Outcome {
        // A query that could not be made rules out no address.
        guard
            let survey = try? AddressSurvey(
                of: addresses, cluster: cluster, timeout: Self.timeout, sequence: sequence)
        else { return .notFound(at: []) }
        let original = survey.addresses(of: id, among: addresses).first {
            survey.reports[$0]?.configuration?.membershipHeader?.disk == disk
        }
        return original.map(Outcome.found) ?? .notFound(at: addresses)
    }
}
