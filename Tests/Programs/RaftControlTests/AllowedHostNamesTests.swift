import Testing

@testable import RaftControl

@Suite("The host names that raftctl serve accepts")
struct AllowedHostNamesTests {
    private let names = AllowedHostNames(["localhost", "DB1", "raft.example.com."])

    @Test(
        "raftctl serve accepts a request whose Host header is an IP address, an allowed name, or absent",
        arguments: [
            "10.0.0.1", "127.0.0.1", "[::1]", "[fe80::1%25eth0]", "[::ffff:10.0.0.1]", "localhost",
            "LOCALHOST", "db1", "db1.", "raft.example.com", "Raft.Example.COM.", "", nil,
        ])
    func known(host: String?) { #expect(names.allows(host)) }

    @Test(
        "raftctl serve rejects a host name that only resembles an allowed name or an IP address",
        arguments: [
            "evil.example", "evil-localhost", "localhost.evil.example", "db1.evil.example", "db",
            "127.0.0.1.evil.example", "10.0.0.256", "10.0.1", "2130706433", "0x7f.0.0.1",
            "[evil.example]", "[]", "example.com", "db1..", ".",
        ])
    func foreign(host: String) { #expect(!names.allows(host)) }
}
