import Testing

@testable import RaftAuthentication
import Raft

@Suite("The replay window")
struct ReplayWindowTests {
    @Test("each counter within the window is accepted once, in any order")
    func model() {
        for seed in UInt64(0)..<20 {
            var generator = SplitMix64(seed: seed)
            var window = ReplayWindow()
            var taken: Set<UInt64> = []
            for _ in 0..<500 {
                let highest = taken.max() ?? 0
                let lowest = highest > 400 ? highest - 400 : 0
                let far = UInt64.random(in: 0..<10, using: &generator) == 0 ? UInt64(600) : 10
                let counter = UInt64.random(in: lowest...(highest + far), using: &generator)
                let isFresh =
                    counter > 0 && !taken.contains(counter)
                    && (counter > highest || highest - counter < 256)
                #expect(window.isFresh(counter) == isFresh)
                if isFresh {
                    window.markUsed(counter)
                    taken.insert(counter)
                }
            }
        }
    }

    @Test("the oldest acceptable counter is 255 below the highest")
    func edge() {
        var window = ReplayWindow()
        window.markUsed(1_000)
        #expect(window.isFresh(745))
        #expect(!window.isFresh(744))
        window.markUsed(745)
        #expect(!window.isFresh(745))
        #expect(!window.isFresh(1_000))
        window.markUsed(1_001)
        #expect(!window.isFresh(745))
    }

    @Test(
        "after the counter jumps far ahead, the window rejects old counters and accepts unused ones near the new value"
    )
    func leap() {
        var window = ReplayWindow()
        window.markUsed(1)
        window.markUsed(1 << 40)
        #expect(!window.isFresh(1))
        #expect(!window.isFresh(0))
        #expect(!window.isFresh(1 << 40))
        #expect(window.isFresh(1 << 40 - 1))
        #expect(window.isFresh(1 << 40 + 1))
    }
}
