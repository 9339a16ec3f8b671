import Raft
import RaftStore
import Testing

@testable import RaftControl

/// A store in this process.
private final class LocalStore: StoreAccess {
    var store = Store()

    /// The changes of another client, which come just before the next request.
    var intrusion: [StoreChange] = []

    /// How many further changes get an answer.
    var requestsLeft = Int.max

    func read(_ question: StoreRequest) -> StoreResponse { store.response(to: question) }

    func change(if conditions: [StoreCondition], _ changes: [StoreChange]) throws -> LogIndex {
        requestsLeft -= 1
        guard requestsLeft >= 0 else { throw StoreProblem(.busy, "busy") }
        if !intrusion.isEmpty { _ = apply([], intrusion) }
        intrusion = []
        if let problem = apply(conditions, changes).problem { throw problem }
        return store.revision
    }

    private func apply(_ conditions: [StoreCondition], _ changes: [StoreChange]) -> StoreOutcome {
        store.apply(
            StoreTransaction(term: nil, conditions: conditions, changes: changes),
            at: LogPosition(term: Term(1), index: store.position.next))
    }
}

@Suite("raftctl import")
struct ImportTests {
    private func entries(_ numbers: Range<Int>) throws -> [BackupLine] {
        try numbers.map {
            BackupLine(
                key: try #require(StoreKey("k\($0)")), value: Array(repeating: 0, count: 60_000))
        }
    }

    @Test("a batch of an import is within the limits of a request")
    func batches() throws {
        let entries = try (0..<300).map { index in
            BackupLine(
                key: try #require(StoreKey("\(index)")),
                value: [UInt8](repeating: 0, count: index < 10 ? 65_536 : 1))
        }
        let batches = StoreImport.batches(of: entries)
        #expect(batches.flatMap(\.self) == entries)
        for batch in batches {
            let request = StoreTransaction(
                term: nil, conditions: batch.map { StoreCondition($0.key, .revision(.zero)) },
                changes: batch.map { .put($0.key, value: $0.value) })
            #expect(request.exceededLimit == nil)
        }
        #expect(batches.count == 12)
    }

    @Test("an import that stops halfway says how many keys it has written")
    func halfway() throws {
        let local = LocalStore()
        local.requestsLeft = 2
        for note in [
            "; the import is incomplete: it has written 4 of 9 keys, and can be repeated", "",
        ] {
            let problem = #expect(throws: StoreProblem.self) {
                try StoreImport(lines: entries(0..<9)).write(to: local)
            }
            #expect(problem == StoreProblem(.busy, "busy" + note))
            #expect(local.store.entries.count == 4)
        }
    }

    @Test("keys that do not fit beside the present ones are refused before the first write")
    func room() throws {
        let local = LocalStore()
        #expect(try StoreImport(lines: entries(0..<60)).write(to: local) == 60)
        let problem = #expect(throws: StoreProblem.self) {
            try StoreImport(lines: entries(50..<70)).write(to: local)
        }
        #expect(problem?.kind == .full)
        #expect(local.store.entries.count == 60)
        // The same keys fit if the file empties others, wherever those stand.
        let emptied = try entries(0..<5).map { BackupLine(key: $0.key, value: []) }
        let lines = try entries(50..<73) + emptied
        #expect(try StoreImport(lines: lines, overwrites: true).write(to: local) == 18)
    }

    @Test("delete --prefix takes several requests for many keys, and says how far it came")
    func prefix() throws {
        let local = LocalStore()
        let lines = try (0..<600).map {
            BackupLine(key: try #require(StoreKey("k\($0)")), value: [])
        }
        _ = try StoreImport(lines: lines).write(to: local)
        local.requestsLeft = 1
        let problem = #expect(throws: StoreProblem.self) { try local.delete(prefix: "k") }
        #expect(problem?.message == "busy; before that, 256 of 600 keys were deleted")
        local.requestsLeft = 2
        #expect(try local.delete(prefix: "k") == 344)
        #expect(local.store.entries.isEmpty)
    }

    @Test("an import goes on if another client writes one of its keys with the same value")
    func intrusion() throws {
        let local = LocalStore()
        let entries = try entries(0..<5)
        local.intrusion = [.put(entries[1].key, value: entries[1].value)]
        #expect(try StoreImport(lines: entries).write(to: local) == 4)
        #expect(local.store.keys() == entries.map(\.key))
    }
}
