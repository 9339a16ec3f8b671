import RaftAuthentication
import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("Signing the last will")
struct LastWillSigningTests {
    @Test(
        "the leader's last-will datagram is signed again when the receiving follower restarts"
    )
    func will() throws {
        var keyed = KeyedRig(.accepted)
        keyed.rig.lead()
        #expect(keyed.lastWillVersions(to: 2) == [], "no signature would be believed yet")
        let reply = Message.appendEntriesReply(
            .init(term: keyed.rig.server.node.durable.term, isSuccess: true, match: .zero))
        keyed.converse(keyed.signed(reply, from: 2), with: 2)
        let first = keyed.lastWillVersions(to: 2)
        #expect(first.count >= 2)
        keyed.restart(2)
        keyed.converse(keyed.signed(reply, from: 2), with: 2)
        let second = keyed.lastWillVersions(to: 2)
        #expect(second.count == first.count)
        #expect(keyed.authenticationResult(on: try #require(first.first), by: 2) != .accepted)
        // A better version is still accepted after a worse one.
        for version in second.reversed() {
            #expect(keyed.authenticationResult(on: version, by: 2) == .accepted)
            #expect(keyed.authenticationResult(on: version, by: 2) == .dropped(.replayed))
        }
    }

    @Test(
        "after the keys are reloaded, the last will is signed again only if the signing key has changed"
    )
    func willOfAnotherKey() throws {
        var keyed = KeyedRig(.accepted)
        keyed.rig.lead()
        let reply = Message.appendEntriesReply(
            .init(term: keyed.rig.server.node.durable.term, isSuccess: true, match: .zero))
        keyed.converse(keyed.signed(reply, from: 2), with: 2)
        let count = keyed.rig.wills.count
        keyed.rig.take(.keysRead(.test(1, 2)))
        #expect(keyed.rig.wills.count == count)
        keyed.rig.take(.keysRead(.test(2, 1)))
        #expect(keyed.rig.wills.count == count + 1)
        keyed.others[2]?.replaceKeys(.test(2), using: &keyed.rig.generator)
        let best = try #require(keyed.lastWillVersions(to: 2).first)
        #expect(keyed.authenticationResult(on: best, by: 2) != .dropped(.unauthenticated))
    }
}
