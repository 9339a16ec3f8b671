import RaftAuthentication
import Raft
import Testing

@testable import RaftServer

@Suite("The source of randomness for authentication sessions")
struct SessionNameTests {
    /// A generator that always returns 1 first, which becomes the seed of the step, and then counts
    /// upwards from `rest`.
    private struct Counter: RandomNumberGenerator {
        var rest: UInt64
        var count: UInt64 = 0

        mutating func next() -> UInt64 {
            count += 1
            return count == 1 ? 1 : rest + count
        }
    }

    @Test(
        "authentication sessions take their randomness directly from the caller's generator, not from a derived seed",
        arguments: [true, false])
    func names(isReload: Bool) {
        var keyed = KeyedRig()
        let bytes = keyed.signed(KeyedRig.heartbeat(from: 2), from: 2)
        let input: ServerInput =
            isReload
            ? .keysRead(.test(2)) : .datagram(IncomingDatagram(bytes, from: Rig.endpoint(2)))
        let results = [UInt64(100), 200, 100].map { rest in
            var server = keyed.rig.server
            var generator = Counter(rest: rest)
            _ = server.runStep([.peer(input)], at: keyed.rig.now, using: &generator)
            #expect(generator.count > 1, "the shell's generator has advanced")
            return server.peer.authentication.authenticator
        }
        #expect(results[0] != results[1])
        #expect(results[0] == results[2])
    }
}
