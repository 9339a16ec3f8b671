import Raft
import RaftStore
import Testing

/// Logs, snapshots and peers of earlier releases use these encodings, so they must never change.
@Suite("The store's binary format")
struct FormatTests {
    private let request = StoreTransaction(
        idempotencyToken: .init(number: 7, since: LogIndex(5)), term: Term(3),
        conditions: [StoreCondition("a", .revision(LogIndex(9))), StoreCondition("b", .present)],
        changes: [put("a", "xy"), .delete("b")])

    private let command = [
        numbers(1, 7, 5, 3, 2), text("a"), numbers(0, 9), text("b"), numbers(1, 0),
        text("a"), numbers(1), text("xy"), text("b"), numbers(0),
    ].flatMap(\.self)

    @Test(
        "a transaction is encoded as its idempotency token, its term, its conditions and then its changes"
    )
    func transactions() {
        #expect(request.encoded == command)
        #expect(StoreTransaction(command) == request)
        #expect(StoreTransaction(term: nil, changes: []).encoded == numbers(0, .max, 0))
    }

    @Test(
        "an outcome is encoded with its kind first, and is rejected if extra bytes follow",
        arguments: [
            (StoreOutcome.done(LogIndex(9)), numbers(0, 9)),
            (.conflict("a", LogIndex(9)), numbers(1, 9) + text("a")),
            (.fenced(Term(3)), numbers(2, 3)), (.full, numbers(3)), (.forgotten, numbers(4)),
        ])
    func outcomes(_ outcome: StoreOutcome, _ bytes: [UInt8]) {
        #expect(outcome.encoded == bytes)
        #expect(StoreOutcome(bytes) == outcome)
        #expect(StoreOutcome(bytes + [0]) == nil)
    }

    @Test(
        "a snapshot is encoded as the log positions, the recent outcomes and then the keys in sorted order"
    )
    func snapshots() {
        var run = StoreRig()
        _ = run.apply(put("b", "2"))
        _ = run.apply(once: run.token(7), put("a", "1"))
        _ = run.apply(.delete("c"))
        let outcomes = numbers(0, 1, 7, 2) + text(numbers(0, 2))
        let keys = [text("a"), numbers(2), text("1"), text("b"), numbers(1), text("2")].joined()
        #expect(run.store.snapshot() == numbers(2, 3) + outcomes + keys)
        #expect(Store(snapshot: numbers(2, 3) + outcomes + keys) == run.store)
    }

    @Test("each kind of request has a fixed encoding, and an unknown kind is rejected")
    func storeRequests() {
        let cases: [(StoreRequest, [UInt8])] = [
            (.position, numbers(0)), (.change(request), numbers(1) + text(command)),
            (.value("a", unless: nil), numbers(2) + text("a") + numbers(.max)),
            (.value("a", unless: LogIndex(9)), numbers(2) + text("a") + numbers(9)),
            (.nextValue("a", after: LogIndex(9)), numbers(2) + text("a") + numbers(9, 1)),
            (.keys(withPrefix: "a", hasValues: true), numbers(3) + text("a") + numbers(1)),
        ]
        for (storeRequest, bytes) in cases {
            #expect(storeRequest.encoded == bytes)
            #expect(StoreRequest(bytes) == storeRequest)
        }
        #expect(StoreRequest(numbers(4)) == nil)
    }

    @Test("each kind of response has a fixed encoding, and an unknown kind is rejected")
    func responses() {
        let listing = StoreListing(
            revision: LogIndex(9),
            elements: [
                .init("a", LogIndex(8), bytes: 1, value: [120]),
                .init("b", LogIndex(9), bytes: 5, value: nil),
            ])
        let keys = [text("a"), numbers(8, 1, 1), text("x"), text("b"), numbers(9, 5, 0)].joined()
        let cases: [(StoreResponse, [UInt8])] = [
            (.position(LogIndex(9)), numbers(0, 9)),
            (.outcome(.full), numbers(1) + text(numbers(3))),
            (.value(.init(value: [120], revision: LogIndex(9))), numbers(2, 9) + text("x")),
            (.value(nil), numbers(2, 0, 0)), (.unchanged, numbers(3)),
            (.keys(listing), numbers(4, 9) + keys), (.notUnderstood, numbers(5)),
        ]
        for (response, bytes) in cases {
            #expect(response.encoded == bytes)
            #expect(StoreResponse(bytes) == response)
        }
        #expect(StoreResponse(numbers(6)) == nil)
    }
}

/// Encodes each number as eight bytes, little-endian.
private func numbers(_ numbers: UInt64...) -> [UInt8] {
    numbers.flatMap { number in (0..<8).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) } }
}

/// Prefixes the bytes with their count.
private func text(_ bytes: [UInt8]) -> [UInt8] { numbers(UInt64(bytes.count)) + bytes }

private func text(_ string: String) -> [UInt8] { text(Array(string.utf8)) }
