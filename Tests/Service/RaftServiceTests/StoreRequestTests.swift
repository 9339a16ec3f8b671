import RaftAuthentication
import Raft
import RaftStore
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Store requests over UDP")
struct StoreRequestTests {
    /// The address of a client on a machine that does not belong to the cluster.
    private static let outsider = SocketAddress(.ipv4(0x0A00_0063), port: 4_000)
    private static let key = StoreKey("a") ?? { preconditionFailure("it is a key") }()

    /// Returns peer 1, as a leader with a lease or as a follower.
    private func peer(leads: Bool = true) -> Rig {
        var rig = Rig()
        rig.server = ServiceServer(
            Rig.settings(), restoring: Rig.voter, machine: Store(), at: rig.now,
            using: &rig.generator)
        if leads { rig.lead() } else { rig.heartbeat(from: 2) }
        return rig
    }

    private func put(_ value: [UInt8] = [7], number: UInt64 = 5) -> StoreRequest {
        let once = StoreTransaction.IdempotencyToken(number: number, since: .zero)
        return .change(
            StoreTransaction(
                idempotencyToken: once, term: nil, changes: [.put(Self.key, value: value)]))
    }

    /// Sends one piece of a request, and returns the immediate reply.
    private func ask(
        _ request: StoreRequest, _ rig: inout Rig, _ number: UInt64 = 1, at offset: Int = 0,
        from client: SocketAddress = Rig.client
    ) -> StoreReply? {
        let part = StoreDatagram.PieceOperation.request(
            PayloadPiece(of: request.encoded, at: offset))
        return ask(part, &rig, number, from: client)
    }

    private func ask(
        _ part: StoreDatagram.PieceOperation, _ rig: inout Rig, _ number: UInt64 = 1,
        from client: SocketAddress = Rig.client
    ) -> StoreReply? {
        let reply = rig.ask(.store(StoreDatagram(requestID: number, part)), from: client)
        return if case .store(let report)? = reply { report } else { nil }
    }

    /// Returns the replies that the last step sent to the client.
    private func replies(_ rig: Rig) -> [StoreReply] {
        rig.actions.datagrams.filter { $0.destination == Rig.client }.compactMap { datagram in
            guard case .reply(.store(let report), _, _)? = try? Rig.codec.decode(datagram.bytes)
            else { return nil }
            return report
        }
    }

    private func reply(_ response: StoreResponse) -> StoreReply {
        .response(PayloadPiece(of: response.encoded, at: 0))
    }

    private func done(_ index: UInt64) -> StoreReply { reply(.outcome(.done(LogIndex(index)))) }

    @Test(
        "a change is confirmed once a majority has saved it, and is applied only once despite retries"
    )
    func change() {
        var leader = peer()
        #expect(ask(put(), &leader) == nil)
        var other = leader
        #expect(ask(put(), &other) == .pending)
        leader.replyAsPeers([2])
        #expect(replies(leader) == [done(1)])
        #expect(ask(put(), &leader) == done(1))
        #expect(leader.server.node.log.last.index == LogIndex(1))
        // The leader has forgotten the request and treats it as new, but the store remembers it.
        leader.leadOn(for: StoreDatagramHandler.retention)
        #expect(ask(put(), &leader) == nil)
        leader.replyAsPeers([2])
        #expect(replies(leader) == [done(1)])
        #expect(leader.server.peer.stateMachine?.store?.revision == LogIndex(1))
    }

    @Test("a leader with a lease answers reads at once")
    func read() {
        var leader = peer()
        #expect(ask(.position, &leader, 1) == reply(.position(.zero)))
        _ = ask(put(), &leader, 2)
        leader.replyAsPeers([2])
        let entry = Store.Entry(value: [7], revision: LogIndex(1))
        #expect(ask(.value(Self.key, unless: nil), &leader, 3) == reply(.value(entry)))
        #expect(ask(.value(Self.key, unless: LogIndex(1)), &leader, 4) == reply(.unchanged))
        #expect(ask(.position, &leader, 5) == reply(.position(LogIndex(1))))
    }

