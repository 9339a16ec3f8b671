import RaftPOSIX
import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient

@Suite("The addresses at which a client queries the peers")
struct PeerAddressesTests {
    @Test(
        "a peer whose name does not resolve is asked at its remembered address, and has not failed",
        arguments: ["db1", "other"])
    func remembered(hostName: String) throws {
        let json = #"{ "cluster": "demo", "peers": [{ "id": 1, "address": "db1.invalid:7001" }] }"#
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        let last = SocketAddress(.ipv4(0x0A00_0001), port: 7_001)
        let book = AddressBook([
            .init(id: NodeID(1), disk: 1, name: "db1.invalid:7001", address: last)
        ])
        var addresses = try PeerAddresses(
            cluster.peers, machineAddresses: [last.withPort(0)], hostName: hostName, book: book,
            at: .now)
        if !addresses.descriptors.isEmpty { try waitForLookup(&addresses) }
        #expect(addresses.addresses(of: 0) == [last])
        #expect(addresses.lookupFailure(of: 0) == nil)
    }

    @Test("a host name is looked up again after its peer has been silent for five seconds")
    func lateName() throws {
        SignalPipe.ignoreBrokenPipes()
        let json = #"{ "cluster": "demo", "peers": [{ "id": 1, "address": "late.invalid:7001" }] }"#
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        var addresses = try PeerAddresses(cluster.peers, at: .zero)
        try waitForLookup(&addresses)
        #expect(addresses.addresses(of: 0) == [])
        #expect(addresses.lookupFailure(of: 0) != nil)

        try addresses.refreshNameLookup(0, at: instant(5_000))
        #expect(addresses.descriptors == [])
        try addresses.refreshNameLookup(0, at: instant(5_001))
        #expect(addresses.descriptors.count == 1)
        try addresses.refreshNameLookup(0, at: instant(11_000))
        #expect(addresses.descriptors.count == 1, "one look-up at a time")
        try waitForLookup(&addresses)
        try addresses.refreshNameLookup(0, at: instant(10_001))
        #expect(addresses.descriptors == [], "the wait begins with the look-up")

        let found = SocketAddress.loopback(.ipv4, port: 7_001)
        addresses.setResolvedAddresses([found], of: 0)
        #expect(addresses.addresses(of: 0) == [found])
        #expect(addresses.lookupFailure(of: 0) == nil)
        #expect(addresses.indices(of: found) == [0])

        try addresses.refreshNameLookup(0, at: instant(16_000))
        try waitForLookup(&addresses)
        #expect(addresses.addresses(of: 0) == [found], "what was known is not forgotten")
        #expect(addresses.lookupFailure(of: 0) == nil)
    }

