import Raft
import RaftStore
import Testing

@testable import RaftControl

/// A store in this process.
private final class LocalStore: StoreAccess {
    var store = Store()

    /// The changes of another client, which come just before the next request.
    var intrusion: [StoreChange] = []

    func ask(_ question: StoreQuestion) -> StoreAnswer { store.answer(to: question) }

    func change(if conditions: [StoreCondition], _ changes: [StoreChange]) throws -> LogIndex {
        if !intrusion.isEmpty { _ = apply([], intrusion) }
        intrusion = []
        if let problem = apply(conditions, changes).problem { throw problem }
        return store.revision
    }

    private func apply(_ conditions: [StoreCondition], _ changes: [StoreChange]) -> StoreOutcome {
        store.apply(
            StoreRequest(term: nil, conditions: conditions, changes: changes),
            at: LogPosition(term: Term(1), index: store.position.next))
    }
}

@Suite("raftctl import")
struct ImportTests {
    private func entries(_ numbers: Range<Int>) throws -> [StoreImport.Entry] {
        try numbers.map {
            StoreImport.Entry(
                key: try #require(StoreKey("k\($0)")), value: Array(repeating: 0, count: 60_000))
        }
    }

    @Test("a batch of an import is within the limits of a request")
    func batches() throws {
        let entries = try (0..<300).map { index in
            StoreImport.Entry(
                key: try #require(StoreKey("\(index)")),
                value: [UInt8](repeating: 0, count: index < 10 ? 65_536 : 1))
        }
        let batches = StoreImport.batches(of: entries)
        #expect(batches.flatMap(\.self) == entries)
        for batch in batches {
            let request = StoreRequest(
                term: nil, conditions: batch.map { StoreCondition($0.key, .revision(.zero)) },
                changes: batch.map { .put($0.key, value: $0.value) })
            #expect(request.exceededLimit == nil)
        }
        #expect(batches.count == 12)
    }

    @Test("an import that stops halfway says how many keys it has written")
    func halfway() throws {
        let local = LocalStore()
        let full = try #require(StoreOutcome.full.problem)
        for note in [
            "; the import is incomplete: it has written 68 of 80 keys, and can be repeated", "",
        ] {
            let problem = #expect(throws: StoreProblem.self) {
                try StoreImport.write(entries(0..<80), to: local)
            }
            #expect(problem == StoreProblem(.full, full.message + note, limit: full.limit))
            #expect(local.store.entries.count == 68)
        }
    }

    @Test("an import goes on if another client writes one of its keys with the same value")
    func intrusion() throws {
        let (local, entries) = (LocalStore(), try entries(0..<5))
        local.intrusion = [.put(entries[1].key, value: entries[1].value)]
        try StoreImport.write(entries, to: local)
        #expect(local.store.keys() == entries.map(\.key))
    }
}