    @Test("a request for a key's next value is answered when the change is committed")
    func nextValue() {
        var leader = peer()
        #expect(ask(.nextValue(Self.key, after: .zero), &leader, 1) == nil)
        #expect(ask(.nextValue(Self.key, after: .zero), &leader, 1) == .pending)
        _ = ask(put(), &leader, 2)
        leader.replyAsPeers([2])
        let value = reply(.value(Store.Entry(value: [7], revision: LogIndex(1))))
        #expect(replies(leader) == [done(1), value])
        #expect(ask(.nextValue(Self.key, after: .zero), &leader, 3) == value)
    }

    @Test("a wait for a key's next value ends after 500 ms, or with the leadership")
    func endOfWait() {
        var leader = peer()
        let request = StoreRequest.nextValue(Self.key, after: .zero)
        #expect(ask(request, &leader, 1) == nil)
        #expect(leader.server.storeHandler.deadline == leader.now + .milliseconds(500))
        leader.leadOn(for: .milliseconds(600))
        #expect(ask(request, &leader, 1) == reply(.unchanged))
        #expect(ask(request, &leader, 2) == nil)
        leader.heartbeat(from: 2, term: 9)
        #expect(replies(leader) == [.notLeader(NodeID(2))])
    }

    @Test("only 128 requests wait for a key, so that watchers leave room for a writer")
    func manyWatchers() {
        var leader = peer()
        let answers = (1...300).map { ask(.nextValue(Self.key, after: .zero), &leader, $0) }
        #expect(answers.count { $0 == nil } == 128)
        #expect(answers.last == reply(.unchanged))
        #expect(ask(put(), &leader, 301) == nil)
    }

    @Test("watchers leave room for a writer while the leader keeps their long responses")
    func watchersOfLongValue() throws {
        var leader = peer()
        for number in UInt64(1)...128 {
            _ = ask(.nextValue(Self.key, after: .zero), &leader, number)
        }
        let change = put(Array(repeating: 7, count: 1_024))
        for offset in PayloadPiece.pieceOffsets(of: change.encoded.count) {
            _ = ask(change, &leader, 200, at: offset)
        }
        leader.replyAsPeers([2])
        let store = try #require(leader.server.peer.stateMachine)
        #expect(store.entries.count == 1)
        let next = StoreRequest.nextValue(Self.key, after: store.revision)
        #expect((301...428).allSatisfy { ask(next, &leader, $0) == reply(.unchanged) })
        #expect(ask(put(number: 6), &leader, 500) == nil)
    }

    @Test(
        "a new leader answers a query for the store's log position only after applying earlier terms' entries"
    )
    func positionAfterRestart() {
        let request = StoreTransaction(term: nil, changes: [.put(Self.key, value: [7])])
        let command = [EntryKind.command.rawValue] + request.encoded
        var leader = Rig()
        leader.server = ServiceServer(
            Rig.settings(), restoring: Rig.voter,
            log: Log([LogEntry(term: Term(1), index: LogIndex(1), command: command)]),
            machine: Store(), at: leader.now, using: &leader.generator)
        while !leader.server.node.isLeader {
            leader.now = leader.server.deadline
            leader.take(.tick)
            leader.replyAsPeers([2])
        }
        #expect(leader.server.node.commitIndex == .zero)
        #expect(ask(.position, &leader) == nil)
        leader.leadOn(for: .seconds(1))
        #expect(ask(.position, &leader) == reply(.position(LogIndex(1))))
    }

    @Test(
        "listings of the store's keys are built in the background, one at a time and in order of arrival"
    )
    func listing() throws {
        var leader = peer()
        let request = StoreRequest.keys(withPrefix: "", hasValues: false)
        let empty = reply(.keys(StoreListing(revision: .zero, elements: [])))
        func socket(_ ticket: UInt64, in term: UInt64 = 5) -> HTTPKeyListingRequest {
            HTTPKeyListingRequest(request, in: Term(term), ticket: ticket, prefixWithSpaces: nil)
        }
        func finish() throws {
            try #require(leader.jobs.count == 1, "one list at a time")
            leader.take(leader.jobs.removeFirst())
        }
        #expect(ask(request, &leader, 1) == nil)
        #expect(ask(request, &leader, 1) == .pending)
        leader.take([.list(socket(7)), .list(socket(8)), .list(socket(9, in: 4))])
        #expect(ask(request, &leader, 2) == nil)
        leader.take([.list(socket(1)), .withdrawn(socket(8))])
        #expect(ask(.position, &leader, 3) == reply(.position(.zero)))
        try finish()
        #expect(replies(leader) == [empty])
        try finish()
        #expect(leader.actions.listings.map(\.request) == [socket(7)])
        try finish()
        #expect(replies(leader) == [empty])
        try finish()
        #expect(leader.actions.listings.map(\.request) == [socket(1)])
        #expect(leader.jobs.isEmpty)
    }

