import RaftPOSIX
import Raft
import RaftConfiguration
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("Where a peer listens")
struct ListeningPlaceTests {
    private static func address(_ text: String) -> SocketAddress {
        SocketAddress(text: text) ?? .wildcard(.ipv4, port: 0)
    }

    /// A machine with these addresses, that reaches the others from some of them.
    private static func place(
        of own: [String], isName: Bool = true, machine: [String], routes: [String],
        listening: String? = nil, isAlone: Bool = false
    ) -> [String] {
        ListenAddressSelector(
            listening: listening.map { [address($0)] }, own: own.map(address), hasHostName: isName,
            machineAddresses: machine.map(address), routes: routes.map(address), isAlone: isAlone
        ).selectedAddresses.map(\.description)
    }

    @Test("a name that resolves to the route's source address is used as it is")
    func usual() {
        let place = Self.place(of: ["10.0.0.1:7"], machine: ["10.0.0.1:0"], routes: ["10.0.0.1:0"])
        #expect(place == ["10.0.0.1:7"])
    }

    @Test("if its name resolves to 127.0.1.1, a peer also listens at the route's source address")
    func debian() {
        let place = Self.place(of: ["127.0.1.1:7"], machine: ["10.0.0.1:0"], routes: ["10.0.0.1:0"])
        #expect(place == ["10.0.0.1:7", "127.0.1.1:7"])
    }

    /// An IPv4 address of this machine that is not a loopback address.
    private static let outer = try? SocketAddress.ownAddresses()
        .first { $0.family == .ipv4 && !$0.isLoopback && !$0.isLinkLocal }?.withPort(7)

    @Test(
        "the system's routes to the other peers count once each",
        .enabled(if: outer != nil, "needs an IPv4 address that is not a loopback address"))
    func routes() throws {
        let peers = (1...3).map { #"{"id":\#($0),"address":"db\#($0):7"}"# }
        let json = #"{"cluster":"a","peers":[\#(peers.joined(separator: ","))]}"#
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        let inner = Self.address("127.0.1.1:7")
        let outer = try #require(Self.outer)
        // The route to an address of this machine begins at that address.
        let place = try ListenAddresses(of: NodeID(1), in: cluster, listening: nil) { address in
            [address.host == "db1" ? inner : outer]
        }
        #expect(place?.addresses == [outer, inner])
    }

    @Test("without a route to another machine, a peer listens at the address of its name")
    func oneMachine() {
        #expect(Self.place(of: ["127.0.1.1:7"], machine: [], routes: []) == ["127.0.1.1:7"])
    }

    @Test("a peer whose name has an IPv6 address listens on IPv4 if the others use IPv4")
    func families() {
        let machine = ["[fd00::1]:0", "10.0.0.1:0"]
        let one = Self.place(of: ["[fd00::1]:7"], machine: machine, routes: ["10.0.0.1:0"])
        #expect(one == ["10.0.0.1:7", "[fd00::1]:7"])
        let both = Self.place(
            of: ["[fd00::1]:7", "10.0.0.1:7"], machine: machine, routes: ["10.0.0.1:0"])
        #expect(both == ["10.0.0.1:7"])
    }

    @Test("a peer listens on its second network only if it hears no peer on the first")
    func twoNetworks() {
        for (isAlone, expected) in [(false, ["10.0.0.1:7"]), (true, ["10.0.0.1:7", "10.1.0.1:7"])] {
            let place = Self.place(
                of: ["10.0.0.1:7"], machine: ["10.0.0.1:0", "10.1.0.1:0"], routes: ["10.1.0.1:0"],
                isAlone: isAlone)
            #expect(place == expected)
        }
    }

    @Test("a name that resolves to loopback on a machine without a network is explained")
    func withoutNetwork() throws {
        let json = """
            {"cluster":"a","peers":[{"id":1,"address":"db1:7"},{"id":2,"address":"10.0.0.2:7"}]}
            """
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        let inside = Self.address("127.0.1.1:7")
        let problems = ListenAddresses([inside]).problems(of: NodeID(1), in: cluster) { address in
            [address.literal ?? inside]
        }
        #expect(
            problems == [
                "peer 1 has a loopback address, which peer 2 on another machine cannot reach",
                "db1 is 127.0.1.1 on this machine, which has no address that reaches the others: "
                    + "see /etc/hosts and ip route",
            ])
    }

