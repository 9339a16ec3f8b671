internal import RaftControlKit
internal import RaftStoreClient
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftStore
internal import RaftVerdict
internal import RaftWire

/// Accesses the store by sending UDP datagrams to the peers.
///
/// Unlike `SocketStore`, this also works outside the service that `raftd` runs.
final class DatagramStore: StoreAccess {
    private var store: StoreClient
    /// The only term in which changes may take effect, or `nil` to allow any term.
    private let term: Term?

    /// Whether writes are refused.
    ///
    /// They are refused if the caller is a standby instance of the service, unless it passes
    /// `--term` or `--unfenced`. A standby has no term to fence its writes, so it could otherwise
    /// write while another peer leads.
    var isReadOnly = false

    private var deletionPace = DeletionPace()

    /// Creates a store whose changes take effect only in `term`, or in any term if it is `nil`.
    init(
        _ client: ClusterClient, in term: Term?, timeout: Duration,
        interruption: Interruption? = nil
    ) {
        store = StoreClient(client, timeout: timeout)
        store.interruption = interruption
        self.term = term
    }

    func read(_ request: StoreRequest) throws -> StoreResponse {
        try perform([.read(request)], changing: nil)[0]
    }

    func change(if conditions: [StoreCondition], _ changes: [StoreChange]) throws -> LogIndex {
        try apply([StoreTransaction(term: term, conditions: conditions, changes: changes)])[0]
    }

    func deleteFirst(of keys: ArraySlice<StoreKey>) throws -> Int {
        let group = deletionPace.nextGroup(of: keys)
        let start = Instant.now
        _ = try apply(group.map { StoreTransaction(term: term, changes: $0.map { .delete($0) }) })
        deletionPace.record(group, confirmedAfter: .now - start)
        return group.map(\.count).reduce(0, +)
    }

    /// Applies transactions in any order, and returns the store's revision after each.
    private func apply(_ transactions: [StoreTransaction]) throws -> [LogIndex] {
        guard !isReadOnly else {
            throw StoreProblem(
                .standby,
                "nothing was changed: a standby that bypasses RAFT_SOCKET needs --term with the term "
                    + "that raftctl lead prints, or --unfenced")
        }
        if let problem = transactions.compactMap(\.problem).first { throw problem }
        let responses = try perform(
            transactions.map { .change(in: term, if: $0.conditions, $0.changes) },
            changing: transactions.first?.changes.first?.key)
        return try responses.map { response in
            guard case .outcome(let outcome) = response else { throw StoreProblem.notUnderstood }
            if case .done(let revision) = outcome { return revision }
            throw outcome.problem ?? .notUnderstood
        }
    }

    /// Performs reads or changes together, and turns a failure into an error that tells the user
    /// what to do.
    ///
    /// For changes, `key` is the first key that they affect. For reads, it is `nil`.
    private func perform(_ operations: [StoreExchange.Operation], changing key: StoreKey?) throws
        -> [StoreResponse]
    {
        do {
            return try store.perform(together: operations)
        } catch StoreExchange.ExchangeError.refused(.forbidden) {
            throw StoreProblem(
                .forbidden,
                "without keys, the peers answer only programs on the peers' machines; run this there, or "
                    + "give the cluster a key file")
        } catch StoreExchange.ExchangeError.refused {
            throw StoreProblem(
                .busy,
                "the peers have no store: they run the library RaftPeer, or the journal of their raftd says "
                    + "why it cannot read its store")
        } catch StoreExchange.ExchangeError.noAnswer(let isUndecided) {
            guard isUndecided else {
                throw try diagnoseTimeout(key == nil ? "no answer" : "nothing was changed")
            }
            // No single key shows which of several changes have taken effect.
            guard operations.count == 1 else {
                throw StoreProblem(
                    .unknown,
                    "not all changes were confirmed within \(store.timeout.inWords); run the command again"
                ).appendingCause(store.client.diagnoseStalledStore())
            }
            let get = store.client.configuration.raftctl("get", key.map { "\($0)" } ?? "KEY")
            throw StoreProblem(
                .unknown,
                "the outcome is unknown: no peer confirmed the change within \(store.timeout.inWords), and it "
                    + "may still take effect; \(get) shows whether it has", key: key
            ).appendingCause(store.client.diagnoseStalledStore())
        }
    }

    /// Queries the peers' state to find out why a store request has timed out, and returns an error
    /// that explains it.
    ///
    /// The error's message begins with `prefix`.
    private func diagnoseTimeout(_ prefix: String) throws -> StoreProblem {
        var view = try store.client.fetchClusterView(until: .now + .milliseconds(500)) {
            $0.isComplete
        }
        view = try store.client.addingPathChecks(to: view)
        view.replyTimeout = store.timeout
        guard let agreedLeader = view.agreement.agreedLeader else {
            return StoreProblem(
                .busy, "\(prefix) within \(store.timeout.inWords): \(view.verdict)")
        }
        if !store.client.isSigning, view.report(of: agreedLeader.leader)?.key != nil {
            return StoreProblem(
                .forbidden, "\(prefix): the cluster has keys; name the key file with --key-file")
        }
        if let cause = view.verdict.storeStallExplanation {
            return StoreProblem(.busy, "\(prefix) within \(store.timeout.inWords): \(cause)")
        }
        return StoreProblem(
            .busy,
            "\(prefix) within \(store.timeout.inWords): \(agreedLeader), and does not answer requests for the "
                + "store; try a longer --timeout")
    }
}

extension ClusterClient {
    /// Queries the peers, and returns a description of the disk problem that keeps the store from
    /// responding.
    ///
    /// Returns `nil` if no such problem is known.
    func diagnoseStalledStore() -> String? {
        (try? fetchClusterView(until: .now + .milliseconds(500)) { $0.isComplete })?.verdict
            .storeStallExplanation
    }
}
