import RaftAuthentication
import Raft
import Testing

@testable import RaftServer

@Suite("The names of sessions come from the shell's generator")
struct SessionNameTests {
    /// Counts upwards from `rest`, after a first number that is always the same.
    private struct Counter: RandomNumberGenerator {
        var rest: UInt64
        var count: UInt64 = 0

        mutating func next() -> UInt64 {
            count += 1
            return count == 1 ? 1 : rest + count
        }
    }

    @Test("the seed of a step does not decide a name", arguments: [true, false])
    func names(isReload: Bool) {
        var keyed = KeyedRig()
        let bytes = keyed.signed(KeyedRig.heartbeat(from: 2), from: 2)
        let input: ServerInput =
            isReload
            ? .keysRead(.test(2)) : .datagram(IncomingDatagram(bytes, from: Rig.endpoint(2)))
        let results = [UInt64(100), 200, 100].map { rest in
            var server = keyed.rig.server
            var generator = Counter(rest: rest)
            _ = server.handle([.peer(input)], at: keyed.rig.now, using: &generator)
            #expect(generator.count > 1, "the shell's generator has advanced")
            return server.peer.authentication.authenticator
        }
        #expect(results[0] != results[1])
        #expect(results[0] == results[2])
    }
}
