import Raft
import Testing

@testable import RaftStore

/// Applies transactions to a store as if they were consecutive entries of the Raft log.
struct StoreRig {
    var store = Store()
    private(set) var index: UInt64 = 0
    var term: UInt64 = 1

    /// Applies the next entry.
    mutating func apply(
        once: StoreTransaction.IdempotencyToken? = nil, in term: UInt64? = nil,
        if conditions: [StoreCondition] = [], _ changes: StoreChange...
    ) -> StoreOutcome {
        index += 1
        let request = StoreTransaction(
            idempotencyToken: once, term: term.map { Term($0) }, conditions: conditions,
            changes: changes)
        return store.applyTransaction(
            request, at: LogPosition(term: Term(self.term), index: LogIndex(index)))
    }

    /// Returns the idempotency token for a new transaction.
    func token(_ number: UInt64) -> StoreTransaction.IdempotencyToken {
        StoreTransaction.IdempotencyToken(number: number, since: store.position)
    }
}

extension StoreKey: ExpressibleByStringLiteral {
    /// The key with this name.
    public init(stringLiteral name: String) {
        guard let key = StoreKey(name) else { preconditionFailure("\(name) is a key") }
        self = key
    }
}

extension [UInt8] {
    static func zeros(_ count: Int) -> [UInt8] { [UInt8](repeating: 0, count: count) }
}

func put(_ key: StoreKey, _ value: String) -> StoreChange { .put(key, value: Array(value.utf8)) }

@Suite("The store")
struct StoreTests {
    @Test(
        "the revision of a key, or of the whole store, is the log index of its last change"
    )
    func revisions() {
        var run = StoreRig()
        #expect(run.apply(put("a", "1")) == .done(LogIndex(1)))
        #expect(run.apply(put("b", "2"), put("c", "3")) == .done(LogIndex(2)))
        #expect(run.apply(.delete("b")) == .done(LogIndex(3)))
        #expect(run.apply(.delete("b")) == .done(LogIndex(3)))
        #expect(run.apply() == .done(LogIndex(3)))
        #expect(run.store.entries["a"]?.revision == LogIndex(1))
        #expect(run.store.entries["c"]?.revision == LogIndex(2))
        #expect(run.store.entries["b"] == nil)
        #expect(run.store.revision == LogIndex(3))
    }

    @Test("one failed condition blocks all changes of a transaction, and the outcome names the key")
    func conditions() {
        var run = StoreRig()
        _ = run.apply(put("a", "1"))
        let cases: [(StoreCondition, StoreOutcome)] = [
            (StoreCondition("a", .revision(LogIndex(2))), .conflict("a", LogIndex(1))),
            (StoreCondition("a", .revision(.zero)), .conflict("a", LogIndex(1))),
            (StoreCondition("b", .revision(LogIndex(1))), .conflict("b", .zero)),
            (StoreCondition("b", .present), .conflict("b", .zero)),
        ]
        let met = StoreCondition("a", .present)
        for (condition, outcome) in cases {
            #expect(run.apply(if: [met, condition], put("a", "2"), put("b", "2")) == outcome)
        }
        #expect(run.store.keys() == ["a"])
        let isFirst = StoreCondition("b", .revision(.zero))
        #expect(run.apply(if: [met, isFirst], put("b", "2")) == .done(LogIndex(6)))
    }

    @Test(
        "a transaction that carries an outdated term is fenced off and changes nothing"
    )
    func fencing() {
        var run = StoreRig()
        #expect(run.apply(in: 1, put("a", "1")) == .done(LogIndex(1)))
        run.term = 2
        #expect(run.apply(in: 1, put("a", "2")) == .fenced(Term(2)))
        #expect(run.store.entries["a"]?.value == Array("1".utf8))
        #expect(run.apply(in: 2, put("a", "2")) == .done(LogIndex(3)))
    }

