import Raft
import RaftClient
import RaftStore
import RaftWire
import Testing

@testable import RaftStoreClient

@Suite("A change of the store, from finding the leader to the outcome")
struct StoreExchangeTests {
    private var generator = SplitMix64(seed: 7)

    private mutating func change(since position: LogIndex? = nil) throws -> StoreExchange {
        let key = try #require(StoreKey("a"))
        return StoreExchange(
            .change(in: nil, if: [], [.put(key, value: [1])]), of: 3,
            leader: position == nil ? nil : 1, position: position, timeout: .seconds(2),
            at: instant(0), using: &generator)
    }

    private func reply(
        _ response: StoreResponse, to request: PeerQuery.Request
    ) -> PeerQuery.TransportEvent {
        .reply(
            .store(.response(PayloadPiece(of: response.encoded, at: 0))), from: request.peerIndex,
            sequence: request.sequence)
    }

    /// Returns the transaction that a request carries.
    private func change(in request: PeerQuery.Request) -> StoreTransaction? {
        guard case .store(let datagram) = request.query,
            case .request(let piece) = datagram.operation,
            case .change(let change)? = StoreRequest(piece.data)
        else { return nil }
        return change
    }

    @Test(
        "the client asks for the leader's log position before it sends a change"
    )
    mutating func position() throws {
        var exchange = try change()
        let search = exchange.takeDueDatagrams(at: instant(0))
        #expect(search.map(\.peerIndex) == [0, 1, 2])
        exchange.handle(reply(.position(LogIndex(8)), to: search[1]), at: instant(1))
        let request = try #require(exchange.takeDueDatagrams(at: instant(1)).first)
        #expect(request.peerIndex == 1)
        #expect(change(in: request)?.idempotencyToken?.since == LogIndex(8))
        exchange.handle(reply(.outcome(.done(LogIndex(9))), to: request), at: instant(2))
        #expect(exchange.takeDueDatagrams(at: instant(2)).isEmpty)
        #expect(exchange.result == .success(.outcome(.done(LogIndex(9)))))
        #expect(exchange.leader == 1)
    }

