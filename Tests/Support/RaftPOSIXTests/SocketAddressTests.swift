import Testing

@testable import RaftPOSIX

@Suite("Addresses")
struct SocketAddressTests {
    @Test("the reported host name matches the kernel's host name")
    func ownName() throws {
        let kernelName = try FileUtilities.read("/proc/sys/kernel/hostname", atMost: 256)
        #expect(ThisProcess.hostName.map { Array("\($0)\n".utf8) } == kernelName)
    }

    @Test(
        "an IP address literal is parsed and then printed in its canonical form",
        arguments: [
            ("127.0.0.1", "127.0.0.1:7001"),
            ("0.0.0.0", "0.0.0.0:7001"),
            ("255.254.253.252", "255.254.253.252:7001"),
            ("::1", "[::1]:7001"),
            ("::", "[::]:7001"),
            ("2001:0db8:0:0:0:0:0:1", "[2001:db8::1]:7001"),
            ("fe80::1%7", "[fe80::1%7]:7001"),
            ("fe80::1%lo", "[fe80::1%1]:7001"),
            ("::ffff:192.0.2.9", "192.0.2.9:7001"),
        ])
    func literal(host: String, text: String) {
        #expect(SocketAddress(host: host, port: 7001)?.description == text)
    }

    @Test(
        "an address survives a round trip through a sockaddr",
        arguments: ["10.1.2.3", "2001:db8::1", "fe80::1%7"])
    func handedOver(host: String) throws {
        let address = try #require(SocketAddress(host: host, port: 7_001))
        for family in [SocketAddress.Family.ipv6, address.family] {
            let back = unsafe address.withSystemAddress(for: family) { pointer, _ in
                unsafe SocketAddress(at: pointer)
            }
            #expect(back == address)
        }
    }

    @Test(
        "text that is not an address literal is rejected",
        arguments: [
            "", " ", "localhost", "127.0.0", "127.0.0.256", "127.0.0.1 ", "127.0.0.1:7001", "[::1]",
            ":::", "1::2::3", "fe80::1%", "fe80::1%nosuchinterface", "%1", "127.0.0.1%1",
            "127.0.0.1\0", "::1\0x",
        ])
    func noLiteral(host: String) {
        #expect(SocketAddress(host: host, port: 7001) == nil)
    }

    @Test("an IPv4-mapped IPv6 address equals the plain IPv4 address")
    func mapped() {
        let plain = SocketAddress(host: "10.1.2.3", port: 9)
        #expect(SocketAddress(host: "::ffff:10.1.2.3", port: 9) == plain)
        #expect(SocketAddress(host: "::10.1.2.3", port: 9) != plain)
        #expect(SocketAddress(host: "::ffff:10.1.2.3", port: 10) != plain)
    }

    @Test(
        "only 127.0.0.0/8 and ::1 are loopback addresses",
        arguments: [
            ("127.0.0.1", true), ("127.255.0.9", true), ("::1", true), ("::ffff:127.0.0.1", true),
            ("128.0.0.1", false), ("0.0.0.0", false), ("::", false), ("::2", false),
            ("1::1", false), ("fe80::1", false),
        ])
    func loopback(host: String, isLoopback: Bool) {
        #expect(SocketAddress(host: host, port: 1)?.isLoopback == isLoopback)
    }

    @Test("the wildcard addresses are 0.0.0.0 for IPv4 and :: for IPv6")
    func wildcards() {
        #expect(SocketAddress.wildcard(.ipv4, port: 5).description == "0.0.0.0:5")
        #expect(SocketAddress.wildcard(.ipv6, port: 5).description == "[::]:5")
        #expect(SocketAddress.wildcard(.ipv6, port: 5).isWildcard)
        #expect(!SocketAddress.loopback(.ipv6, port: 5).isWildcard)
        #expect(SocketAddress.loopback(.ipv4, port: 5).withPort(6).description == "127.0.0.1:6")
    }
}

@Suite("Looking up names")
struct ResolveTests {
    @Test("an IP address literal resolves to itself")
    func literal() throws {
        let expected = SocketAddress.loopback(.ipv6, port: 7)
        #expect(try resolve(host: "::1", port: 7) == [expected])
    }

    @Test("localhost resolves to distinct loopback addresses with the given port")
    func localhost() throws {
        let addresses = try resolve(host: "localhost", port: 7)
        #expect(!addresses.isEmpty)
        #expect(addresses.allSatisfy { $0.isLoopback && $0.port == 7 })
        #expect(Set(addresses).count == addresses.count)
    }

    @Test("resolving a malformed host name fails with an error that includes the name")
    func badName() {
        let error = #expect(throws: ResolveError.self) { try resolve(host: "a..b", port: 7) }
        #expect(error?.host == "a..b")
        #expect(error?.description.hasPrefix("a..b: ") == true)
    }

    @Test(
        "a background name lookup gives the same result as a blocking lookup",
        arguments: ["localhost", "127.0.0.9"])
    func backgroundLookup(host: String) throws {
        SignalPipe.ignoreBrokenPipes()
        let lookup = try NameLookup(host: host, port: 7)
        #expect(try waitUntilReadable(lookup.descriptor))
        #expect(try lookup.takeResult()?.get() == resolve(host: host, port: 7))
    }

    @Test("a background name lookup reports the same error as a blocking lookup")
    func backgroundLookupFailure() throws {
        SignalPipe.ignoreBrokenPipes()
        let lookup = try NameLookup(host: "a..b", port: 7)
        #expect(try waitUntilReadable(lookup.descriptor))
        let direct = #expect(throws: ResolveError.self) { try resolve(host: "a..b", port: 7) }
        #expect(lookup.takeResult() == direct.map { .failure($0) })
    }
}
