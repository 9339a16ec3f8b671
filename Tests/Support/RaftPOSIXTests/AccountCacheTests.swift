import RaftPOSIX
import Testing

struct AccountCacheTests {
    @Test("a lookup tells existing users and groups from missing ones")
    func lookUp() {
        #expect(Account.user("root").lookUp() == .found(home: "/root"))
        #expect(Account.group("root").lookUp() == .found(home: nil))
        #expect(Account.user("no-such-user").lookUp() == .missing)
        #expect(Account.group("no-such-group").lookUp() == .missing)
    }

    @Test("an account is unknown while its lookup hangs, and the lookup is not started again")
    func hangingLookup() {
        let calls = Locked(0)
        let isHanging = Locked(true)
        let cache = AccountCache { _ in
            calls.withLock { $0 += 1 }
            while isHanging.withLock({ $0 }) { Poll.sleep(for: .milliseconds(10)) }
            return .missing
        }
        for _ in 1...3 { #expect(cache.status(of: .user("app")) == .unknown) }
        isHanging.withLock { $0 = false }
        while cache.status(of: .user("app")) == .unknown { Poll.sleep(for: .milliseconds(1)) }
        #expect(calls.withLock { $0 } == 1)
    }
}