    @Test("only a known leader is asked to wait for a key's next value", arguments: [nil, 1])
    mutating func nextValue(leader: Int?) throws {
        let key = try #require(StoreKey("a"))
        let waiting = StoreRequest.nextValue(key, after: .zero)
        var exchange = StoreExchange(
            .read(waiting), of: 3, leader: leader, timeout: .seconds(2), at: instant(0),
            using: &generator)
        let request = try #require(exchange.takeDueDatagrams(at: instant(0)).last)
        guard case .store(let datagram) = request.query,
            case .request(let piece) = datagram.operation
        else { return #expect(Bool(false), "a request is sent") }
        #expect(StoreRequest(piece.data) == (leader == nil ? .value(key, unless: .zero) : waiting))
        exchange.handle(reply(.unchanged, to: request), at: instant(1))
        #expect(exchange.takeDueDatagrams(at: instant(1)).isEmpty)
        #expect(exchange.result == .success(.unchanged))
    }

    @Test(
        "a declined change is reported as undecided, because a duplicate datagram may still apply it",
        arguments: [StoreReply.busy, .notLeader(nil)])
    mutating func lateCopy(refusal: StoreReply) throws {
        var exchange = try change()
        let search = exchange.takeDueDatagrams(at: instant(0))
        exchange.handle(reply(.position(LogIndex(8)), to: search[1]), at: instant(1))
        let request = exchange.takeDueDatagrams(at: instant(1))[0]
        exchange.handle(
            .reply(.store(refusal), from: 1, sequence: request.sequence), at: instant(2))
        #expect(exchange.takeDueDatagrams(at: instant(2_100)).isEmpty)
        #expect(exchange.result == .failure(.noAnswer(isUndecided: true)))
    }

    @Test(
        "a client reports that access is denied if a majority says so and the remaining peer is down"
    )
    mutating func forbidden() throws {
        for (refusals, end) in [
            (1, StoreExchange.ExchangeError.noAnswer(isUndecided: false)),
            (2, .refused(.forbidden)),
        ] {
            var exchange = try change()
            for request in exchange.takeDueDatagrams(at: instant(0)).prefix(refusals) {
                exchange.handle(
                    .reply(.store(.forbidden), from: request.peerIndex, sequence: request.sequence),
                    at: instant(1))
            }
            #expect(exchange.takeDueDatagrams(at: instant(2_100)).isEmpty)
            #expect(exchange.result == .failure(end))
        }
    }

    @Test(
        "if the leader goes silent, the client sends the identical transaction to the next leader")
    mutating func secondLeader() throws {
        var exchange = try change()
        let search = exchange.takeDueDatagrams(at: instant(0))
        exchange.handle(reply(.position(LogIndex(8)), to: search[1]), at: instant(1))
        let first = change(in: exchange.takeDueDatagrams(at: instant(1))[0])
        let again = exchange.takeDueDatagrams(at: instant(501))
        #expect(again.map(\.peerIndex) == [0, 1, 2])
        exchange.handle(reply(.position(LogIndex(20)), to: again[2]), at: instant(502))
        let second = exchange.takeDueDatagrams(at: instant(502))
        #expect(second.map(\.peerIndex) == [2])
        #expect(first != nil)
        #expect(change(in: second[0]) == first)
        #expect(exchange.takeDueDatagrams(at: instant(2_100)).isEmpty)
        #expect(exchange.result == .failure(.noAnswer(isUndecided: true)))
    }

    @Test("the time that a long change takes to arrive does not shorten the wait for its outcome")
    mutating func slowUpload() throws {
        let put = StoreChange.put(
            try #require(StoreKey("a")), value: .init(repeating: 1, count: 999))
        var exchange = StoreExchange(
            .change(in: nil, if: [], [put]), of: 3, leader: 1, position: .zero,
            timeout: .seconds(1), at: instant(0), using: &generator)
        let pieces = exchange.takeDueDatagrams(at: instant(0))
        exchange.handle(
            .reply(.store(.incomplete), from: 1, sequence: pieces[0].sequence), at: instant(400))
        for (now, isOver) in [(800, false), (1_200, false), (1_400, true)] as [(UInt64, Bool)] {
            exchange.handle(
                .reply(.store(.pending), from: 1, sequence: pieces[1].sequence), at: instant(now))
            _ = exchange.takeDueDatagrams(at: instant(now))
            #expect((exchange.result != nil) == isOver)
        }
    }

    /// Runs a read with a timeout of 5 s, whose response takes 10 s at one piece in 100 ms.
    ///
    /// `leader` returns the peer that answers at a given millisecond. The result says whether the
    /// response has arrived, when the read has ended, and how often the response has begun.
    private mutating func readSlowly(from leader: (UInt64) -> Int?) throws
        -> (isComplete: Bool, end: UInt64, beginnings: Int)
    {
        let response = [UInt8](repeating: 0, count: 100 * Limits.pieceBytes)
        var exchange = StoreExchange(
            .read(.value(try #require(StoreKey("a")), unless: .zero)), of: 3, leader: nil,
            timeout: .seconds(5), at: instant(0), using: &generator)
        var (now, beginnings) = (UInt64(0), 0)
        var waiting: [PeerQuery.Request] = []
        while exchange.result == nil, now < 100_000 {
            let due = exchange.takeDueDatagrams(at: instant(now))
            waiting += due.filter { new in !waiting.contains { $0.sequence == new.sequence } }
            now += 100
            waiting.removeAll { $0.peerIndex != leader(now) }
            guard !waiting.isEmpty else { continue }
            let request = waiting.removeFirst()
            guard case .store(let datagram) = request.query else { continue }
            var offset = 0
            if case .response(let start) = datagram.operation {
                offset = start
            } else {
                beginnings += 1
            }
            let piece = PayloadPiece(of: response, at: offset)
            exchange.handle(
                .reply(
                    .store(.response(piece)), from: request.peerIndex, sequence: request.sequence),
                at: instant(now))
        }
        return ((try? exchange.result?.get()) != nil, now, beginnings)
    }

    @Test("a long response goes on after a stall, even if it has outlasted the timeout")
    mutating func stalledResponse() throws {
        let read = try readSlowly { (7_000..<8_500).contains($0) ? nil : 1 }
        #expect(read.isComplete)
        #expect(read.beginnings == 1)
    }

    @Test(
        "the next leader repeats a long response whose sender has died", arguments: [2_000, 7_000])
    mutating func lostSender(at death: UInt64) throws {
        let read = try readSlowly { $0 < death ? 1 : $0 < death + 3_500 ? nil : 2 }
        #expect(read.isComplete)
        #expect(read.beginnings == 2)
    }

    @Test("a long response that always breaks off is given up")
    mutating func brokenResponses() throws {
        let read = try readSlowly { Int($0 / 6_000 % 3) }
        #expect(!read.isComplete)
        #expect(read.end < 40_000)
    }

    @Test("a change keeps its token when the list of peers changes")
    mutating func newPeers() throws {
        var exchange = try change(since: LogIndex(8))
        let first = change(in: exchange.takeDueDatagrams(at: instant(0))[0])
        _ = exchange.takeDueDatagrams(at: instant(500))
        exchange.searchAgain(among: 4, at: instant(600))
        let search = exchange.takeDueDatagrams(at: instant(600))
        exchange.handle(reply(.position(LogIndex(20)), to: search[3]), at: instant(601))
        #expect(first?.idempotencyToken?.since == LogIndex(8))
        #expect(change(in: exchange.takeDueDatagrams(at: instant(601))[0]) == first)
    }

    @Test("an outcome gives the next change its log position, unless its revision may be old")
    mutating func nextPosition() throws {
        for (revision, next) in [(9, LogIndex(9)), (3, nil)] as [(UInt64, LogIndex?)] {
            var exchange = try change(since: LogIndex(8))
            let request = exchange.takeDueDatagrams(at: instant(0))[0]
            exchange.handle(reply(.outcome(.done(LogIndex(revision))), to: request), at: instant(1))
            _ = exchange.takeDueDatagrams(at: instant(1))
            #expect(exchange.nextPosition == next)
        }
    }

    @Test(
        "successive changes apply once and in order, despite lost and late copies and new leaders")
    mutating func order() throws {
        let key = try #require(StoreKey("a"))
        var store = Store()
        var applied: [[UInt8]] = []
        var network: [PeerQuery.Request] = []
        var last: StoreExchange?
        var now: UInt64 = 0
        for number in 0..<100 as Range<UInt8> {
            var exchange = StoreExchange(
                .change(in: nil, if: [], [.put(key, value: [number])]), of: 3, leader: last?.leader,
                position: last?.nextPosition, timeout: .seconds(600), at: instant(now),
                using: &generator)
            while exchange.result == nil {
                now += 10
                for request in exchange.takeDueDatagrams(at: instant(now)) {
                    network += repeatElement(request, count: .random(in: 0...2, using: &generator))
                }
                network.shuffle(using: &generator)
                let leader = Int(now / 3_000 % 3)
                guard let request = network.popLast(), request.peerIndex == leader else { continue }
                var response = StoreResponse.position(store.position)
                if let transaction = change(in: request) {
                    let entry = LogPosition(term: Term(1), index: store.position.next)
                    response = .outcome(store.applyTransaction(transaction, at: entry))
                    if store.revision == entry.index {
                        applied += [store.entries[key]?.value ?? []]
                    }
                }
                guard Bool.random(using: &generator) else { continue }
                exchange.handle(reply(response, to: request), at: instant(now))
            }
            last = exchange
        }
        #expect(applied == (0..<100).map { [$0] })
    }
}

func instant(_ milliseconds: UInt64) -> Instant { .zero + .milliseconds(milliseconds) }
