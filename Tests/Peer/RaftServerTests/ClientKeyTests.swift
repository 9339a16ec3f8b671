import RaftAuthentication
import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Client keys")
struct ClientKeyTests {
    @Test(
        "read-only queries need no signature, and the GetState reply names the peer's signing key")
    func queries() {
        var keyed = KeyedRig()
        for query in [Query.state, .leaderChanges(after: 0), .metrics(after: 0)] {
            let bytes = KeyedRig.query(query)
            let answers = keyed.ask(bytes)
            #expect(answers.count == 1)
            #expect(answers[0].count <= bytes.count)
        }
        #expect(keyed.rig.state()?.key == "\(KeyRing.test(1).signingKey.id)")
        var rig = Rig()
        #expect(rig.state()?.key == nil)
    }

    @Test("a signed query gets a signed reply that is no larger than the query")
    func signedQueries() {
        var keyed = KeyedRig()
        var client = keyed.client()
        for query in [Query.state, .leaderChanges(after: 0), .metrics(after: 0)] {
            let bytes = client.sign(KeyedRig.query(query))
            let answers = keyed.ask(bytes)
            #expect(answers.count == 1)
            #expect(answers.allSatisfy { $0.count <= bytes.count })
            #expect(answers.first.map { client.receive($0) } == .reply)
        }
        var forged = client.sign(KeyedRig.query(.state))
        forged[20] ^= 1
        #expect(keyed.ask(forged) == [])
    }

    @Test(
        "a signed Transfer request is accepted from any address after a challenge, but cannot be replayed"
    )
    func transfer() {
        var keyed = KeyedRig()
        var client = keyed.client()
        let unsigned = KeyedRig.query(.transfer(to: NodeID(2)))
        #expect(keyed.ask(unsigned) == [])
        #expect(keyed.ask(unsigned, from: Rig.client) == [])
        #expect(keyed.rig.dropped(.unauthenticated) == "2")
        let opening = client.sign(unsigned)
        let challenge = keyed.ask(opening).first ?? []
        #expect(client.receive(challenge) == .challenged)
        #expect(challenge.count <= opening.count)
        let fresh = client.sign(unsigned)
        let answer = keyed.ask(fresh).first ?? []
        #expect(client.receive(answer) == .reply)
        guard case .reply(.transfer(let report), _, _)? = try? Rig.codec.decode(answer) else {
            Issue.record("no answer to Transfer")
            return
        }
        #expect(report.reason != nil)
        #expect(report.reason?.contains("loopback") == false)
        keyed.rig.now = keyed.rig.now + .milliseconds(100)
        #expect(client.receive(keyed.ask(fresh).first ?? []) == .challenged)
    }

    @Test(
        "Drain and Undrain requests take effect only if they are signed and answer the peer's challenge"
    )
    func drain() {
        for (query, isDrained) in [(Query.drain, true), (.undrain, false)] {
            var keyed = KeyedRig()
            if !isDrained {
                keyed.rig = Rig(KeyedRig.drainedSettings)
                keyed.rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
            }
            var client = keyed.client()
            let unsigned = KeyedRig.query(query)
            #expect(keyed.ask(unsigned, from: Rig.client) == [])
            #expect(keyed.rig.server.node.isDrained != isDrained)
            #expect(
                client.receive(keyed.ask(client.sign(unsigned)).first ?? []) == .challenged)
            #expect(keyed.rig.server.node.isDrained != isDrained)
            #expect(client.receive(keyed.ask(client.sign(unsigned)).first ?? []) == .reply)
            #expect(keyed.rig.server.node.isDrained == isDrained)
        }
    }

    @Test(
        "a Vouch request, which grants voting rights, must be signed even if it comes from the local machine"
    )
    func vouch() {
        let empty = DurableState(term: .zero, vote: nil, votingRights: nil)
        var keyed = KeyedRig()
        keyed.rig = Rig(
            Rig.settings(keys: KeySettings(.test(1), unsigned: .refused)), restoring: empty)
        var client = keyed.client()
        let unsigned = KeyedRig.query(.vouch)
        #expect(keyed.ask(unsigned, from: Rig.client) == [])
        #expect(client.receive(keyed.ask(client.sign(unsigned)).first ?? []) == .challenged)
        #expect(keyed.rig.messages(of: "votingRightsVouched").isEmpty)
        #expect(client.receive(keyed.ask(client.sign(unsigned)).first ?? []) == .reply)
        #expect(keyed.rig.messages(of: "votingRightsVouched").count == 1)
    }

    @Test(
        "if unsigned datagrams are allowed, an unsigned Transfer request must come from a loopback address"
    )
    func lenientTransfer() {
        var keyed = KeyedRig(.accepted)
        let unsigned = KeyedRig.query(.transfer(to: nil))
        #expect(keyed.ask(unsigned, from: Rig.client).count == 1)
        let elsewhere = keyed.ask(unsigned).first.flatMap { try? Rig.codec.decode($0) }
        guard case .reply(.transfer(let report), _, _)? = elsewhere else {
            Issue.record("no answer to Transfer")
            return
        }
        #expect(report.reason?.contains("loopback") == true)
    }
}
