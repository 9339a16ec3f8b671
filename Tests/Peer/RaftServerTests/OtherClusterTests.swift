import RaftAuthentication
import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Peers with a different cluster name in cluster.json")
struct OtherClusterTests {
    private static let consequence =
        "neither accepts the other until both have the same name in cluster.json"

    @Test(
        "a different cluster name is logged at once, without quoting arbitrary text from the sender",
        arguments: [
            ("Demo", "peer 2 is in cluster \"Demo\", this one in \"demo\": \(consequence)"),
            ("billing", "peer 2 is in another cluster than \"demo\": \(consequence)"),
        ])
    func mismatchIsLogged(_ name: String, _ message: String) {
        var rig = Rig()
        for _ in 1...3 { rig.hear(KeyedRig.heartbeat(from: 2), from: 2, cluster: name) }
        #expect(rig.messages(of: "otherCluster") == [message])
        #expect(rig.dropped(.otherCluster) == "3")
        rig.heartbeat(from: 2)
        rig.hear(KeyedRig.heartbeat(from: 2), from: 2, cluster: name)
        #expect(rig.messages(of: "otherCluster") == [message, message], "it was right in between")
    }

    @Test("a different cluster name is logged even if it makes the datagram's signature invalid")
    func signed() throws {
        var keyed = KeyedRig()
        var generator = SplitMix64(seed: 3)
        var other = Authenticator(
            id: 2, cluster: "Demo", others: [1, 3], ring: .test(1), unsigned: .refused,
            using: &generator)
        let datagram = Datagram.peer(
            from: NodeID(2), to: NodeID(1), sequence: 7, KeyedRig.heartbeat(from: 2),
            configuration: Rig.settings().advertisedConfiguration(of: 2))
        let bytes = try DatagramCodec(cluster: "Demo").encode(datagram)
        let signed = other.signDatagram(bytes, to: 1, at: .zero)
        keyed.deliver(try #require(signed), from: 2)
        #expect(
            keyed.rig.messages(of: "otherCluster")
                == ["peer 2 is in cluster \"Demo\", this one in \"demo\": \(Self.consequence)"])
    }

    @Test(
        "no cluster name mismatch is logged for unknown senders, or for misaddressed or malformed datagrams"
    )
    func silent() {
        var rig = Rig()
        rig.hear(KeyedRig.heartbeat(from: 2), from: 2, at: Rig.client, cluster: "Demo")
        rig.hear(KeyedRig.heartbeat(from: 2), from: 2, to: 3)
        for text in [#"{"v":1,"cluster":"Demo"#, #"{"v":1,"cluster":"""#, #"{"v":1,"cluster":"#] {
            rig.take(.datagram(IncomingDatagram(Array(text.utf8), from: Rig.endpoint(2))))
        }
        #expect(rig.messages(of: "otherCluster") == [])
    }
}
