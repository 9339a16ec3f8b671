import Glibc
import RaftPOSIX
import Raft
import RaftConfiguration
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("Following changes of the machine's address")
struct ListenAddressWatchTests {
    private static func configuration(_ addresses: String...) throws -> ClusterConfiguration {
        let peers = zip(1..., addresses).map { #"{"id":\#($0),"address":"\#($1)"}"# }
        let json = #"{"cluster":"demo","peers":[\#(peers.joined(separator: ","))]}"#
        return try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
    }

    private static func listenAddresses(_ text: String) throws -> ListenAddresses {
        ListenAddresses([try #require(SocketAddress(text: text))])
    }

    /// Polls an address watch at each of these times, and returns its findings.
    ///
    /// The times are in milliseconds since the peer last heard from another peer.
    private static func findings(
        _ configuration: ClusterConfiguration, at addresses: ListenAddresses, _ times: Int64...
    ) -> [ListenAddressWatch.ListenAddressEvent?] {
        var watch = ListenAddressWatch(
            id: NodeID(1), configuration: configuration, listenAddress: nil,
            currentAddresses: addresses
        )
        let heard = Instant.now
        return times.map { watch.poll(lastHeard: heard, at: heard + .milliseconds($0)).first }
    }

    // No machine has 240.0.0.1, which is reserved (RFC 1112, §4).
    private static let gone = "240.0.0.1:7001"
    private static let here = "127.0.0.1:7001"
    private static let other = "127.0.0.2:7001"

    @Test(
        "a peer notices that its own IP address has changed after three seconds without any message"
    )
    func moved() throws {
        let findings = Self.findings(
            try Self.configuration(Self.here, Self.other), at: try Self.listenAddresses(Self.gone),
            2_999, 3_000)
        #expect(findings == [nil, .moved(try Self.listenAddresses(Self.here))])
    }

    @Test("an isolated peer checks for a change of its own address only once every three seconds")
    func searchInterval() throws {
        let findings = Self.findings(
            try Self.configuration(Self.here, Self.other), at: try Self.listenAddresses(Self.gone),
            3_000, 5_999, 6_000)
        let moved = ListenAddressWatch.ListenAddressEvent.moved(try Self.listenAddresses(Self.here))
        #expect(findings == [moved, nil, moved])
    }

    @Test("a peer does not start listening on an address that its machine does not have")
    func foreign() throws {
        let findings = Self.findings(
            try Self.configuration(Self.gone, Self.other), at: try Self.listenAddresses(Self.here),
            3_000, 3_000)
        #expect(findings == [nil, nil])
    }

    @Test("a peer whose address was removed from the machine reports the loss only once")
    func lost() throws {
        let current = try Self.listenAddresses(Self.gone)
        let findings = Self.findings(
            try Self.configuration(Self.gone, Self.other), at: current,
            3_000, 3_000, 6_000)
        #expect(findings == [.lost(current.addresses[0]), nil, nil])
    }

    @Test(
        "a peer keeps its listen address while that address exists, and always in a single-peer cluster"
    )
    func unchanged() throws {
        let here = try Self.listenAddresses(Self.here)
        let both = try Self.configuration(Self.here, Self.other)
        #expect(Self.findings(both, at: here, 3_000, 3_000) == [nil, nil])
        let alone = try Self.configuration(Self.here)
        #expect(
            Self.findings(alone, at: try Self.listenAddresses(Self.gone), 3_000, 3_000) == [
                nil, nil,
            ])
    }

    private static func watch(at address: String) throws -> ListenAddressWatch {
        ListenAddressWatch(
            id: NodeID(1), configuration: try configuration(here), listenAddress: nil,
            currentAddresses: try Self.listenAddresses(address))
    }

    @Test("a peer rechecks its listen addresses as soon as the cluster gains a member")
    func grown() throws {
        let changes: [(inout ListenAddressWatch) throws -> Void] = [
            { $0.updatePeers(from: try Self.configuration(Self.here, Self.other)) },
            { $0.updatePeers(recorded: [try PeerAddress(Self.other)]) },
            // The peer keeps its own address until a restart.
            { $0.updatePeers(from: try Self.configuration("127.0.0.1:7002", Self.other)) },
        ]
        for change in changes {
            var watch = try Self.watch(at: Self.gone)
            let now = Instant.now
            try change(&watch)
            let findings = [0, 0, 3].map { watch.poll(lastHeard: now, at: now + .seconds($0)) }
            let addresses = try Self.listenAddresses(Self.here)
            #expect(findings == [[.needed(addresses)], [], [.moved(addresses)]])
        }
    }

    @Test(
        "an IPv4/IPv6 mismatch in a reloaded cluster file is reported only once"
    )
    func newProblem() throws {
        var watch = try Self.watch(at: Self.here)
        let findings = try [Self.other, "[::1]:7001", "[::1]:7001"].map { other in
            watch.updatePeers(from: try Self.configuration(Self.here, other))
            return watch.poll(lastHeard: .now, at: .now)
        }
        let sentence =
            "peer 2 has an IPv6 address and peer 1 has an IPv4 address: they cannot talk to each other"
        #expect(findings == [[], [.misconfigured(sentence)], []])
    }

    @Test("a peer resolves its own host name to find its listen address")
    func name() async {
        await #expect(processExitsWith: .success) {
            let signals = try SignalPipe([.terminate])
            let configuration = try Self.configuration("localhost:7001", Self.other)
            var search = try ListenAddressSearch(NodeID(1), of: configuration, listenAddress: nil)
            let outcome = try #require(try search.wait { signals.hasStopSignal() })
            let addresses = outcome.listenAddresses.addresses
            #expect(addresses.allSatisfy { $0.isLoopback && $0.port == 7_001 })
            #expect(outcome.problems == [])
        }
    }

    @Test("a peer does not start if its own address or --listen names a missing network interface")
    func missingInterface() async {
        await #expect(processExitsWith: .success) {
            let signals = try SignalPipe([.terminate])
            let missing = "[fe80::1%nowhere]:7001"
            for (own, listening) in [
                (missing, nil), (Self.here, try PeerAddress(listeningOn: missing)),
            ] {
                var search = try ListenAddressSearch(
                    NodeID(1), of: try Self.configuration(own, Self.other), listenAddress: listening
                )
                do throws(HostFailure) {
                    _ = try search.wait { signals.hasStopSignal() }
                    exit(1)
                } catch {
                    #expect("\(error)".hasPrefix("cannot listen at fe80::1%nowhere: "))
                }
            }
        }
    }
}

extension ListenAddressWatch {
    /// Starts a search if one is due, waits for its end, and returns its findings.
    fileprivate mutating func poll(lastHeard: Instant, at now: Instant) -> [ListenAddressEvent] {
        startSearchIfDue(lastHeard: lastHeard, at: now)
        guard let descriptor = search?.descriptor else { return [] }
        _ = try? Poll.wait(for: [descriptor], until: .now + .seconds(60))
        return finishSearch(lastHeard: lastHeard, at: now)
    }
}