    @Test("a peer's own name counts as the address where it listens, and other names as resolved")
    func ownName() throws {
        let json = """
            {"cluster":"a","peers":[{"id":1,"address":"db1:7"},{"id":2,"address":"db2:7"}]}
            """
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        func problems(at addresses: String...) -> [String] {
            ListenAddresses(addresses.map(Self.address)).problems(of: NodeID(1), in: cluster) {
                [Self.address($0.host == "db1" ? "127.0.1.1:7" : "10.0.0.2:7")]
            }
        }
        #expect(problems(at: "10.0.0.1:7", "127.0.1.1:7") == [])
        #expect(
            problems(at: "0.0.0.0:7") == [
                "peer 1 has a loopback address, which peer 2 on another machine cannot reach"
            ])
    }

    @Test(
        "of several loopback or link-local addresses, the first one is kept beside the route's",
        arguments: [["127.0.1.1:7", "127.0.0.1:7"], ["[fe80::1]:7", "127.0.0.1:7"]])
    func severalLoopbacks(own: [String]) {
        let place = Self.place(
            of: own, machine: ["10.0.0.1:0", "[fe80::1]:0"], routes: ["10.0.0.1:0"])
        #expect(place == ["10.0.0.1:7", own[0]])
    }

    @Test("a name that resolves to no address of this machine is used as it is, so that bind fails")
    func foreignName() {
        let own = ["10.0.0.8:7", "10.0.0.9:7"]
        #expect(Self.place(of: own, machine: ["10.0.0.1:0"], routes: ["10.0.0.1:0"]) == [own[0]])
    }

    @Test("If a name has several addresses, the first non-loopback address is used")
    func severalAddresses() {
        let own = ["127.0.1.1:7", "10.0.0.1:7", "10.2.0.1:7"]
        let place = Self.place(
            of: own, machine: ["10.0.0.1:0", "10.2.0.1:0", "10.1.0.1:0"], routes: ["10.1.0.1:0"])
        #expect(place == ["10.0.0.1:7"])
    }

    @Test(
        "a wildcard address is shown alone; IPv6 in the first or the wildcard address reaches both",
        arguments: [
            (["10.0.0.1:7"], ["10.0.0.1:7"], SocketAddress.Family.ipv4),
            (["10.0.0.1:7", "[fd00::1]:7"], ["10.0.0.1:7", "[fd00::1]:7"], .ipv4),
            (["[fd00::1]:7"], ["[fd00::1]:7"], .ipv6),
            (["10.0.0.1:7", "0.0.0.0:7"], ["0.0.0.0:7"], .ipv4),
            (["10.0.0.1:7", "[::]:7"], ["[::]:7"], .ipv6),
            (["[fd00::1]:7", "0.0.0.0:7"], ["0.0.0.0:7"], .ipv6),
        ])
    func shown(addresses: [String], shown displayAddresses: [String], family: SocketAddress.Family)
    {
        let place = ListenAddresses(addresses.map(Self.address))
        #expect(place.displayAddresses.map(\.description) == displayAddresses)
        #expect(place.family == family)
    }

    @Test("a place is on this machine if its first address is, or if that is a wildcard address")
    func isHere() {
        let places = [["10.0.0.1:7"], ["0.0.0.0:7"], ["10.0.0.2:7", "10.0.0.1:7"]]
            .map { ListenAddresses($0.map(Self.address)) }
        let machine = [Self.address("10.0.0.1:0")]
        #expect(places.map { $0.isAvailable(among: machine) } == [true, true, false])
    }

    @Test("A name can resolve differently on each machine, unlike an address or localhost")
    func names() throws {
        let hosts = ["db1:7", "10.0.0.1:7", "localhost:7"]
        #expect(
            try hosts.map { try PeerAddress($0).mayResolveDifferently } == [true, false, false])
    }

    @Test("a literal address is used, whatever the routes are")
    func literal() {
        let place = Self.place(
            of: ["127.0.0.1:7"], isName: false, machine: ["10.0.0.1:0"], routes: ["10.0.0.1:0"])
        #expect(place == ["127.0.0.1:7"])
    }

    @Test("--listen takes precedence; with a wildcard, the configured address gets its own socket")
    func listening() {
        func place(_ listening: String, _ machine: String = "10.0.0.1:0") -> [String] {
            Self.place(
                of: ["10.0.0.1:7"], isName: false, machine: [machine], routes: [machine],
                listening: listening)
        }
        #expect(place("10.0.0.9:8") == ["10.0.0.9:8"])
        #expect(place("0.0.0.0:7") == ["10.0.0.1:7", "0.0.0.0:7"])
        #expect(place("[::]:7") == ["10.0.0.1:7", "[::]:7"])
        // The configured address belongs to a router, or has a different port.
        #expect(place("0.0.0.0:7", "172.18.0.2:0") == ["0.0.0.0:7"])
        #expect(place("0.0.0.0:8") == ["0.0.0.0:8"])
    }
}

@Suite("The source address of datagrams to a peer")
struct PeerOriginsTests {
    private func address(_ host: String) throws -> SocketAddress {
        try #require(SocketAddress(host: host, port: 7))
    }

    @Test("each local address is tried in turn, until the peer is heard at one")
    func turns() throws {
        let one = try address("10.0.0.1")
        let other = try address("10.1.0.1")
        let peer = try address("10.1.0.2")
        var origins = SourceAddressSelector([one, other, try address("127.0.1.1")])
        #expect(origins.sourceAddress(for: peer) == one)
        var hasNext = origins.tryNext(for: peer)
        #expect(hasNext)
        #expect(origins.sourceAddress(for: peer) == other)
        hasNext = origins.tryNext(for: peer)
        #expect(hasNext)
        #expect(origins.sourceAddress(for: peer) == one)
        origins.confirm(other, for: peer)
        hasNext = origins.tryNext(for: peer)
        #expect(!hasNext)
        #expect(origins.sourceAddress(for: peer) == other)
    }

    @Test("with only a wildcard address, the system chooses the source")
    func wildcard() throws {
        let peer = try address("10.1.0.2")
        #expect(SourceAddressSelector([.wildcard(.ipv4, port: 7)]).sourceAddress(for: peer) == nil)
        let known = try address("10.0.0.1")
        var origins = SourceAddressSelector([known, .wildcard(.ipv4, port: 7)])
        let hasNext = origins.tryNext(for: peer)
        #expect(!hasNext)
        #expect(origins.sourceAddress(for: peer) == known)
    }
}
