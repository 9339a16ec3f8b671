import RaftAuthentication
import RaftPOSIX
import Raft
import RaftClient
import RaftConfiguration
import RaftTesting
import RaftWire
import Testing

/// A cluster with signing keys, and an attacker on the network between its peers.
///
/// The attacker captures all traffic and can spoof any peer's address, but has no key.
private final class Attack {
    /// A datagram that appears to come from a peer.
    typealias Forgery = (route: Route, bytes: [UInt8])

    let cluster: Cluster
    let proxy: DatagramProxy

    init() throws {
        cluster = try startedKeyedCluster(3, proxied: true)
        proxy = try #require(cluster.proxy)
    }

    /// All datagrams between the peers so far, including lost ones.
    var captured: [Forgery] { proxy.arrivals.map { ($0.route, $0.bytes) } }

    /// Waits for a leader, and then lets the cluster run for half a second.
    func settle(after term: Term? = nil) throws -> LeaderAndTerm {
        let leadership = try cluster.waitForLeader(after: term)
        try cluster.watchReports(for: .milliseconds(500)) { _ in }
        return leadership
    }

    /// Injects datagrams, and expects that the leader and the term stay the same.
    ///
    /// The datagrams are sent a few at a time, so that no socket buffer overflows.
    func send(_ datagrams: [Forgery], expecting leadership: LeaderAndTerm) throws {
        for start in stride(from: 0, to: datagrams.count, by: 20) {
            for datagram in datagrams[start...].prefix(20) {
                proxy.inject(datagram.bytes, on: datagram.route)
            }
            try cluster.expectUnchanged(leadership, for: .milliseconds(10))
        }
        try cluster.expectUnchanged(leadership, for: .seconds(1))
    }

    /// Forges a message from each peer to each other peer.
    ///
    /// - Returns: Two batches: the unsigned datagrams, and the same datagrams with copied
    ///   signatures.
    func forge(_ message: (Route) -> Message) throws -> [[Forgery]] {
        let codec = DatagramCodec(cluster: cluster.configuration.cluster)
        let routes = cluster.ids.flatMap { from in
            cluster.others(than: from).map { Route(from: from, to: $0) }
        }
        let plain = try routes.map { route -> Forgery in
            let bytes = try codec.encode(
                .peer(
                    from: route.from, to: route.to, sequence: Instant.now.microseconds,
                    message(route)))
            return (route, bytes)
        }
        return [plain, plain.flatMap(withCopiedSignatures)]
    }

    /// Returns copies of the datagram, each with one of the last five signatures that were captured
    /// on its route.
    private func withCopiedSignatures(_ datagram: Forgery) -> [Forgery] {
        let signed = captured.filter { $0.route == datagram.route }.suffix(5)
        return signed.compactMap { other -> Forgery? in
            guard let start = other.bytes.lastIndex(of: UInt8(ascii: ",")) else { return nil }
            return (datagram.route, datagram.bytes.dropLast() + other.bytes[start...])
        }
    }
}

extension RealProcesses {
    @Suite("A network attacker against a cluster with signing keys")
    struct AttackTests {
        @Test(
            "forged AppendEntries, RequestVote and TimeoutNow messages change neither the leader nor the term",
            .long)
        func forged() throws {
            let attack = try Attack()
            let leadership = try attack.settle()
            let last = Term.last
            let forgeries: [(Route) -> Message] = [
                { .appendEntries(Self.heartbeat(of: $0.from, in: last)) },
                { .appendEntries(Self.heartbeat(of: $0.from, in: leadership.term)) },
                { .appendEntries(Self.heartbeat(of: $0.from, in: leadership.term.next)) },
                { _ in .appendEntriesReply(.init(term: last, isSuccess: false, match: nil)) },
                { .requestVote(.init(term: last, candidate: $0.from, lastLog: .zero)) },
                { _ in .requestVoteReply(.init(term: last, isGranted: false)) },
                { .timeoutNow(.init(term: leadership.term, leader: $0.from, lease: .zero)) },
            ]
            for forgery in forgeries {
                for datagrams in try attack.forge(forgery) {
                    try attack.send(datagrams, expecting: leadership)
                }
            }
        }

        private static func heartbeat(of leader: NodeID, in term: Term) -> AppendEntries {
            AppendEntries(term: term, leader: leader, previous: .zero, commit: .zero)
        }

        @Test(
            "signed datagrams that are resent with a flipped bit change neither the leader nor the term"
        )
        func flipped() throws {
            let attack = try Attack()
            let leadership = try attack.settle()
            let changed = attack.captured.suffix(200).map { datagram -> Attack.Forgery in
                var bytes = datagram.bytes
                bytes[Int.random(in: bytes.indices)] ^= 1 << UInt8.random(in: 0...7)
                return (datagram.route, bytes)
            }
            try attack.send(changed, expecting: leadership)
        }

