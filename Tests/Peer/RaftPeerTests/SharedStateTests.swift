import RaftJSON
import Testing

@testable import RaftPOSIX

// These tests need the thread sanitizer to show a race.
@Suite("Peers in one process share no writable memory")
struct SharedStateTests {
    @Test("two threads can decode an empty command at the same time")
    func emptyCommands() throws {
        let threads = try (1...2).map { _ in
            try SystemThread { precondition(Base64.decode("") == []) }
        }
        for thread in threads { thread.join() }
    }
}
