import Raft
import Testing

@testable import RaftServer

@Suite("Choosing and remembering the addresses of peers with host names")
struct RememberedAddressTests {
    private static let floating = Rig.endpoint(99)

    private static func entry(_ id: UInt64, at host: UInt64? = nil, disk: UInt64? = nil)
        -> AddressBook.Entry
    {
        .init(
            id: NodeID(id), disk: disk ?? Rig.disk(id), name: "db\(id):7001",
            address: Rig.endpoint(host ?? id))
    }

    /// Returns a started peer 1 of three peers that have host names.
    private func start(remembering entries: [AddressBook.Entry] = []) -> Rig {
        let peers = (UInt64(1)...3).map {
            ClusterFile.Peer(id: NodeID($0), address: "db\($0):7001", endpoint: nil)
        }
        var settings = Rig.settings(peers: peers)
        settings.floatingHosts = [Self.floating.host]
        settings.addressBook = AddressBook(entries, floatingHosts: settings.floatingHosts)
        var rig = Rig(settings)
        rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
        return rig
    }

    private func destination(of id: UInt64, _ rig: Rig) -> SocketAddress? {
        rig.server.peer.endpoint(of: NodeID(id), at: rig.now)
    }

    @Test("the book is saved when a member first answers, and not with later heartbeats")
    func savedRarely() {
        var rig = start()
        rig.take(.resolved(NodeID(2), [Rig.endpoint(2)]))
        var books: [AddressBook] = []
        for _ in 1...30 {
            books += [rig.heartbeat(from: 2, term: 4).peer.addressBook].compactMap(\.self)
            books += [rig.pass(.milliseconds(100)).peer.addressBook].compactMap(\.self)
        }
        #expect(books.map(\.entries) == [[Self.entry(1), Self.entry(2)]])
    }

    @Test("a remembered address is used, with one warning, until a lookup succeeds")
    func fallback() {
        var rig = start(remembering: [Self.entry(2)])
        rig.take(.lookupFailed(NodeID(2), "no answer"))
        var lookups = 0
        for _ in 1...40 {
            rig.heartbeat(from: 2)
            guard rig.pass(.milliseconds(100)).lookups.contains(NodeID(2)) else { continue }
            lookups += 1
            rig.take(.resolved(NodeID(2), [Self.floating]))
        }
        #expect(rig.server.node.leader == NodeID(2) && lookups == 2)
        #expect(rig.messages(of: "nameUnknown").count == 1)
        rig.take(.resolved(NodeID(2), [Self.floating, Rig.endpoint(9)]))
        #expect(destination(of: 2, rig) == Rig.endpoint(9))
    }

    @Test("a name server that answers with 127.0.1.1 does not displace a remembered address")
    func loopback() {
        var rig = start(remembering: [Self.entry(2)])
        rig.take(.resolved(NodeID(2), [SocketAddress(.ipv4(0x7F00_0101), port: 7_001)]))
        #expect(destination(of: 2, rig) == Rig.endpoint(2))
        #expect(rig.messages(of: "nameUnknown").joined().contains("loopback address 127.0.1.1"))
    }

    @Test("an address that was remembered for another disk is forgotten")
    func outdated() {
        let rig = start(remembering: [Self.entry(2, disk: 999)])
        #expect(destination(of: 2, rig) == nil)
        #expect(rig.server.peer.peers.book.entries == [Self.entry(1)])
    }

    @Test("a leader probes the other addresses of a silent member, and uses the one that answers")
    func severalAddresses() {
        var rig = start(remembering: [Self.entry(3)])
        rig.take(.resolved(NodeID(2), [Rig.endpoint(8), Rig.endpoint(2)]))
        rig.lead([3])
        var messages: [Message] = []
        rig.run(for: .seconds(2)) { rig in
            for (datagram, sent) in zip(rig.actions.datagrams, rig.sent)
            where datagram.destination == Rig.endpoint(2) {
                messages.append(sent.message)
            }
            rig.replyAsPeers([3])
        }
        #expect(Set(messages) == [.probe(Probe(term: rig.server.node.durable.term))])
        rig.hear(.probe(Probe(term: rig.server.node.durable.term)), from: 2)
        #expect(destination(of: 2, rig) == Rig.endpoint(2))
    }

    @Test("a refusal at an address that is not in use says nothing about the peer")
    func refusal() {
        var rig = start()
        rig.take(.resolved(NodeID(2), [Rig.endpoint(8), Rig.endpoint(2)]))
        rig.heartbeat(from: 2)
        rig.take(.refused(by: Rig.endpoint(8)))
        #expect(rig.server.peer.peers.peersWithClosedPort(at: rig.now) == [])
        rig.take(.refused(by: Rig.endpoint(2)))
        #expect(rig.server.peer.peers.peersWithClosedPort(at: rig.now) == [NodeID(2)])
    }

    @Test("a replaced machine at a name's second address does not displace its silent successor")
    func replacedMachine() {
        var rig = start(remembering: [Self.entry(2)])
        rig.take(.resolved(NodeID(2), [Rig.endpoint(8), Rig.endpoint(2)]))
        var peers = rig.server.peer.peers
        let later = rig.now + .seconds(9)
        peers.recordContact(NodeID(2), with: 999, from: Rig.endpoint(8), isMember: false, at: later)
        #expect(peers.endpoint(of: NodeID(2), at: later) == Rig.endpoint(2))
    }
}
