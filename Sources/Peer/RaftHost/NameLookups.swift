internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftServer

/// Resolves the names of peers without blocking the event loop.
struct NameLookups {
    private var pendingLookups: [(id: NodeID, lookup: NameLookup)] = []

    /// The descriptors of the pending lookups, each of which becomes readable when its lookup has
    /// finished.
    var descriptors: [CInt] { pendingLookups.map { $0.lookup.descriptor } }

    /// Starts resolving a peer's address.
    ///
    /// If the result is known immediately, as for a numeric address, it is returned as an input for
    /// the server.
    mutating func startLookup(_ id: NodeID, at name: String) -> ServerInput? {
        guard let address = try? PeerAddress(name) else {
            return .lookupFailed(id, "that is no address")
        }
        pendingLookups.removeAll { $0.id == id }
        if let literal = address.literal { return .resolved(id, [literal]) }
        do throws(SystemError) {
            let lookup = try NameLookup(host: address.host, port: address.port)
            pendingLookups.append((id, lookup))
            return nil
        } catch {
            return .lookupFailed(id, "\(error)")
        }
    }

    /// Removes the lookups that have finished, and returns their results as inputs for the server.
    mutating func collectResults() -> [ServerInput] {
        var answers: [ServerInput] = []
        pendingLookups.removeAll { entry in
            switch entry.lookup.takeResult() {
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
