import Raft
import Testing

@testable import RaftStore

@Suite("The store's sorted entries")
struct SortedEntriesTests {
    /// Returns up to 25 bytes, of which the first often are those of other keys too.
    private func randomName(using generator: inout SplitMix64) -> String {
        let start = ["", "jobs/", "jobs/of/today/é/"][.random(in: 0..<3, using: &generator)]
        let count = Int.random(in: 1...4, using: &generator)
        let letters = (0..<count).map {
            _ in ["/", "A", "a", "~", "é"][.random(in: 0..<5, using: &generator)]
        }
        return start + letters.joined()
    }

    private func entry(_ revision: Int) -> Store.Entry {
        Store.Entry(value: [], revision: LogIndex(UInt64(revision)))
    }

    @Test("random writes and deletions leave what a dictionary has, in order", arguments: 1...3)
    func matchesDictionary(seed: Int) throws {
        var generator = SplitMix64(seed: UInt64(seed))
        var entries = SortedEntries()
        var model: [StoreKey: Store.Entry] = [:]
        var mostChunks = 0
        for step in 1...8_000 {
            let key = StoreKey(stringLiteral: randomName(using: &generator))
            // The entries first grow, and then shrink.
            if Int.random(in: 0..<10, using: &generator) < (step <= 2_000 ? 9 : 1) {
                let old = entries.updateValue(entry(step), forKey: key)
                try #require(old == model.updateValue(entry(step), forKey: key))
            } else {
                let old = entries.removeValue(forKey: key)
                try #require(old == model.removeValue(forKey: key))
            }
            guard step.isMultiple(of: 250) else { continue }
            let sorted = model.keys.sorted { $0.bytes.lexicographicallyPrecedes($1.bytes) }
            #expect(entries.map(\.key) == sorted)
            #expect(entries.count == model.count)
            #expect(sorted.allSatisfy { entries[$0] == model[$0] })
            for length in 0...key.bytes.count {
                let prefix = Array(key.bytes.prefix(length))
                let listed = entries.elements(withPrefix: .init(prefix)).map(\.key)
                #expect(listed == sorted.filter { $0.bytes.starts(with: prefix) })
            }
            let sizes = entries.chunks.map(\.count)
            #expect(sizes.count == 1 || sizes.allSatisfy(SortedEntries.chunkSizes.contains))
            mostChunks = max(mostChunks, sizes.count)
        }
        #expect(mostChunks > entries.chunks.count, "chunks were split and merged")
    }

    @Test("entries are equal whatever the order of their writes")
    func equality() {
        let keys = (1_000..<1_300).map { StoreKey(stringLiteral: "\($0)") }
        var rising = SortedEntries()
        var falling = SortedEntries()
        for key in keys { _ = rising.updateValue(entry(1), forKey: key) }
        for key in keys.reversed() { _ = falling.updateValue(entry(1), forKey: key) }
        #expect(Set([rising, falling]).count == 1)
        _ = falling.updateValue(entry(2), forKey: keys[0])
        #expect(rising != falling)
    }

    @Test("a write beside a reader copies one chunk, and the reader does not see it")
    func writeBesideReader() {
        var run = StoreRig()
        for number in 1_000..<2_000 { _ = run.apply(put(StoreKey(stringLiteral: "\(number)"), "")) }
        _ = run.apply(once: run.token(1), put("1500", "old"))
        let reader = run.store.copyForReading
        _ = run.apply(put("1500", "new"))
        let copied = zip(reader.entries.chunks, run.store.entries.chunks).count {
            !$0.span.isIdentical(to: $1.span)
        }
        #expect(copied == 1)
        #expect(reader.entries["1500"]?.value == Array("old".utf8))
        #expect(reader.outcomes.transactions.isEmpty)
    }
}
