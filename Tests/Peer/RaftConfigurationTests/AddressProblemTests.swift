import RaftPOSIX
import Raft
import RaftConfiguration
import Testing

@Suite("Addresses that cannot work together")
struct AddressProblemTests {
    /// Returns the problems that are reported for peers at these addresses, resolving host names
    /// with `names`.
    private func problems(
        _ addresses: [String], _ names: [String: [String]] = [:]
    ) throws -> [String] {
        let peers = addresses.enumerated().map { index, address in
            #"{"id":\#(index + 1),"address":"\#(address)"}"#
        }
        let cluster = try configuration(
            #"{"cluster":"a","peers":[\#(peers.joined(separator: ","))]}"#)
        return cluster.addressProblems { peer in
            if let literal = peer.address.literal { return [literal] }
            return (names[peer.address.host] ?? []).compactMap {
                SocketAddress(host: $0, port: peer.address.port)
            }
        }
    }

    @Test(
        "no problem is reported for addresses at which the peers can reach each other",
        arguments: [
            ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"], ["10.0.0.1:1", "10.0.0.2:1"],
            ["[fd00::1]:1", "[fd00::2]:1"], ["127.0.0.1:1"], ["unknown:1", "10.0.0.1:1"],
            ["[fe80::1%1]:1", "[fe80::2%1]:1"],
        ])
    func fine(_ addresses: [String]) throws {
        #expect(try problems(addresses) == [])
    }

    @Test(
        "a peer's loopback address is reported as a problem if other peers are on remote machines"
    )
    func loopback() throws {
        let others = ["10.0.0.2:1", "10.0.0.3:1"]
        let expected = [
            "peer 1 has a loopback address, which peers 2 and 3 on other machines cannot reach"
        ]
        #expect(try problems(["127.0.0.1:1"] + others) == expected)
        #expect(try problems(["db1:1"] + others, ["db1": ["127.0.1.1"]]) == expected)
        #expect(
            try problems(["127.0.0.1:1", "127.0.0.1:2", "10.0.0.3:1"]) == [
                "peers 1 and 2 have loopback addresses, which peer 3 on another machine cannot reach"
            ])
        #expect(try problems(["db1:1"] + others, ["db1": ["127.0.1.1", "10.0.0.1"]]) == [])
    }

    @Test(
        "wildcard, multicast, broadcast and unscoped link-local addresses are reported as unusable for a peer"
    )
    func unusable() throws {
        let words = { (host: String) in
            "peer 1: \(host) is not an address that others can reach; write the machine's own "
                + "address, and listen at \(host) (--listen, or listen: in the library)"
        }
        #expect(try problems(["0.0.0.0:1", "10.0.0.2:1"]) == [words("0.0.0.0")])
        #expect(try problems(["[::]:1", "10.0.0.2:1"]) == [words("::")])
        for host in ["224.0.0.1", "239.1.2.3", "255.255.255.255"] {
            #expect(
                try problems(["\(host):1"]) == [
                    "peer 1: \(host) stands for several machines; write the machine's own address"
                ])
        }
        #expect(try problems(["[ff02::1]:1"]).count == 1)
        #expect(
            try problems(["[fe80::1]:7001"]) == [
                "peer 1: fe80::1 needs its interface: write \"[fe80::1%eth0]:7001\" if that is eth0"
            ])
    }

    @Test(
        "a mix of IPv4 and IPv6 peers is reported, but a host name that resolves to both families is fine"
    )
    func families() throws {
        #expect(
            try problems(["127.0.0.1:1", "127.0.0.1:2", "[::1]:3"]) == [
                "peer 3 has an IPv6 address and peers 1 and 2 have IPv4 addresses: "
                    + "they cannot talk to each other"
            ])
        let both = ["db1": ["fd00::1", "10.0.0.1"]]
        #expect(try problems(["db1:1", "10.0.0.2:1", "10.0.0.3:1"], both) == [])
    }

    @Test(
        "two peers with the same address are reported as a problem, even if their host names differ"
    )
    func shared() throws {
        let names = ["localhost": ["::1", "127.0.0.1"], "loop": ["127.0.0.1"]]
        #expect(
            try problems(["localhost:1", "127.0.0.1:1", "127.0.0.1:3"], names)
                == ["peers 1 and 2 are both 127.0.0.1:1"])
        #expect(
            try problems(["localhost:1", "127.0.0.1:1", "loop:1"], names)
                == ["peers 1, 2 and 3 are all 127.0.0.1:1"])
    }
}
