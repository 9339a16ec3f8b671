internal import Raft
internal import RaftServer
internal import RaftStore

extension ScriptedCluster {
    /// Makes a peer's service write a key, using the token that the service was started with.
    ///
    /// The store takes two milliseconds to decide, and two more if the leader is another peer.
    mutating func put(
        _ value: String, at key: String, token: UInt64, from peer: Int, to leader: Int
    ) {
        guard let name = StoreKey(Array(key.utf8)) else { preconditionFailure("no key: \(key)") }
        let request = StoreRequest(
            term: Term(token), changes: [.put(name, value: Array(value.utf8))])
        let question = #""args":{"term":\#(token),"key":"\#(key)","value":"\#(value)"}"#
        let call = send(question, from: peer, to: leader)
        cluster.trace.recorder?.noteReading(of: call)
        let command = cluster.newProposal() + request.encoded
        cluster.take(.command(command, ticket: cluster.proposals), at: index(leader))
        run(for: .milliseconds(2))
        guard let outcome = lastOutcome(at: leader) else { return }
        let event: WorldEvent =
            if let problem = outcome.problem {
                .told(.fenced, "'s store refuses the write: \(problem.message)")
            } else {
                .told(.written, "'s store has the write of the service")
            }
        cluster.record(event, at: index(leader))
        let object = outcome.problem.map { String(decoding: $0.object, as: UTF8.self) } ?? "{}"
        _ = send(#""reply":\#(object)"#, from: leader, to: peer)
    }

    /// Records a call to another machine, waits for it to arrive, and returns its datagram number.
    private mutating func send(_ content: String, from sender: Int, to receiver: Int) -> Int? {
        guard sender != receiver else { return nil }
        let (now, from, to) = (cluster.now, index(sender), index(receiver))
        let bytes = Array(#"{"rpc":"Put",\#(content)}"#.utf8)
        let call = cluster.trace.recorder?.noteSent(
            bytes, from: from, to: to, at: now, arrival: now + 1_000)
        run(for: .milliseconds(1))
        return call
    }

    /// The outcome of the last committed request, found by replaying the log.
    private func lastOutcome(at peer: Int) -> StoreOutcome? {
        var store = Store()
        var outcome: StoreOutcome?
        for entry in node(peer).log.entries.prefix(while: { $0.index <= node(peer).commitIndex }) {
            guard let request = StoreRequest(Array(entry.command.dropFirst(5))) else { continue }
            outcome = store.apply(request, at: entry.position)
        }
        return outcome
    }
}
