import Raft
import RaftStore
import Testing

@testable import RaftStoreClient

@Suite("Several requests that delete keys at the same time")
struct DeletionPaceTests {
    /// Returns how many requests each group has, if all groups take this time.
    private func groupSizes(keyBytes: Int, milliseconds: Int) -> [Int] {
        let keys = (10_000..<14_000).compactMap {
            StoreKey("\($0)" + String(repeating: "x", count: keyBytes - 5))
        }
        var pace = DeletionPace()
        var sent: [StoreKey] = []
        var sizes: [Int] = []
        while sent.count < keys.count {
            let group = pace.nextGroup(of: keys[sent.count...])
            pace.record(group, confirmedAfter: .milliseconds(milliseconds))
            sent += group.joined()
            sizes.append(group.count)
        }
        #expect(sent == keys)
        return sizes
    }

    @Test("quick confirmations let the groups grow up to 32 datagrams")
    func quick() {
        #expect(groupSizes(keyBytes: 10, milliseconds: 5) == [1, 2, 5, 5, 3])
    }

    @Test("over a slow link, or with long keys, the requests go one at a time")
    func slow() {
        #expect(Set(groupSizes(keyBytes: 10, milliseconds: 40)) == [1])
        #expect(Set(groupSizes(keyBytes: 200, milliseconds: 5)) == [1])
    }

    @Test("a slow confirmation halves the next group")
    func slowAfterQuick() {
        let keys = (10_000..<14_000).compactMap { StoreKey("jobs/\($0)") }[...]
        var pace = DeletionPace()
        let sizes = [5, 5, 40, 40].map { (milliseconds: Int) in
            pace.record(pace.nextGroup(of: keys), confirmedAfter: .milliseconds(milliseconds))
            return pace.nextGroup(of: keys).count
        }
        #expect(sizes == [2, 5, 2, 1])
    }

    @Test("if only some requests have failed, the outcome counts as unknown")
    func partialFailure() {
        typealias Failure = StoreExchange.ExchangeError
        let unsent = Failure.noAnswer(isUndecided: false)
        #expect(throws: Failure.noAnswer(isUndecided: true)) {
            try StoreClient.responses(of: [
                .failure(unsent), .success(.outcome(.done(LogIndex(3)))),
            ])
        }
        #expect(throws: unsent) {
            try StoreClient.responses(of: [.failure(unsent), .failure(unsent)])
        }
    }
}