    @Test("a duplicate transaction changes nothing and returns the original outcome")
    func repeated() {
        var run = StoreRig()
        let created = run.token(7)
        let isMissing = StoreCondition("a", .revision(.zero))
        #expect(run.apply(once: created, if: [isMissing], put("a", "1")) == .done(LogIndex(1)))
        #expect(run.apply(put("a", "2")) == .done(LogIndex(2)))
        #expect(run.apply(once: created, if: [isMissing], put("a", "1")) == .done(LogIndex(1)))
        #expect(run.store.entries["a"]?.value == Array("2".utf8))
        _ = run.apply(.delete("a"))
        #expect(run.apply(once: created, if: [isMissing], put("a", "1")) == .done(LogIndex(1)))
        #expect(run.store.keys().isEmpty)
    }

    @Test(
        "a duplicate of a refused transaction is refused too, even if its condition is met by then")
    func refusedForGood() {
        var run = StoreRig()
        let once = run.token(7)
        let isThere = StoreCondition("a", .present)
        #expect(run.apply(once: once, if: [isThere], put("a", "1")) == .conflict("a", .zero))
        _ = run.apply(put("a", "2"))
        #expect(run.apply(once: once, if: [isThere], put("a", "1")) == .conflict("a", .zero))
        let early = run.token(8)
        #expect(run.apply(once: early, in: 2, put("a", "3")) == .fenced(Term(1)))
        run.term = 2
        #expect(run.apply(once: early, in: 2, put("a", "3")) == .fenced(Term(1)))
        #expect(run.store.entries["a"]?.value == Array("2".utf8))
    }

