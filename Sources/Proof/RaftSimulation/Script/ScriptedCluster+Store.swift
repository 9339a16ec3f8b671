internal import Raft
internal import RaftServer
internal import RaftStore
internal import RaftService

extension ScriptedCluster {
    /// Makes a peer's service write a key, using the token that the service was started with.
    ///
    /// The store takes two milliseconds to decide. The way to another machine takes longer.
    mutating func put(
        _ value: String, at key: String, token: UInt64, from peer: Int, to leader: Int
    ) {
        let question = #""args":{"term":\#(token),"key":"\#(key)","value":"\#(value)"}"#
        if peer != leader {
            let words = "'s service sends a write with token \(token)"
            cluster.record(.told(.write, words), at: index(peer))
        }
        let call = send(question, from: peer, to: leader)
        cluster.trace.recorder?.noteReading(of: call)
        set(key, to: value, at: leader, token: Term(token))
        run(for: .milliseconds(2))
        guard let outcome = replay(at: leader).outcome else { return }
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

    /// A client asks a peer to change a key.
    mutating func set(_ key: String, to value: String, at peer: Int, token: Term? = nil) {
        guard let name = StoreKey(Array(key.utf8)) else { preconditionFailure("no key: \(key)") }
        let request = StoreTransaction(term: token, changes: [.put(name, value: Array(value.utf8))])
        let command = cluster.newProposal() + request.encoded
        cluster.take(.command(command, ticket: cluster.proposals), at: index(peer))
    }

    /// Runs for a while, and records in each millisecond what the peers have applied.
    mutating func watchStores(forMilliseconds count: Int) {
        for _ in 0..<count {
            run(for: .microseconds(700))
            for peer in 1...cluster.peers.count {
                let store = replay(at: peer).store
                let pairs = store.keys().map { words(for: $0, store.entries[$0]?.value ?? []) }
                guard !pairs.isEmpty else { continue }
                let place = index(peer)
                let now = cluster.now
                cluster.trace.recorder?.note(
                    store: pairs.joined(separator: ", "), of: place, at: now)
            }
            run(for: .microseconds(300))
        }
    }

    /// The first change of each entry in a peer's log, in words.
    func commands(of peer: Int) -> [String] {
        node(peer).log.entries.map { entry in
            guard case .put(let key, let value)? = entry.request?.changes.first else { return "" }
            return words(for: key, value)
        }
    }

    private func words(for key: StoreKey, _ value: [UInt8]) -> String {
        "\(key)=\(String(decoding: value, as: UTF8.self))"
    }

    /// Records a call to another machine, waits for it to arrive, and returns its datagram number.
    ///
    /// It is slower than the peers' datagrams, so that it stands apart from them in the picture.
    private mutating func send(_ content: String, from sender: Int, to receiver: Int) -> Int? {
        guard sender != receiver else { return nil }
        let now = cluster.now
        let from = index(sender)
        let to = index(receiver)
        let bytes = Array(#"{"rpc":"Put",\#(content)}"#.utf8)
        let call = cluster.trace.recorder?.noteSent(
            bytes, from: from, to: to, at: now, arrival: now + 6_000)
        run(for: .milliseconds(6))
        return call
    }

    /// The store after the entries that a peer has applied, and the outcome of the last one.
    private func replay(at peer: Int) -> (store: Store, outcome: StoreOutcome?) {
        let applied = cluster.peers[index(peer)].server.peer.machine?.ledger?.last ?? 0
        var store = Store()
        var outcome: StoreOutcome?
        for entry in node(peer).log.entries where entry.index.number <= applied {
            if let request = entry.request { outcome = store.apply(request, at: entry.position) }
        }
        return (store, outcome)
    }
}

extension LogEntry {
    /// The request that follows the kind of the entry and the number of its proposal.
    fileprivate var request: StoreTransaction? { StoreTransaction(Array(command.dropFirst(5))) }
}