    @Test(
        "randomly corrupted requests do not crash the leader, leak memory or block later requests")
    func fuzz() {
        var leader = peer()
        var generator = SplitMix64(seed: 1)
        let requests = [
            put(), put([UInt8](repeating: 3, count: 1_500)), .position,
            .value(Self.key, unless: LogIndex(1)), .keys(withPrefix: "a", hasValues: true),
        ]
        var kinds: Set<String> = []
        for round in 0..<3_000 {
            var bytes = requests[round % requests.count].encoded
            for _ in 0..<Int.random(in: 0..<3, using: &generator) {
                let index = Int.random(in: 0..<min(bytes.count, 40), using: &generator)
                bytes[index] = UInt8.random(in: .min ... .max, using: &generator)
            }
            if round.isMultiple(of: 7) { bytes.removeLast(bytes.count / 2) }
            let number = UInt64.random(in: 1...UInt64(round + 1), using: &generator)
            let offset =
                PayloadPiece.pieceOffsets(of: bytes.count).randomElement(using: &generator) ?? 0
            let part: StoreDatagram.PieceOperation =
                round.isMultiple(of: 11)
                ? .response(from: .random(in: 0..<2_000, using: &generator))
                : .request(PayloadPiece(of: bytes, at: offset))
            kinds.insert(String("\(ask(part, &leader, number) ?? .pending)".prefix { $0 != "(" }))
            if let job = leader.jobs.popLast() { leader.take(job) }
            if round.isMultiple(of: 20) { leader.leadOn(for: .milliseconds(100)) }
        }
        #expect(kinds.isSuperset(of: ["response", "incomplete", "pending", "unknownRequest"]))
        leader.leadOn(for: StoreDatagramHandler.retention)
        #expect(leader.server.storeHandler.datagramHandler.deadline == nil)
        #expect(leader.server.peer.pendingRequests.bytes == 0)
        guard case .response? = ask(.position, &leader, 1 << 40) else {
            return #expect(Bool(false), "the leader answers")
        }
    }

    @Test("a 65,536-byte value is transferred in pieces, despite reordering and duplicates")
    func pieces() {
        var leader = peer()
        let value = (0..<65_536).map { UInt8(truncatingIfNeeded: $0 / 7) }
        let request = put(value)
        let offsets = PayloadPiece.pieceOffsets(of: request.encoded.count).reversed()
        for offset in offsets.dropLast() {
            #expect(ask(request, &leader, at: offset) == .incomplete)
            #expect(ask(request, &leader, at: offset) == .incomplete)
        }
        #expect(ask(request, &leader, at: 0) == nil)
        // The rig replies only to the latest datagrams, so the leader has to resend the earlier
        // ones.
        for _ in 0..<100 where leader.server.peer.pendingRequests.bytes > 0 {
            leader.leadOn(for: .milliseconds(100))
        }
        guard case .response(let first)? = ask(.value(Self.key, unless: nil), &leader, 2) else {
            Issue.record("no answer")
            return
        }
        var joined = PayloadAssembler(totalBytes: first.totalBytes)
        for offset in PayloadPiece.pieceOffsets(of: first.totalBytes) {
            guard case .response(let piece)? = ask(.response(from: offset), &leader, 2) else {
                continue
            }
            joined.add(piece)
        }
        guard case .value(let entry)? = joined.payload.flatMap({ StoreResponse($0) }) else {
            Issue.record("not all pieces came")
            return
        }
        #expect(entry?.value == value)
    }

