import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Draining, vouching and priorities")
struct OperatingTests {
    private static let elsewhere = SocketAddress(.ipv4(0x0A00_0063), port: 4_000)

    @Test("a Drain request is saved once, and shows in GetState and the metrics until Undrain")
    func drained() {
        var rig = Rig()
        #expect(rig.state()?.isDrained == false)
        #expect(rig.sendControlRequest()?.isAccepted == true)
        #expect(rig.sendControlRequest()?.isAccepted == true)
        #expect(rig.saved.map(\.isDrained) == [true])
        #expect(rig.state()?.isDrained == true)
        #expect(rig.metric("raft_drained") == "1")
        #expect(rig.sendControlRequest(.undrain)?.isAccepted == true)
        #expect(rig.saved.map(\.isDrained) == [true, false])
        #expect(rig.state()?.isDrained == false)
        #expect(rig.log.map(\.event) == ["drained", "undrained"])
    }

    @Test("without keys, Drain, Undrain, Pause and Vouch requests from another machine are refused")
    func steering() {
        for query in [Query.drain, .undrain, .pause(false), .vouch] {
            var rig = Rig()
            let report = rig.sendControlRequest(query, from: Self.elsewhere)
            #expect(report?.isAccepted == false)
            #expect(report?.reason?.contains("loopback") == true)
            #expect(rig.saved == [])
            #expect(!rig.server.node.isDrained)
        }
    }

    @Test(
        "a Vouch request grants voting rights to a peer with an empty disk only if it comes from the local machine"
    )
    func vouchedFor() {
        var rig = Rig(restoring: DurableState(term: .zero, vote: nil, votingRights: nil))
        #expect(rig.state()?.mayVote == false)
        #expect(rig.sendControlRequest(.vouch, from: Self.elsewhere)?.isAccepted == false)
        #expect(rig.state()?.mayVote == false)
        #expect(rig.sendControlRequest(.vouch)?.isAccepted == true)
        #expect(rig.state()?.mayVote == true)
        #expect(rig.log.map(\.event) == ["votingRightsVouched"])
        #expect(rig.sendControlRequest(.vouch)?.isAccepted == true, "it changes nothing any more")
        #expect(rig.saved.isEmpty, "it is an empty peer's right until it enters a term")
    }

    @Test("a truncated Vouch request grants no voting rights")
    func shortVouch() {
        var rig = Rig(restoring: DurableState(term: .zero, vote: nil, votingRights: nil))
        #expect(rig.ask(.vouch, bytes: 80) == nil)
        #expect(rig.saved.isEmpty)
        #expect(rig.state()?.mayVote == false)
    }

    @Test("a drained peer does not start an election after a restart")
    func restarted() {
        for isDrained in [false, true] {
            var settings = Rig.settings()
            settings.isDrained = isDrained
            var rig = Rig(settings)
            rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
            #expect(rig.messages(of: "drained").count == (isDrained ? 1 : 0))
            var requestsVotes = false
            rig.run(for: .seconds(5)) { rig in
                for case .requestVote in rig.sent.map(\.message) { requestsVotes = true }
            }
            #expect(requestsVotes != isDrained)
            #expect(rig.state()?.isDrained == isDrained)
        }
    }

    @Test("the GetState reply includes the priority only if some peer has a priority configured")
    func priority() {
        var plain = Rig()
        #expect(plain.state()?.priority == nil)
        var rig = Rig(Rig.settings(peers: Rig.peers(0, 1, 1)))
        #expect(rig.state()?.priority == 0)
        rig = Rig(Rig.settings(peers: Rig.peers(1, 7, 1)))
        #expect(rig.state()?.priority == 1)
    }

    @Test(
        "priorities and preemption change the configuration digest, but not its safety-critical part"
    )
    func digest() {
        let plain = Rig.settings()
        let other = Rig.settings(peers: Rig.peers(1, 2, 1))
        var preempting = plain
        preempting.isPreempting = true
        for settings in [other, Rig.settings(peers: Rig.peers(1, 0, 1)), preempting] {
            #expect(settings.digest.safety == plain.digest.safety)
            #expect(settings.digest.layout != plain.digest.layout)
        }
        // The digest that a version without priorities computes for the same file.
        let lines = (1...3).map { "\($0) 10.0.0.\($0):7001" } + ["probing true"]
        let before = ConfigurationDigest(plain.membership, plain.timing, layout: lines)
        #expect(plain.digest == before)
    }
}
