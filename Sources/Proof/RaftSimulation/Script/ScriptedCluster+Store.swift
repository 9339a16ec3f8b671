internal import Raft
internal import RaftServer
internal import RaftStore
internal import RaftService

extension ScriptedCluster {
    /// Simulates a store write from the service on `peer` to the store on `leader`.
    ///
    /// `token` is the fencing token with which the service was started. The store takes 2 ms to
    /// accept or refuse the write. Between different machines, the request and the reply each take
    /// another 6 ms.
    mutating func simulateStoreWrite(
        _ value: String, at key: String, token: UInt64, from peer: Int, to leader: Int
    ) {
        let arguments = #""args":{"term":\#(token),"key":"\#(key)","value":"\#(value)"}"#
        if peer != leader {
            let text = "'s service sends a write with token \(token)"
            cluster.record(.custom(.write, text), at: machineIndex(of: peer))
        }
        let call = send(arguments, from: peer, to: leader)
        cluster.trace.recorder?.recordDatagramRead(of: call)
        set(key, to: value, at: leader, token: Term(token))
        run(for: .milliseconds(2))
        guard let outcome = rebuildStore(of: leader).outcome else { return }
        let event: ExternalEvent =
            if let problem = outcome.problem {
                .custom(.fenced, "'s store refuses the write: \(problem.message)")
            } else {
                .custom(.written, "'s store has the write of the service")
            }
        cluster.record(event, at: machineIndex(of: leader))
        let json = outcome.problem.map { String(decoding: $0.json, as: UTF8.self) } ?? "{}"
        _ = send(#""reply":\#(json)"#, from: leader, to: peer)
    }

    /// Proposes a change of a key at a peer, with `token` as the fencing token unless it is `nil`.
    mutating func set(_ key: String, to value: String, at peer: Int, token: Term? = nil) {
        guard let name = StoreKey(Array(key.utf8)) else { preconditionFailure("no key: \(key)") }
        let request = StoreTransaction(term: token, changes: [.put(name, value: Array(value.utf8))])
        let command = cluster.nextProposalPrefix() + request.encoded
        cluster.handle(
            .command(command, ticket: cluster.lastProposalNumber), at: machineIndex(of: peer))
    }

    /// Runs the cluster for this many milliseconds, and records the contents of each peer's store
    /// once per millisecond.
    mutating func runAndRecordStoreContents(forMilliseconds count: Int) {
        for _ in 0..<count {
            run(for: .microseconds(700))
            for peer in 1...cluster.peers.count {
                let store = rebuildStore(of: peer).store
                let pairs = store.keys().map { describeEntry($0, store.entries[$0]?.value ?? []) }
                guard !pairs.isEmpty else { continue }
                let peerIndex = machineIndex(of: peer)
                let now = cluster.now
                cluster.trace.recorder?.recordStore(
                    content: pairs.joined(separator: ", "), of: peerIndex, at: now)
            }
            run(for: .microseconds(300))
        }
    }

    /// Returns a short description of each entry in a peer's log, such as `x=1`.
    ///
    /// Only the first change of each entry is described.
    func describeLogCommands(of peer: Int) -> [String] {
        node(peer).log.entries.map { entry in
            guard case .put(let key, let value)? = entry.storeTransaction?.changes.first else {
                return ""
            }
            return describeEntry(key, value)
        }
    }

    private func describeEntry(_ key: StoreKey, _ value: [UInt8]) -> String {
        "\(key)=\(String(decoding: value, as: UTF8.self))"
    }

    /// Adds a store request or reply to the recording, and runs the cluster until the message has
    /// arrived.
    ///
    /// The message travels more slowly than the peers' datagrams, so that it stands out in the
    /// lesson's picture. The result is its index in the recording, or `nil` if `sender` and
    /// `receiver` are the same.
    private mutating func send(_ content: String, from sender: Int, to receiver: Int) -> Int? {
        guard sender != receiver else { return nil }
        let now = cluster.now
        let from = machineIndex(of: sender)
        let to = machineIndex(of: receiver)
        let bytes = Array(#"{"rpc":"Put",\#(content)}"#.utf8)
        let call = cluster.trace.recorder?.recordDatagram(
            bytes, from: from, to: to, at: now, arrival: now + 6_000)
        run(for: .milliseconds(6))
        return call
    }

    /// Rebuilds a peer's store from the log entries that the peer has applied, and returns it with
    /// the outcome of the last transaction.
    private func rebuildStore(of peer: Int) -> (store: Store, outcome: StoreOutcome?) {
        let applied =
            cluster.peers[machineIndex(of: peer)].server.peer.stateMachine?.ledger?.lastIndex ?? 0
        var store = Store()
        var outcome: StoreOutcome?
        for entry in node(peer).log.entries where entry.index.number <= applied {
            if let storeTransaction = entry.storeTransaction {
                outcome = store.applyTransaction(storeTransaction, at: entry.position)
            }
        }
        return (store, outcome)
    }
}

extension LogEntry {
    /// The store transaction in this log entry, or `nil` if there is none.
    ///
    /// The transaction comes after a five-byte header: one byte for the kind of entry, and four for
    /// the proposal number.
    fileprivate var storeTransaction: StoreTransaction? {
        StoreTransaction(Array(command.dropFirst(5)))
    }
}
