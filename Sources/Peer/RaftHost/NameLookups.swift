internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftServer

/// Resolves the names of peers without blocking the event loop.
struct NameLookups {
    private let peers: [ClusterConfiguration.Peer]
    private var underWay: [(id: NodeID, lookup: NameLookup)] = []

    init(_ configuration: ClusterConfiguration) { peers = configuration.peers }

    /// The descriptors to wait on.
    var descriptors: [CInt] { underWay.map { $0.lookup.descriptor } }

    /// Starts to look up the name of a peer; returns an input only if that is impossible.
    mutating func start(_ id: NodeID) -> ServerInput? {
        guard let peer = peers.first(where: { $0.id == id }) else { return nil }
        do throws(SystemError) {
            let lookup = try NameLookup(host: peer.address.host, port: peer.address.port)
            underWay.append((id, lookup))
            return nil
        } catch {
            return .lookupFailed(id, "\(error)")
        }
    }

    /// Takes the answers that have arrived.
    mutating func answers() -> [ServerInput] {
        var answers: [ServerInput] = []
        underWay.removeAll { entry in
            switch entry.lookup.answer() {
            case .success(let addresses):
                answers.append(.resolved(entry.id, addresses))
            case .failure(let error): answers.append(.lookupFailed(entry.id, error.reason))
            case nil: return false
            }
            return true
        }
        return answers
    }
}
