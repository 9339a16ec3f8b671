import RaftPOSIX
import Raft
import RaftConfiguration
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("Choosing the addresses on which a peer listens")
struct ListenAddressesTests {
    private static func address(_ text: String) -> SocketAddress {
        SocketAddress(text: text) ?? .wildcard(.ipv4, port: 0)
    }

    /// Returns the addresses on which a peer chooses to listen.
    ///
    /// `own` is what the peer's configured address resolves to, `machine` holds the machine's
    /// addresses, and `routes` holds the source addresses of its routes to the other peers.
    private static func selectedAddresses(
        of own: [String], isName: Bool = true, machine: [String], routes: [String],
        listening: String? = nil, isAlone: Bool = false
    ) -> [String] {
        ListenAddressSelector(
            listening: listening.map { [address($0)] }, own: own.map(address), hasHostName: isName,
            machineAddresses: machine.map(address), routes: routes.map(address), isAlone: isAlone
        ).selectedAddresses.map(\.description)
    }

    @Test(
        "a peer listens on a single address if the other peers can be reached from its host name's address"
    )
    func usual() {
        let addresses = Self.selectedAddresses(
            of: ["10.0.0.1:7"], machine: ["10.0.0.1:0"], routes: ["10.0.0.1:0"])
        #expect(addresses == ["10.0.0.1:7"])
    }

    @Test(
        "a peer whose host name resolves to 127.0.1.1 also listens on its network address"
    )
    func debian() {
        let addresses = Self.selectedAddresses(
            of: ["127.0.1.1:7"], machine: ["10.0.0.1:0"], routes: ["10.0.0.1:0"])
        #expect(addresses == ["10.0.0.1:7", "127.0.1.1:7"])
    }

    /// An IPv4 address of this machine that is not a loopback address.
    private static let outer = try? SocketAddress.ownAddresses()
        .first { $0.family == .ipv4 && !$0.isLoopback && !$0.isLinkLocal }?.withPort(7)

    @Test(
        "a peer listens only once on a local address that leads to several other peers",
        .enabled(if: outer != nil, "needs an IPv4 address that is not a loopback address"))
    func routes() throws {
        let peers = (1...3).map { #"{"id":\#($0),"address":"db\#($0):7"}"# }
        let json = #"{"cluster":"a","peers":[\#(peers.joined(separator: ","))]}"#
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        let inner = Self.address("127.0.1.1:7")
        let outer = try #require(Self.outer)
        // The route to an address of this machine begins at that address.
        let selected = try ListenAddresses(of: NodeID(1), in: cluster, listening: nil) { address in
            [address.host == "db1" ? inner : outer]
        }
        #expect(selected?.addresses == [outer, inner])
    }

    @Test("without a route to another machine, a peer listens on the address of its host name")
    func oneMachine() {
        #expect(
            Self.selectedAddresses(of: ["127.0.1.1:7"], machine: [], routes: []) == ["127.0.1.1:7"])
    }

    @Test("a peer whose host name has an IPv6 address listens on IPv4 if the other peers use IPv4")
    func families() {
        let machine = ["[fd00::1]:0", "10.0.0.1:0"]
        let one = Self.selectedAddresses(
            of: ["[fd00::1]:7"], machine: machine, routes: ["10.0.0.1:0"])
        #expect(one == ["10.0.0.1:7", "[fd00::1]:7"])
        let both = Self.selectedAddresses(
            of: ["[fd00::1]:7", "10.0.0.1:7"], machine: machine, routes: ["10.0.0.1:0"])
        #expect(both == ["10.0.0.1:7"])
    }

    @Test("a peer on two networks listens on the second one only while it is isolated on the first")
    func twoNetworks() {
        for (isAlone, expected) in [(false, ["10.0.0.1:7"]), (true, ["10.0.0.1:7", "10.1.0.1:7"])] {
            let addresses = Self.selectedAddresses(
                of: ["10.0.0.1:7"], machine: ["10.0.0.1:0", "10.1.0.1:0"], routes: ["10.1.0.1:0"],
                isAlone: isAlone)
            #expect(addresses == expected)
        }
    }

