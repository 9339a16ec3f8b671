import RaftAuthentication
import Raft
import RaftWire
import Testing

@testable import RaftServer

/// A server under attack: peer 1 has keys and follows peer 2, while an eavesdropper replays mutated
/// copies of the traffic.
private struct FuzzedServer {
    private(set) var server: RigServer
    private(set) var received = 0
    private(set) var answered = 0
    /// The recorded datagrams and their sources.
    private var tape: [(source: SocketAddress, bytes: [UInt8])] = []
    private var leader: Authenticator
    private var client: ClientSession
    private var generator: SplitMix64
    private var now = Instant.zero + .seconds(1_000)
    private var sequence: UInt64 = 0

    private static let client = SocketAddress(.ipv4(0x0A00_0063), port: 4_000)

    init(seed: UInt64) {
        var generator = SplitMix64(seed: seed)
        server = EmbeddedServer(
            RaftServer(
                Rig.settings(keys: KeySettings(.test(1))), restoring: Rig.voter, at: now,
                using: &generator))
        leader = Authenticator(
            id: 2, cluster: "demo", others: [1, 3], ring: .test(1), unsigned: .refused,
            using: &generator)
        client = ClientSession(with: 1, cluster: "demo", ring: .test(1), using: &generator)
        self.generator = generator
        for _ in 0..<5 { lead() }
        ask()
    }

    /// The state that only a key holder may change.
    var guarded: [String] {
        [
            "\(server.node.durable)", "\(server.node.leader as NodeID?)",
            "\(server.node.isLeader)",
        ]
    }

    /// A rough measure of the server's size in memory.
    var approximateSize: Int {
        var text = ""
        dump(server, to: &text)
        return text.utf8.count
    }

    /// Feeds an input to the server and returns the datagrams that it sends.
    private mutating func feed(_ input: ServerInput) -> [OutgoingDatagram] {
        let output = server.runStep([.peer(input)], at: now, using: &generator)
        let requests = output.immediateDatagrams
        let actions = output.actions
        guard let change = output.durableChange else { return requests + actions.datagrams }
        return requests + actions.datagrams + feed(.event(.persisted(change)))
    }

    private mutating func deliver(_ bytes: [UInt8], from source: SocketAddress)
        -> [OutgoingDatagram]
    {
        tape.append((source, bytes))
        if tape.count > 64 { tape.removeFirst() }
        return feed(.datagram(IncomingDatagram(bytes, from: source)))
    }

    /// Sends a heartbeat from the leader and delivers all resulting datagrams.
    mutating func lead() {
        sequence += 1
        let message = Message.appendEntries(
            AppendEntries(
                term: Term(5), leader: NodeID(2), previous: .zero, commit: .zero, cause: .timeout))
        let datagram = Datagram.peer(
            from: NodeID(2), to: NodeID(1), sequence: sequence, message,
            configuration: Rig.settings().advertisedConfiguration(of: 2))
        let bytes = (try? Rig.codec.encode(datagram)) ?? []
        var waiting = leader.signDatagram(bytes, to: 1, at: now - .zero).map { [$0] } ?? []
        while !waiting.isEmpty {
            for sent in deliver(waiting.removeFirst(), from: Rig.endpoint(2)) {
                let reception = leader.receiveDatagram(
                    sent.bytes, from: 1, at: now - .zero, using: &generator)
                waiting += reception.replies
            }
        }
    }

    /// Sends signed and unsigned client queries.
    private mutating func ask() {
        let queries: [Query] = [
            .state, .leaderChanges(after: 0), .metrics(after: 0), .transfer(to: nil),
        ]
        for query in queries {
            let bytes = (try? Rig.codec.encode(.query(query, sequence: 9))) ?? []
            for bytes in [bytes, client.sign(bytes)] {
                for sent in deliver(bytes, from: Self.client) { _ = client.receive(sent.bytes) }
            }
        }
    }

    /// Sends `count` mutated datagrams, interleaved with real heartbeats.
    mutating func attack(_ count: Int) {
        for number in 0..<count {
            now = now + .microseconds(500)
            if number.isMultiple(of: 100) { lead() }
            guard var heard = tape.randomElement(using: &generator) else { return }
            for _ in 0...Int.random(in: 0..<3, using: &generator) { mutate(&heard.bytes) }
            let source = [heard.source, Rig.endpoint(2), Rig.endpoint(3), Self.client]
                .randomElement(using: &generator)
            let sent = feed(
                .datagram(
                    IncomingDatagram(
                        Array(heard.bytes.prefix(1_200)), from: source ?? heard.source)))
            received += heard.bytes.count
            answered += sent.reduce(0) { $0 + $1.bytes.count }
            if number.isMultiple(of: 10) { _ = feed(.tick) }
        }
    }

    private mutating func mutate(_ bytes: inout [UInt8]) {
        guard let index = bytes.indices.randomElement(using: &generator) else { return }
        let end = min(bytes.count, index + Int.random(in: 0...40, using: &generator))
        switch Int.random(in: 0..<8, using: &generator) {
        case 0: bytes[index] = UInt8.random(in: .min ... .max, using: &generator)
        case 1: bytes[index] ^= 1 << UInt8.random(in: 0..<8, using: &generator)
        case 2: bytes.removeSubrange(index..<end)
        case 3: bytes.insert(contentsOf: bytes[index..<end], at: index)
        case 4: bytes.append(contentsOf: bytes[index..<end])
        case 5: bytes.removeLast(bytes.count - index)
        case 6: exchangeSignatures(of: &bytes)
        case _: changeSignature(of: &bytes)
        }
    }

    /// Swaps in the signature of another recorded datagram.
    private mutating func exchangeSignatures(of bytes: inout [UInt8]) {
        let size = Authenticator.signatureBytes
        guard let other = tape.randomElement(using: &generator)?.bytes, other.count > size,
            bytes.count > size
        else { return }
        bytes.replaceSubrange(bytes.count - size..<bytes.count, with: other.suffix(size))
    }

    /// Changes one character of the signature.
    private mutating func changeSignature(of bytes: inout [UInt8]) {
        let start = max(0, bytes.count - Authenticator.signatureBytes)
        guard let index = (start..<bytes.count).randomElement(using: &generator) else { return }
        bytes[index] = Array("0123456789abcdefs.c\"".utf8).randomElement(using: &generator) ?? 0
    }
}

@Suite("Fuzzing unauthenticated input")
struct FuzzTests {
    #if DEBUG
        static let count = 10_000
    #else
        static let count = 1_000_000
    #endif

    @Test(
        "mutated datagrams do not crash a peer, change its state or cause unbounded memory growth")
    func mutated() {
        var fuzzed = FuzzedServer(seed: 1)
        fuzzed.attack(Self.count / 10)
        let before = (fuzzed.guarded, extent: fuzzed.approximateSize)
        fuzzed.attack(Self.count * 9 / 10)
        #expect(fuzzed.guarded == before.0)
        // The server keeps its last few datagrams to each peer, and a summary of the rest.
        #expect(fuzzed.approximateSize < 2 * before.extent, "it was \(before.extent)")
        #expect(fuzzed.answered < fuzzed.received)
        let refused = fuzzed.server.prometheus(at: .zero + .seconds(2_000)).lines.filter {
            $0.hasPrefix("raft_datagrams_dropped_total") && !$0.hasSuffix(" 0")
        }
        // The fuzzer must have triggered each of these checks.
        for reason in [DropReason.unauthenticated, .replayed, .malformed] {
            #expect(refused.contains { $0.contains("\"\(reason.rawValue)\"") }, "\(refused)")
        }
    }
}
