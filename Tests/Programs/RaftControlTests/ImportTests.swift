import Raft
import RaftStore
import Testing

@testable import ExampleViews
@testable import RaftControl

/// An in-memory store that can simulate a concurrent client, and a cluster that stops accepting
/// changes.
private final class LocalStore: StoreAccess {
    var store = Store()

    /// The changes of another client, which are applied just before the next change request.
    var concurrentChanges: [StoreChange] = []

    /// How many more change requests are handled before the store reports that it is busy.
    var requestsLeft = Int.max

    func read(_ request: StoreRequest) -> StoreResponse { store.response(to: request) }

    func change(if conditions: [StoreCondition], _ changes: [StoreChange]) throws -> LogIndex {
        requestsLeft -= 1
        guard requestsLeft >= 0 else { throw StoreProblem(.busy, "busy") }
        if !concurrentChanges.isEmpty { _ = apply([], concurrentChanges) }
        concurrentChanges = []
        if let problem = apply(conditions, changes).problem { throw problem }
        return store.revision
    }

    private func apply(_ conditions: [StoreCondition], _ changes: [StoreChange]) -> StoreOutcome {
        store.applyTransaction(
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

    @Test(
        "raftctl import splits the keys into batches that each stay within the limits of one request"
    )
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
            #expect(request.problem?.limit == nil)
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

    @Test("an import that would overflow the store is rejected before it writes any key")
    func room() throws {
        let local = LocalStore()
        #expect(try StoreImport(lines: entries(0..<60)).write(to: local) == 60)
        let problem = #expect(throws: StoreProblem.self) {
            try StoreImport(lines: entries(50..<70)).write(to: local)
        }
        #expect(problem?.kind == .full)
        #expect(local.store.entries.count == 60)
        // Even more keys fit if the file also empties existing values, although those lines come
        // last.
        let emptied = try entries(0..<5).map { BackupLine(key: $0.key, value: []) }
        let lines = try entries(50..<73) + emptied
        #expect(try StoreImport(lines: lines, overwrites: true).write(to: local) == 18)
    }

    @Test(
        "delete --prefix deletes many keys in several requests, and reports its progress if a request fails"
    )
    func prefix() throws {
        let local = LocalStore()
        let lines = try (0..<600).map {
            BackupLine(key: try #require(StoreKey("k\($0)")), value: [])
        }
        _ = try StoreImport(lines: lines).write(to: local)
        local.requestsLeft = 1
        let problem = #expect(throws: StoreProblem.self) { try local.delete(prefix: "k") }
        #expect(problem?.message == "busy; at least 256 of 600 keys were deleted")
        local.requestsLeft = 2
        #expect(try local.delete(prefix: "k") == 344)
        #expect(local.store.keys().isEmpty)
    }

    @Test(
        "an import succeeds if another client concurrently writes one of its keys with the same value"
    )
    func concurrentWrite() throws {
        let local = LocalStore()
        let entries = try entries(0..<5)
        local.concurrentChanges = [.put(entries[1].key, value: entries[1].value)]
        #expect(try StoreImport(lines: entries).write(to: local) == 4)
        #expect(local.store.keys() == entries.map(\.key))
    }

    @Test("an import does not overwrite a value that another client has written meanwhile")
    func concurrentConflict() throws {
        let local = LocalStore()
        let entries = try entries(0..<1)
        local.concurrentChanges = [.put(entries[0].key, value: [1])]
        let problem = #expect(throws: StoreProblem.self) {
            try StoreImport(lines: entries).write(to: local)
        }
        verify(
            problem?.message,
            is: """
                the key "k0" has another value; replace it with --overwrite, or leave it out
                """)
    }
}