    @Test(
        "a follower redirects a client to the leader, and a peer without a store reports that it has none"
    )
    func elsewhere() {
        var follower = peer(leads: false)
        #expect(ask(put(), &follower) == .notLeader(NodeID(2)))
        #expect(ask(.position, &follower) == .notLeader(NodeID(2)))
        var other = Rig()
        #expect(ask(put(), &other) == .noStore)
    }

    @Test("a change is reported as undecided if the leader is deposed before the change commits")
    func undecided() {
        var leader = peer()
        _ = ask(put(), &leader)
        _ = ask(.value(Self.key, unless: nil), &leader, 2)
        leader.heartbeat(from: 2, term: 9)
        #expect(replies(leader) == [.undecided, .notLeader(NodeID(2))])
        #expect(ask(put(), &leader) == .undecided)
        #expect(ask(put(), &leader, 3) == .notLeader(NodeID(2)))
    }

    @Test(
        "without authentication, the store serves only clients on the cluster's own machines"
    )
    func outsiders() {
        var leader = peer()
        let other = SocketAddress(.ipv4(0x0A00_0002), port: 4_000)
        #expect(ask(put(), &leader, from: Self.outsider) == .forbidden)
        #expect(ask(.position, &leader, from: Self.outsider) == .forbidden)
        #expect(ask(.position, &leader, from: other) == reply(.position(.zero)))
        let datagram = StoreDatagram(
            requestID: 9, .request(PayloadPiece(of: StoreRequest.position.encoded, at: 0)))
        #expect(leader.ask(.store(datagram), bytes: 120) == nil)
        #expect(leader.dropped(.shortQuery) == "1")
    }

    @Test(
        "an authenticated client needs only one challenge for many reads, and a replayed read gets no data"
    )
    func keys() {
        var keyed = KeyedRig()
        keyed.rig.server = ServiceServer(
            Rig.settings(keys: KeySettings(.test(1))), restoring: Rig.voter,
            machine: Store(),
            at: keyed.rig.now, using: &keyed.rig.generator)
        var client = keyed.client()
        func query(_ number: UInt64) -> [UInt8] {
            let part = StoreDatagram.PieceOperation.request(
                PayloadPiece(of: StoreRequest.position.encoded, at: 0))
            let query = Datagram.query(.store(StoreDatagram(requestID: number, part)), sequence: 9)
            return (try? Rig.codec.encode(query)) ?? []
        }
        #expect(keyed.ask(query(1)) == [])
        let opening = client.sign(query(1))
        #expect(client.receive(keyed.ask(opening).first ?? []) == .challenged)
        for number in 1...UInt64(100) {
            let signedQuery = client.sign(query(number))
            let reply = keyed.ask(signedQuery).first ?? []
            #expect(client.receive(reply) == .reply)
            #expect(reply.count <= signedQuery.count)
            let replayed = keyed.ask(signedQuery).first ?? []
            #expect(replayed.isEmpty || client.receive(replayed) == .challenged)
        }
    }

    @Test(
        "the leader tracks at most 256 unfinished requests, and answered or expired requests free their slots"
    )
    func room() {
        var leader = peer()
        let long = put([UInt8](repeating: 0, count: 1_000))
        for number in 1...UInt64(StoreDatagramHandler.maximumRequests) {
            #expect(ask(.position, &leader, number) == reply(.position(.zero)))
        }
        for number in 1...UInt64(StoreDatagramHandler.maximumRequests) {
            #expect(ask(long, &leader, 1_000 + number) == .incomplete)
        }
        #expect(ask(.position, &leader, 2_000) == .busy)
        leader.leadOn(for: StoreDatagramHandler.retention)
        #expect(ask(.position, &leader, 2_000) == reply(.position(.zero)))
        #expect(ask(.response(from: 0), &leader, 1_001) == .unknownRequest)
    }

    @Test("a malformed request is rejected and not appended to the log")
    func nonsense() {
        var leader = peer()
        let piece = PayloadPiece(of: [9, 9], at: 0)
        #expect(ask(.request(piece), &leader) == reply(.notUnderstood))
        let endless = PayloadPiece(
            offset: 0, totalBytes: 1 << 40, data: .init(repeating: 0, count: 624))
        #expect(ask(.request(endless), &leader, 2) == reply(.notUnderstood))
        #expect(leader.server.node.log.last == .zero)
    }
}
