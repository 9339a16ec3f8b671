internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration

/// Finds out where a peer has to listen, without blocking the event loop.
///
/// It looks up the peer's own name. The other peers may resolve that name differently, so it looks
/// up their names too: the routes to them show which addresses of this machine they may have.
struct AddressSearch {
    struct Outcome {
        let place: ListeningPlace
        /// Why some peers cannot reach each other, a sentence each.
        let problems: [String]
    }

    /// How long to wait for the names of the other peers.
    static let patience = Duration.seconds(1)

    private let id: NodeID
    private let configuration: ClusterConfiguration
    private let unlisted: [PeerAddress]
    private let listening: PeerAddress?
    private let isAlone: Bool
    private let limit = Instant.now + patience
    private var lookups: [PeerAddress: NameLookup] = [:]
    private var answers: [PeerAddress: NameLookup.Answer] = [:]

    /// Starts to look up the names; the arguments are those of a ``ListeningPlace``.
    ///
    /// - Throws: `SystemError`, if this process has too many open files or threads.
    init(
        _ id: NodeID, of configuration: ClusterConfiguration, and unlisted: [PeerAddress] = [],
        listening: PeerAddress?, isAlone: Bool = false
    ) throws(SystemError) {
        self.id = id
        self.configuration = configuration
        self.unlisted = unlisted
        self.listening = listening
        self.isAlone = isAlone
        for address in names where lookups[address] == nil {
            lookups[address] = try NameLookup(host: address.host, port: address.port)
        }
    }

    /// The names that decide where the peer listens.
    ///
    /// An IPv6 address whose interface is not there counts as a name, which cannot be resolved.
    private var names: [PeerAddress] {
        let own = configuration.peer(id)?.address
        let isFree = listening?.literal?.isWildcard ?? (listening == nil)
        guard isFree, let own, own.mayDiffer else {
            return [listening ?? own].compactMap(\.self).filter { $0.literal == nil }
        }
        return (configuration.peers.map(\.address) + unlisted).filter(\.isName)
    }

    /// The outcome; `nil` while the search goes on.
    ///
    /// - Throws: ``HostFailure/unknownAddress(_:)``, if the name has no address.
    mutating func outcome(at now: Instant) throws(HostFailure) -> Outcome? {
        for (address, lookup) in lookups {
            guard let answer = lookup.answer() else { continue }
            answers[address] = answer
            lookups[address] = nil
        }
        guard let decisive = listening ?? configuration.peer(id)?.address,
            lookups[decisive] == nil, lookups.isEmpty || now >= limit
        else { return nil }
        if case .failure(let failure)? = answers[decisive] { throw .unknownAddress(failure) }
        let place = try HostFailure.calling { () throws(SystemError) in
            try ListeningPlace(
                of: id, in: configuration, and: unlisted, listening: listening, isAlone: isAlone,
                lookUp: lookUp)
        }
        return place.map { place in
            let problems = place.problems(of: id, in: configuration, lookUp: lookUp)
            return Outcome(place: place, problems: problems)
        }
    }

    private func lookUp(_ address: PeerAddress) -> [SocketAddress] {
        address.literal.map { [$0] } ?? (try? answers[address]?.get()) ?? []
    }

    /// Waits for the outcome; `nil` if the peer is asked to stop meanwhile.
    mutating func wait(unless isStopped: () -> Bool) throws(HostFailure) -> Outcome? {
        while true {
            if let outcome = try outcome(at: .now) { return outcome }
            if isStopped() { return nil }
            let descriptors = lookups.values.map(\.descriptor)
            _ = try HostFailure.calling { () throws(SystemError) in
                try Poll.wait(for: descriptors, until: .now + .milliseconds(20))
            }
        }
    }
}
