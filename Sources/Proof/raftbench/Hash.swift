import RaftAuthentication
import RaftPOSIX
import RaftCommandLine
import RaftJSON
import RaftTesting

extension Benchmark {
    static let hash = Benchmark(
        syntax: CommandSyntax(
            "hash", "what keys cost on one core",
            explanation: """
                Measures SHA-256, and how long a heartbeat takes to be signed and verified. No
                peer runs.
                """,
            flags: [.rounds], excluding: [.peers, .raftd], examples: ["raftbench hash"]),
        measure: measureKeys)
}

/// Measures what keys cost: hashing, signing and verifying, in this process and on one core.
private func measureKeys(_ options: Options, _ progress: Progress) throws -> [Report] {
    let (message, datagrams) = ([UInt8](repeating: 0x5a, count: 1 << 23), 1_000)
    var pair = SigningPair()
    var spans = (hashing: [Duration](), signing: [Duration]())
    for round in 0..<options.rounds {
        try progress.show("\(round) of \(options.rounds)")
        spans.hashing.append(Duration { _ = SHA256.digest(of: message) })
        spans.signing.append(Duration { pair.exchange(datagrams) })
    }
    let (hashing, signing) = (Sample(spans.hashing), Sample(spans.signing))
    // Millions of bytes in a second are as many as bytes in a microsecond.
    let rate = { (span: Duration) in UInt64(message.count) / max(1, span.wholeMicroseconds) }
    let nanoseconds = { (span: Duration) in span.wholeMicroseconds * 1_000 / UInt64(datagrams) }
    let lines = [
        "SHA-256: median \(rate(hashing.median)), slowest \(rate(hashing.greatest)),"
            + " fastest \(rate(hashing.least)) MB a second",
        "a heartbeat signed and verified: median \(nanoseconds(signing.median)),"
            + " slowest \(nanoseconds(signing.greatest)), fastest \(nanoseconds(signing.least)) ns",
    ]
    let report = Report(lines: lines) { json in
        json.write(UInt64(options.rounds), "rounds")
        json.write(rate(hashing.median), "megabytesPerSecond")
        json.write(nanoseconds(signing.median), "nanosecondsPerDatagram")
    }
    return [report]
}

/// Two peers with an established session.
private struct SigningPair {
    /// A heartbeat of a small cluster.
    private static let datagram = Array(
        (#"{"v":1,"cluster":"demo","from":1,"to":2,"seq":181818181,"rpc":"AppendEntries","args":"#
            + #"{"term":3,"leaderId":1,"prevLogIndex":0,"prevLogTerm":0,"entries":[],"#
            + #""leaderCommit":0}}"#).utf8)

    private var generator = SystemGenerator()
    private var sender: Authenticator
    private var receiver: Authenticator

    init() {
        let ring = KeyRing([Key(bytes: [UInt8](repeating: 7, count: Key.byteCount))])
        sender = Authenticator(
            id: 1, cluster: "demo", others: [2], ring: ring, unsigned: .refused, using: &generator)
        receiver = Authenticator(
            id: 2, cluster: "demo", others: [1], ring: ring, unsigned: .refused, using: &generator)
        exchange(1)
    }

    /// Signs and verifies this many datagrams, and answers any challenge.
    mutating func exchange(_ count: Int) {
        for _ in 0..<count {
            guard let bytes = sender.sign(Self.datagram, to: 2, at: .zero) else { return }
            for challenge in receive(bytes).replies {
                let again = sender.receive(challenge, from: 2, at: .zero, using: &generator)
                for bytes in again.replies { _ = receive(bytes) }
            }
        }
    }

    private mutating func receive(_ bytes: [UInt8]) -> Reception {
        receiver.receive(bytes, from: 1, at: .zero, using: &generator)
    }
}