    @Test(
        "a peer explains the problem if its host name resolves to loopback and the machine has no network"
    )
    func withoutNetwork() throws {
        let json = """
            {"cluster":"a","peers":[{"id":1,"address":"db1:7"},{"id":2,"address":"10.0.0.2:7"}]}
            """
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        let inside = Self.address("127.0.1.1:7")
        let problems = ListenAddresses([inside]).connectivityProblems(of: NodeID(1), in: cluster) {
            address in
            [address.literal ?? inside]
        }
        #expect(
            problems == [
                "peer 1 has a loopback address, which peer 2 on another machine cannot reach",
                "db1 is 127.0.1.1 on this machine, which has no address that reaches the others: "
                    + "see /etc/hosts and ip route",
            ])
    }

    @Test(
        "a loopback host name causes no warning if the peer also listens on its network address"
    )
    func ownName() throws {
        let json = """
            {"cluster":"a","peers":[{"id":1,"address":"db1:7"},{"id":2,"address":"db2:7"}]}
            """
        let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
        func problems(at addresses: String...) -> [String] {
            ListenAddresses(addresses.map(Self.address)).connectivityProblems(
                of: NodeID(1), in: cluster
            ) {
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
        "if its host name has only loopback or link-local addresses, a peer also listens on its network address",
        arguments: [["127.0.1.1:7", "127.0.0.1:7"], ["[fe80::1]:7", "127.0.0.1:7"]])
    func severalLoopbacks(own: [String]) {
        let addresses = Self.selectedAddresses(
            of: own, machine: ["10.0.0.1:0", "[fe80::1]:0"], routes: ["10.0.0.1:0"])
        #expect(addresses == ["10.0.0.1:7", own[0]])
    }

    @Test(
        "if its host name resolves only to other machines, a peer still tries to bind the first address"
    )
    func foreignName() {
        let own = ["10.0.0.8:7", "10.0.0.9:7"]
        #expect(
            Self.selectedAddresses(of: own, machine: ["10.0.0.1:0"], routes: ["10.0.0.1:0"]) == [
                own[0]
            ])
    }

    @Test(
        "if a host name has several addresses, the peer listens on the first that is not a loopback address"
    )
    func severalAddresses() {
        let own = ["127.0.1.1:7", "10.0.0.1:7", "10.2.0.1:7"]
        let addresses = Self.selectedAddresses(
            of: own, machine: ["10.0.0.1:0", "10.2.0.1:0", "10.1.0.1:0"], routes: ["10.1.0.1:0"])
        #expect(addresses == ["10.0.0.1:7"])
    }

    @Test(
        "the listen addresses determine which addresses are displayed and whether IPv6 is used",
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
        let listenAddresses = ListenAddresses(addresses.map(Self.address))
        #expect(listenAddresses.displayAddresses.map(\.description) == displayAddresses)
        #expect(listenAddresses.family == family)
    }

    @Test(
        "a peer's listen addresses are usable only if the first is a local or wildcard address"
    )
    func isHere() {
        let candidates = [["10.0.0.1:7"], ["0.0.0.0:7"], ["10.0.0.2:7", "10.0.0.1:7"]]
            .map { ListenAddresses($0.map(Self.address)) }
        let machine = [Self.address("10.0.0.1:0")]
        #expect(candidates.map { $0.isAvailable(among: machine) } == [true, true, false])
    }

    @Test(
        "only a host name other than localhost is assumed to resolve differently on different machines"
    )
    func names() throws {
        let hosts = ["db1:7", "10.0.0.1:7", "localhost:7"]
        #expect(
            try hosts.map { try PeerAddress($0).mayResolveDifferently } == [true, false, false])
    }

    @Test(
        "a peer that is configured with an IP address listens on that address, regardless of its routes"
    )
    func literal() {
        let addresses = Self.selectedAddresses(
            of: ["127.0.0.1:7"], isName: false, machine: ["10.0.0.1:0"], routes: ["10.0.0.1:0"])
        #expect(addresses == ["127.0.0.1:7"])
    }

    @Test(
        "a specific --listen address replaces the configured address, and a wildcard is added to it"
    )
    func listening() {
        func selected(_ listening: String, _ machine: String = "10.0.0.1:0") -> [String] {
            Self.selectedAddresses(
                of: ["10.0.0.1:7"], isName: false, machine: [machine], routes: [machine],
                listening: listening)
        }
        #expect(selected("10.0.0.9:8") == ["10.0.0.9:8"])
        #expect(selected("0.0.0.0:7") == ["10.0.0.1:7", "0.0.0.0:7"])
        #expect(selected("[::]:7") == ["10.0.0.1:7", "[::]:7"])
        // The configured address belongs to a router, or has a different port.
        #expect(selected("0.0.0.0:7", "172.18.0.2:0") == ["0.0.0.0:7"])
        #expect(selected("0.0.0.0:8") == ["0.0.0.0:8"])
    }
}

@Suite("The source address of datagrams to a peer")
struct SourceAddressSelectorTests {
    private func address(_ host: String) throws -> SocketAddress {
        try #require(SocketAddress(host: host, port: 7))
    }

    @Test(
        "each local address is tried in turn as the source address, until the other peer responds to one"
    )
    func rotation() throws {
        let one = try address("10.0.0.1")
        let other = try address("10.1.0.1")
        let peer = try address("10.1.0.2")
        var origins = SourceAddressSelector([one, other, try address("127.0.1.1")])
        #expect(origins.sourceAddress(for: peer) == one)
        var hasNext = origins.tryNextAddress(for: peer)
        #expect(hasNext)
        #expect(origins.sourceAddress(for: peer) == other)
        hasNext = origins.tryNextAddress(for: peer)
        #expect(hasNext)
        #expect(origins.sourceAddress(for: peer) == one)
        origins.confirm(other, for: peer)
        hasNext = origins.tryNextAddress(for: peer)
        #expect(!hasNext)
        #expect(origins.sourceAddress(for: peer) == other)
    }

    @Test("if a peer listens only on a wildcard address, the kernel chooses the source address")
    func wildcard() throws {
        let peer = try address("10.1.0.2")
        #expect(SourceAddressSelector([.wildcard(.ipv4, port: 7)]).sourceAddress(for: peer) == nil)
        let known = try address("10.0.0.1")
        var origins = SourceAddressSelector([known, .wildcard(.ipv4, port: 7)])
        let hasNext = origins.tryNextAddress(for: peer)
        #expect(!hasNext)
        #expect(origins.sourceAddress(for: peer) == known)
    }
}
