import Glibc
import RaftPOSIX
import Raft
import RaftConfiguration
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("A machine whose address changes")
struct AddressWatchTests {
    private static func configuration(_ addresses: String...) throws -> ClusterConfiguration {
        let peers = zip(1..., addresses).map { #"{"id":\#($0),"address":"\#($1)"}"# }
        let json = #"{"cluster":"demo","peers":[\#(peers.joined(separator: ","))]}"#
        return try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
    }

    private static func place(_ text: String) throws -> ListenAddresses {
        ListenAddresses([try #require(SocketAddress(text: text))])
    }

    /// The findings of a peer at each of these times, in milliseconds since it last heard another
    /// peer.
    private static func findings(
        _ configuration: ClusterConfiguration, at place: ListenAddresses, _ times: Int64...
    ) -> [AddressWatch.Finding?] {
        var watch = AddressWatch(
            id: NodeID(1), configuration: configuration, listenAddress: nil, currentAddresses: place
        )
        let heard = Instant.now
        return times.map { watch.poll(lastHeard: heard, at: heard + .milliseconds($0)).first }
    }

    // No machine has 240.0.0.1, which is reserved (RFC 1112, §4).
    private static let (here, gone, other) = ("127.0.0.1:7001", "240.0.0.1:7001", "127.0.0.2:7001")

    @Test("After three seconds of silence, a peer finds out that it has another address")
    func moved() throws {
        let findings = Self.findings(
            try Self.configuration(Self.here, Self.other), at: try Self.place(Self.gone),
            2_999, 3_000)
        #expect(findings == [nil, .moved(try Self.place(Self.here))])
    }

    @Test("After a search, a peer waits three seconds before it searches again")
    func pause() throws {
        let findings = Self.findings(
            try Self.configuration(Self.here, Self.other), at: try Self.place(Self.gone),
            3_000, 5_999, 6_000)
        let moved = AddressWatch.Finding.moved(try Self.place(Self.here))
        #expect(findings == [moved, nil, moved])
    }

    @Test("A peer does not move to an address that this machine lacks")
    func foreign() throws {
        let findings = Self.findings(
            try Self.configuration(Self.gone, Self.other), at: try Self.place(Self.here),
            3_000, 3_000)
        #expect(findings == [nil, nil])
    }

    @Test("A peer whose address is gone says so once, and looks again every three seconds")
    func lost() throws {
        let place = try Self.place(Self.gone)
        let findings = Self.findings(
            try Self.configuration(Self.gone, Self.other), at: place,
            3_000, 3_000, 6_000)
        #expect(findings == [.lost(place.addresses[0]), nil, nil])
    }

    @Test("A peer that still has its address stays there, and so does one without other peers")
    func unchanged() throws {
        let here = try Self.place(Self.here)
        let both = try Self.configuration(Self.here, Self.other)
        #expect(Self.findings(both, at: here, 3_000, 3_000) == [nil, nil])
        let alone = try Self.configuration(Self.here)
        #expect(Self.findings(alone, at: try Self.place(Self.gone), 3_000, 3_000) == [nil, nil])
    }

    private static func watch(at place: String) throws -> AddressWatch {
        AddressWatch(
            id: NodeID(1), configuration: try configuration(here), listenAddress: nil,
            currentAddresses: try Self.place(place))
    }

    @Test("A peer that has grown, by its file or by its record, searches at once and after silence")
    func grown() throws {
        let changes: [(inout AddressWatch) throws -> Void] = [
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
            let place = try Self.place(Self.here)
            #expect(findings == [[.needed(place)], [], [.moved(place)]])
        }
    }

    @Test("A reload names a new mistake in the addresses once")
    func mistakes() throws {
        var watch = try Self.watch(at: Self.here)
        let findings = try [Self.other, "[::1]:7001", "[::1]:7001"].map { other in
            watch.updatePeers(from: try Self.configuration(Self.here, other))
            return watch.poll(lastHeard: .now, at: .now)
        }
        let sentence =
            "peer 2 has an IPv6 address and peer 1 has an IPv4 address: they cannot talk to each other"
        #expect(findings == [[], [.misconfigured(sentence)], []])
    }

    @Test("A peer resolves its own name to find its listening address")
    func name() async {
        await #expect(processExitsWith: .success) {
            let signals = try SignalPipe([.terminate])
            let configuration = try Self.configuration("localhost:7001", Self.other)
            var search = try AddressSearch(NodeID(1), of: configuration, listenAddress: nil)
            let outcome = try #require(try search.wait { signals.hasStopSignal() })
            let addresses = outcome.listenAddresses.addresses
            #expect(addresses.allSatisfy { $0.isLoopback && $0.port == 7_001 })
            #expect(outcome.problems == [])
        }
    }

    @Test("A peer does not start without the interface of its address, or of --listen")
    func missingInterface() async {
        await #expect(processExitsWith: .success) {
            let signals = try SignalPipe([.terminate])
            let missing = "[fe80::1%nowhere]:7001"
            for (own, listening) in [
                (missing, nil), (Self.here, try PeerAddress(listeningOn: missing)),
            ] {
                var search = try AddressSearch(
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