        @Test(
            "replayed datagrams have no effect, even after a failover or a restart of all peers",
            .long)
        func replayed() throws {
            let attack = try Attack()
            let cluster = attack.cluster
            let first = try attack.settle()
            // Replay the datagrams right away, and then also send them back to their senders.
            try attack.send(attack.captured, expecting: first)
            let reflected = attack.captured.suffix(200).map { datagram -> Attack.Forgery in
                (Route(from: datagram.route.to, to: datagram.route.from), datagram.bytes)
            }
            try attack.send(reflected, expecting: first)
            // The dead leader's heartbeats must not prevent an election, and its last will (the
            // last-will datagram that its guard process sends) must work only once.
            try cluster[first.leader].kill()
            let second = try attack.settle(after: first.term)
            #expect(second.term == first.term.next)
            try attack.send(attack.captured, expecting: second)
            try cluster[first.leader].start()
            #expect(try attack.settle() == second)
            try attack.send(attack.captured, expecting: second)
            // Replace all processes whose datagrams were captured.
            for id in cluster.ids { try cluster[id].kill() }
            try cluster.startAll()
            let third = try attack.settle(after: second.term)
            try attack.send(attack.captured, expecting: third)
        }

        @Test("replayed heartbeats of a dead leader do not disturb the failover")
        func replayedDuringFailover() throws {
            let attack = try Attack()
            let cluster = attack.cluster
            let first = try attack.settle()
            let heartbeats = attack.captured.filter { $0.route.from == first.leader }.suffix(60)
            try cluster[first.leader].kill()
            for datagram in heartbeats { attack.proxy.inject(datagram.bytes, on: datagram.route) }
            let second = try cluster.waitForLeader(after: first.term)
            #expect(
                second.term == first.term.next, "\(cluster.peers.map(\.log).joined())")
        }

        @Test(
            "a leadership transfer request is accepted from any address if signed, and ignored if unsigned"
        )
        func transfer() throws {
            let cluster = try startedKeyedCluster(3)
            let old = try cluster.waitForLeader()
            let elsewhere = try #require(SocketAddress(host: "127.88.77.66", port: 0))
            let socket = try UDPSocket(boundTo: elsewhere)
            let codec = DatagramCodec(cluster: cluster.configuration.cluster)
            let request = try codec.encode(.query(.transfer(to: nil), sequence: 1))
            let address = cluster[old.leader].address
            for _ in 1...3 { _ = socket.send(request, to: address) }
            try cluster.expectUnchanged(old, for: .milliseconds(500))
            #expect(try socket.receive(maximumBytes: Limits.datagramBytes) == nil)
            var generator = SystemRandomNumberGenerator()
            let keys = try KeyFile.keys(in: Array(TestKey.old.utf8), mode: 0o600)
            var session = ClientSession(
                with: old.leader.number, cluster: codec.cluster, ring: keys, using: &generator)
            let opening = session.sign(request)
            _ = socket.send(opening, to: address)
            let challenge = try cluster.waitForCondition("a challenge", upTo: .seconds(5)) { _ in
                try socket.receive(maximumBytes: Limits.datagramBytes)
            }
            #expect(session.receive(challenge.bytes) == .challenged)
            try cluster.expectUnchanged(old, for: .milliseconds(200))
            _ = socket.send(session.sign(request), to: address)
            let new = try cluster.waitForLeader(after: old.term)
            #expect(new.leader != old.leader)
            // The request was signed for the old leader, and no peer may accept a replay of it.
            for id in cluster.ids { _ = socket.send(opening, to: cluster[id].address) }
            try cluster.expectUnchanged(new, for: .milliseconds(500))
        }

        @Test("raftctl transfer succeeds with the key, and changes nothing without it")
        func control() throws {
            let cluster = try startedKeyedCluster(3)
            let old = try cluster.waitForLeader()
            let lines = cluster.directory.read("cluster.json").split(separator: "\n")
            let plain = try cluster.directory.write(
                lines.filter { !$0.contains("keyFile") }.joined(separator: "\n"), to: "plain.json")
            let without = try CompletedProgram(raftctl, ["transfer", "--config", plain])
            #expect(without.exit == .status(1))
            #expect(without.error.contains("did not answer"))
            try cluster.expectUnchanged(old, for: .milliseconds(300))
            let with = try CompletedProgram(
                raftctl, ["transfer", "--config", cluster.configurationPath, "--timeout", "5000"])
            #expect(with.exit == .status(0), "\(with.error)")
            #expect(try cluster.waitForLeader(after: old.term).leader != old.leader)
        }
    }
}