    @Test(
        "a duplicate transaction changes nothing even after the store has forgotten the original outcome"
    )
    func forgotten() {
        var run = StoreRig()
        let first = run.token(0)
        #expect(run.apply(once: first, put("a", "1")) == .done(LogIndex(1)))
        let unsent = run.token(1)
        for number in 2..<UInt64(RecentOutcomes.capacity + 1) {
            _ = run.apply(once: run.token(number))
        }
        #expect(run.apply(once: first, put("a", "1")) == .done(LogIndex(1)))
        #expect(run.apply(once: run.token(5_000)) == .done(LogIndex(1)))
        #expect(run.apply(once: first, put("a", "1")) == .forgotten)
        #expect(run.apply(once: unsent, .delete("a")) == .done(LogIndex(4_100)))
        #expect(
            run.apply(once: .init(number: 6_000, since: LogIndex(1)), put("b", "")) == .forgotten)
        #expect(run.store.keys().isEmpty)
        #expect(run.apply(once: run.token(7_000), put("b", "")) != .forgotten)
    }

    @Test("a full store accepts only changes that fit or free up space")
    func full() {
        var run = StoreRig()
        let value = [UInt8](repeating: 0, count: StoreLimits.valueBytes)
        func key(_ number: Int) -> StoreKey { StoreKey(stringLiteral: "key-\(number)") }
        var count = 0
        while case .done = run.apply(.put(key(count), value: value)) { count += 1 }
        #expect(count == StoreLimits.storeBytes / (65_536 + 64 + 6))
        #expect(run.apply(.put("other", value: value)) == .full)
        #expect(run.apply(.delete("key-0"), .put("other", value: value)) != .full)
        #expect(run.apply(put("key-1", "")) != .full)
        #expect(run.apply(.put("key-0", value: value.dropLast())) != .full)
        #expect(run.store.size <= StoreLimits.storeBytes)
    }

    @Test(
        "a snapshot restores an equal store, and is rejected if it is cut off in the middle of an entry"
    )
    func snapshots() throws {
        var run = StoreRig()
        _ = run.apply(once: run.token(5), put("b", "2"), put("a", ""))
        _ = run.apply(once: run.token(6), if: [StoreCondition("c", .present)], .delete("b"))
        let bytes = run.store.snapshot()
        #expect(Store(snapshot: bytes) == run.store)
        let isWhole = bytes.indices.filter { Store(snapshot: Array(bytes.prefix($0))) != nil }
        // Before the first key, and between the two.
        #expect(isWhole.count == 2)
    }

    @Test(
        "a transaction survives encoding and decoding, and is rejected if it is cut off within a change"
    )
    func coding() {
        let request = StoreTransaction(
            idempotencyToken: .init(number: 7, since: LogIndex(5)), term: Term(3),
            conditions: [
                StoreCondition("a", .revision(LogIndex(1))), StoreCondition("b", .present),
            ], changes: [put("a", "1"), .delete("b")])
        #expect(StoreTransaction(request.encoded) == request)
        let unfenced = StoreTransaction(term: nil, changes: [])
        #expect(StoreTransaction(unfenced.encoded) == unfenced)
        let isWhole = request.encoded.indices.filter {
            StoreTransaction(Array(request.encoded.prefix($0))) != nil
        }
        // Between the conditions and the changes, and between two changes.
        #expect(isWhole.count == 2)
    }

    @Test("a transaction that exceeds a size limit or changes a key twice is invalid")
    func requestLimits() {
        func request(_ changes: [StoreChange]) -> StoreTransaction {
            StoreTransaction(term: nil, changes: changes)
        }
        func values(_ bytes: Int...) -> StoreTransaction {
            request(
                bytes.enumerated().map { .put(StoreKey(stringLiteral: "\($0)"), value: .zeros($1)) }
            )
        }
        let many = (0...256).map { StoreChange.delete(StoreKey(stringLiteral: "\($0)")) }
        let cases: [(StoreTransaction, Int?)] = [
            (values(65_536), nil), (values(65_537), 65_536), (values(65_534, 65_536), nil),
            (values(65_535, 65_536), 131_072), (request(Array(many.dropLast())), nil),
            (request(many), 256),
        ]
        for (request, limit) in cases {
            #expect(request.problem?.limit == limit)
            #expect((StoreTransaction(request.encoded) == nil) == (limit != nil))
        }
        let twice = request([put("a", "1"), .delete("a")])
        #expect(twice.repeatedKey == "a")
        #expect(StoreTransaction(twice.encoded) == nil)
    }

    @Test(
        "requests and responses survive encoding and decoding, and each read gets the expected response"
    )
    func requestsAndResponses() {
        var run = StoreRig()
        _ = run.apply(put("a", "1"), put("b", ""))
        let request = StoreTransaction(term: nil, changes: [put("a", "1")])
        let storeRequests: [StoreRequest] = [
            .position, .change(request), .value("a", unless: nil), .value("a", unless: LogIndex(1)),
            .value("c", unless: .zero), .value("c", unless: nil),
            .keys(withPrefix: "a", hasValues: true), .keys(withPrefix: "", hasValues: false),
        ]
        for storeRequest in storeRequests {
            #expect(StoreRequest(storeRequest.encoded) == storeRequest)
            let response = run.store.response(to: storeRequest)
            #expect(StoreResponse(response.encoded) == response)
        }
        let revision = LogIndex(1)
        let entry = Store.Entry(value: Array("1".utf8), revision: revision)
        #expect(run.store.response(to: storeRequests[2]) == .value(entry))
        #expect(run.store.response(to: storeRequests[3]) == .unchanged)
        #expect(run.store.response(to: storeRequests[4]) == .unchanged)
        #expect(run.store.response(to: storeRequests[5]) == .value(nil))
        let listing = StoreListing(
            revision: revision, elements: [.init("a", revision, bytes: 1, value: Array("1".utf8))])
        #expect(run.store.response(to: storeRequests[6]) == .keys(listing))
        for outcome in [
            StoreOutcome.done(revision), .conflict("a", revision), .fenced(Term(3)), .full,
            .forgotten,
        ] {
            #expect(StoreResponse(StoreResponse.outcome(outcome).encoded) == .outcome(outcome))
        }
    }

    @Test("keys are 1 to 256 bytes of UTF-8 without control characters, compared by their bytes")
    func keys() {
        func isKey(_ name: String) -> Bool { StoreKey(name) != nil }
        #expect(!isKey(""))
        #expect(isKey(String(repeating: "k", count: 256)))
        #expect(!isKey(String(repeating: "k", count: 257)))
        #expect(!isKey("a\nb"))
        #expect(!isKey("a\u{7F}"))
        #expect(StoreKey([0xC3]) == nil)
        #expect(("caf\u{E9}" as StoreKey) != "cafe\u{301}")
        var run = StoreRig()
        _ = run.apply(put("b", ""), put("a/é", ""), put("a/z", ""), put("A", ""))
        #expect(run.store.keys() == ["A", "a/z", "a/é", "b"])
        #expect(run.store.keys(withPrefix: "a/") == ["a/z", "a/é"])
    }
}
