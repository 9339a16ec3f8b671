import RaftHTTPSockets
import RaftPOSIX
import Testing

@testable import RaftHTTP

@Suite("Identifying clients by their addresses")
struct ClientTests {
    private func client(_ address: String) throws -> ClientIdentity {
        let address = try #require(SocketAddress(host: address, port: 0))
        return ClientIdentity(address.host)
    }

    @Test(
        "clients are identified by IP address, and IPv6 clients other than link-local ones are grouped by /64",
        arguments: [
            ("10.0.0.1", "10.0.0.1", true), ("10.0.0.1", "10.0.0.2", false),
            ("::ffff:10.0.0.1", "10.0.0.1", true),
            ("2001:db8:1:2::1", "2001:db8:1:2:ffff:ffff:ffff:ffff", true),
            ("2001:db8:1:2::1", "2001:db8:1:3::1", false), ("fe80::1", "fe80::2", false),
            ("fe80::1", "fe80::1", true), ("febf::1", "febf::2", false),
            ("fec0::1", "fec0::2", true),
        ])
    func clients(one: String, other: String, areOne: Bool) throws {
        let first = try client(one)
        let second = try client(other)
        #expect((first.network == second.network) == areOne)
        #expect((first == second) == (areOne && !one.hasPrefix("2001:") && !one.hasPrefix("fec0:")))
    }
}
