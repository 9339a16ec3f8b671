internal import CommandLine
internal import POSIX
internal import Raft
internal import RaftClient
internal import RaftStore
internal import RaftWire

/// Access to the store by datagrams to the peers.
final class DatagramStore: StoreAccess {
    private var store: StoreClient
    private let term: Term?
    private let patience: Duration

    /// Creates a store whose changes take effect only in `term`, or in any term if it is `nil`.
    init(_ client: consuming ClusterClient, in term: Term?, patience: Duration) {
        store = StoreClient(client, patience: patience)
        self.term = term
        self.patience = patience
    }

    func ask(_ question: StoreQuestion) throws -> StoreAnswer {
        do throws(StoreClient.Failure) {
            return try store.ask(question)
        } catch {
            throw try problem(error, changing: nil)
        }
    }

    func change(if conditions: [StoreCondition], _ changes: [StoreChange]) throws -> LogIndex {
        let request = StoreRequest(term: term, conditions: conditions, changes: changes)
        if let problem = request.problem { throw problem }
        let answer: StoreAnswer
        do throws(StoreClient.Failure) {
            answer = try store.change(in: term, if: conditions, changes)
        } catch {
            throw try problem(error, changing: changes.first?.key)
        }
        guard case .outcome(let outcome) = answer else { throw Self.notUnderstood }
        if case .done(let revision) = outcome { return revision }
        throw outcome.problem ?? Self.notUnderstood
    }

    /// The error for an answer that only another version would send.
    static let notUnderstood = StoreProblem(
        .busy, "the leader does not understand the question; install the same version everywhere")

    private func problem(
        _ failure: StoreClient.Failure, changing key: StoreKey?
    ) throws -> StoreProblem {
        switch failure {
        case .system(let error): throw error
        case .refused(.forbidden):
            return StoreProblem(
                .forbidden,
                "without keys, the peers answer only programs on the peers' machines; run this there, or "
                    + "give the cluster a key file")
        case .refused:
            return StoreProblem(
                .busy, "the peers cannot read their store; install the same version everywhere")
        case .noAnswer(isUndecided: true):
            let name = key.map { " \("\($0)".inShell)" } ?? ""
            return StoreProblem(
                .unknown,
                "the outcome is unknown: no peer confirmed the change within \(patience.inWords), and it "
                    + "may still take effect; raftctl get\(name) shows whether it has", key: key)
        case .noAnswer(isUndecided: false):
            let prefix = key == nil ? "no answer" : "nothing was changed"
            return try silence(prefix)
        }
    }

    /// Why no peer has answered, as far as the peers say.
    private func silence(_ prefix: String) throws -> StoreProblem {
        var view = try store.client.view(until: .now + .milliseconds(500)) { $0.isComplete }
        view.patience = patience
        guard let leadership = view.agreement.leadership else {
            return StoreProblem(.busy, "\(prefix) within \(patience.inWords): \(view.verdict)")
        }
        if !store.client.isSigning, view.report(of: leadership.leader)?.key != nil {
            return StoreProblem(
                .forbidden, "\(prefix): the cluster has keys; name the key file with --key-file")
        }
        return StoreProblem(
            .busy,
            "\(prefix) within \(patience.inWords): \(leadership), and does not answer questions about the "
                + "store; if its raftd is an earlier version, upgrade it")
    }
}