    /// Returns the addresses of peers with these hosts, as seen from the machine db1 at 10.0.0.1.
    private func peers(_ hosts: String..., hostName: String = "db1") throws -> PeerAddresses {
        SignalPipe.ignoreBrokenPipes()
        let peers = hosts.enumerated().map { #"{"id":\#($0),"address":"\#($1):7001"}"# }
        let json = #"{"cluster":"demo","peers":[\#(peers.joined(separator: ","))]}"#
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        return try PeerAddresses(
            cluster.peers, machineAddresses: own, hostName: hostName, at: .zero)
    }

    private let own = [
        SocketAddress.loopback(.ipv4, port: 0), SocketAddress(.ipv4(0x0A00_0001), port: 0),
    ]

    @Test(
        "a peer with this machine's host name is queried at this machine's addresses until the name resolves"
    )
    func ownName() throws {
        let here = own.map { $0.withPort(7_001) }
        var addresses = try peers("db1.invalid", "db2.invalid")
        #expect(addresses.addresses(of: 0) == here)
        #expect(addresses.addresses(of: 1) == [])
        #expect(addresses.isAwaitingLookup(0), "it is also asked where its name leads")
        let reasons = here.map { addresses.recordUnreachableAddress(of: 0, at: $0, .refused) }
        #expect(reasons == [nil, nil], "it may be elsewhere")
        let found = SocketAddress(.ipv4(0x0A00_0009), port: 7_001)
        addresses.setResolvedAddresses([found], of: 0)
        #expect(addresses.addresses(of: 0) == [found])
        let namesakes = try peers("db1.east.invalid", "db1.west.invalid")
        #expect(namesakes.addresses(of: 0) == [], "two peers could be meant")
    }

    @Test(
        "a peer that runs on this machine behind NAT is queried at both its public and its local addresses"
    )
    func behindRouter() throws {
        var addresses = try peers("203.0.113.1", "10.0.0.1")
        for index in 0...1 { addresses.markAsLocal(index) }
        let here = own.map { $0.withPort(7_001) }
        let outside = SocketAddress(.ipv4(0xCB00_7101), port: 7_001)
        #expect(addresses.addresses(of: 0) == [outside] + here)
        #expect(addresses.addresses(of: 1) == [here[1]])
        #expect(addresses.indices(of: here[1]) == [0, 1])
        let reasons = [
            addresses.recordUnreachableAddress(of: 0, at: here[1], .otherPeer(NodeID(1))),
            addresses.recordUnreachableAddress(of: 0, at: outside, .noRoute),
            addresses.recordUnreachableAddress(of: 0, at: here[0], .refused),
        ]
        #expect(reasons == [nil, nil, .noRoute], "a wrong guess ends and explains nothing")
    }

    @Test(
        "a peer is also queried at an alternate address until it replies from its configured address"
    )
    func elsewhere() throws {
        var addresses = try peers("203.0.113.1")
        let home = addresses.addresses(of: 0)[0]
        let old = home.withPort(7_000)
        var isNew = addresses.setAlternateAddress(0, to: old, at: .zero)
        #expect(isNew)
        #expect(addresses.addresses(of: 0) == [home, old])
        #expect(addresses.recordUnreachableAddress(of: 0, at: home, .refused) == nil)
        addresses.recordReply(0, from: old, at: .zero)
        #expect(addresses.confirmedAlternateAddress(of: 0) == old)
        addresses.recordReply(0, from: home, at: .zero)
        isNew = addresses.setAlternateAddress(0, to: old, at: instant(999))
        #expect(!isNew)
        #expect(addresses.addresses(of: 0) == [home])
        #expect(addresses.confirmedAlternateAddress(of: 0) == nil)
    }

    @Test(
        "when a local peer's configured address changes, the client keeps the old address until a query is refused"
    )
    func inheritance() throws {
        var earlier = try peers("10.0.0.1")
        var later = try peers("203.0.113.1")
        let old = earlier.addresses(of: 0)[0]
        let new = later.addresses(of: 0)[0]
        earlier.recordReply(0, from: old, at: .zero)
        later.copyLearnedAddresses(from: earlier)
        #expect(later.addresses(of: 0) == [old])
        #expect(later.recordUnreachableAddress(of: 0, at: old, .refused) == nil)
        #expect(later.addresses(of: 0) == [new])
    }

    @Test("a pending name lookup is reported with the time that it has taken so far")
    func silence() throws {
        let addresses = try peers("db2.invalid")
        let reason = try #require(addresses.unresolvedHostReason(of: 0, at: instant(512)))
        #expect(
            "\(reason)"
                == "db2.invalid was not resolved within 0.5 s: is the name server reachable?")
    }

    private func waitForLookup(_ addresses: inout PeerAddresses) throws {
        var found: [Int] = []
        while found.isEmpty {
            _ = try Poll.wait(for: addresses.descriptors, until: nil)
            found = addresses.applyFinishedLookups()
        }
        #expect(found == [0])
    }

    @Test(
        "a peer with two addresses counts as unreachable only after queries to both are refused"
    )
    func refusals() throws {
        let json = #"{ "cluster": "demo", "peers": [{ "id": 1, "address": "127.0.0.1:7001" }] }"#
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        var addresses = try PeerAddresses(cluster.peers, at: .zero)
        let both = [
            SocketAddress.loopback(.ipv4, port: 7_001), .loopback(.ipv6, port: 7_001),
        ]
        #expect(addresses.addresses(of: 0) == [both[0]])
        addresses.setResolvedAddresses(both, of: 0)
        #expect(both.map { addresses.indices(of: $0) } == [[0], [0]])
        let reasons = [both[0], both[0], both[1]].map {
            addresses.recordUnreachableAddress(of: 0, at: $0, .refused)
        }
        #expect(reasons == [nil, nil, .refused])
        addresses.recordReply(0, from: both[0], at: .zero)
        #expect(addresses.recordUnreachableAddress(of: 0, at: both[1], .refused) == nil)
    }
}
