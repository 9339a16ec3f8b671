package import POSIX
package import Raft
internal import RaftConfiguration
package import RaftStore
package import RaftWire

/// Reads and changes the store of a cluster; finds the leader by itself.
package struct StoreClient: ~Copyable {
    /// Why there is no answer.
    package enum Failure: Error, Hashable, Sendable {
        /// The peers reject the question.
        case refused(StoreReply)
        /// The time is up; if `isUndecided`, a change may have taken effect, or may still do so.
        case noAnswer(isUndecided: Bool)
        /// A socket can no longer be used.
        case system(SystemError)
    }

    package var client: ClusterClient

    /// How long to wait for an answer, or for the next piece of a long one.
    private let patience: Duration

    /// The index of the peer that answered last.
    private var leader: Int?

    private var generator = SystemRandomNumberGenerator()

    package init(_ client: consuming ClusterClient, patience: Duration) {
        self.client = client
        self.patience = patience
    }

    /// Asks a question that changes nothing.
    package mutating func ask(_ question: StoreQuestion) throws(Failure) -> StoreAnswer {
        try reach(.answer(question))
    }

    /// Makes changes if the conditions are met.
    ///
    /// The request takes effect at most once and has one outcome, even if it is retried with
    /// different leaders.
    package mutating func change(
        in term: Term?, if conditions: [StoreCondition], _ changes: [StoreChange]
    ) throws(Failure) -> StoreAnswer {
        try reach(.change(in: term, if: conditions, changes))
    }

    private mutating func reach(_ goal: StoreExchange.Goal) throws(Failure) -> StoreAnswer {
        var exchange = StoreExchange(
            goal, of: client.configuration.peers.count, leader: leader, patience: patience,
            at: .now, using: &generator)
        while true {
            do throws(SystemError) {
                try client.advance(&exchange)
            } catch {
                throw .system(error)
            }
            guard let end = exchange.end else { continue }
            leader = exchange.leader
            switch end {
            case .answer(let answer): return answer
            case .refused(let report): throw .refused(report)
            case .noAnswer(let isUndecided): throw .noAnswer(isUndecided: isUndecided)
            }
        }
    }
}

extension ClusterClient {
    /// Sends the requests that are due, and waits for the first events.
    fileprivate mutating func advance(_ exchange: inout StoreExchange) throws(SystemError) {
        for request in exchange.requests(at: .now) { try transport.send(request) }
        guard exchange.end == nil else { return }
        let events = try transport.receive(until: exchange.deadline)
        for event in events { exchange.handle(event, at: .now) }
    }
}
