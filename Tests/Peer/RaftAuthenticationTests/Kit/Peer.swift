import Testing

@testable import RaftAuthentication
import Raft

/// A simulated peer that signs and verifies datagrams, with its own seeded random number generator.
///
/// An *incarnation* is one run of the peer's process. A test restarts a peer by creating it again
/// with a higher incarnation.
struct Peer {
    let id: UInt64
    private(set) var authenticator: Authenticator
    private var generator: SplitMix64

    /// A peer in a cluster with the ids `1...count`.
    init(
        _ id: UInt64, of count: UInt64 = 2, incarnation: UInt64 = 0, keys: KeyRing = KeyRing(of: 0),
        unsigned: UnsignedDatagramPolicy = .refused, cluster: String = "demo"
    ) {
        self.id = id
        generator = SplitMix64(seed: incarnation << 8 | id)
        authenticator = Authenticator(
            id: id, cluster: cluster, others: (1...count).filter { $0 != id }, ring: keys,
            unsigned: unsigned, using: &generator)
    }

    mutating func sign(_ sequence: Int, to peer: Peer, at time: Int = 0) -> [UInt8] {
        authenticator.signDatagram(
            datagram(sequence, from: id, to: peer.id), to: peer.id, at: .milliseconds(time)) ?? []
    }

    mutating func signAhead(_ sequence: Int, to peer: Peer) -> [UInt8]? {
        authenticator.signInAdvance(datagram(sequence, from: id, to: peer.id), to: peer.id)
    }

    mutating func receive(_ bytes: [UInt8], from id: UInt64, at time: Int = 0) -> ReceiveOutcome {
        authenticator.receiveDatagram(bytes, from: id, at: .milliseconds(time), using: &generator)
    }

    mutating func receive(_ bytes: [UInt8], from peer: Peer, at time: Int = 0) -> ReceiveOutcome {
        receive(bytes, from: peer.id, at: time)
    }

    mutating func replaceKeys(_ ring: KeyRing) {
        authenticator.replaceKeys(ring, using: &generator)
    }

    mutating func receive(query: [UInt8], at time: Int = 0) -> QueryAuthenticationResult {
        authenticator.receive(query: query, at: .milliseconds(time))
    }

    mutating func challenge(_ sender: QuerySender, at time: Int = 0) -> [UInt8]? {
        authenticator.issueChallenge(sender, at: .milliseconds(time), using: &generator)
    }
}

/// Relays datagrams between two peers until neither has more to send.
///
/// - Returns: The `seq` of each accepted datagram, and the number of datagrams relayed.
func exchange(
    _ first: [UInt8], from one: inout Peer, to other: inout Peer, at time: Int = 0
) -> (accepted: [Int], deliveries: Int) {
    var accepted: [Int] = []
    var deliveries = 0
    var waiting = [(bytes: first, isToOther: true)]
    while !waiting.isEmpty, deliveries < 20 {
        let (bytes, isToOther) = waiting.removeFirst()
        let outcome =
            isToOther
            ? other.receive(bytes, from: one.id, at: time)
            : one.receive(bytes, from: other.id, at: time)
        deliveries += 1
        if outcome.result == .accepted { accepted.append(sequence(of: bytes)) }
        waiting += outcome.replies.map { ($0, !isToOther) }
    }
    return (accepted, deliveries)
}

extension ReceiveOutcome {
    /// The reply if there is exactly one; otherwise empty.
    var reply: [UInt8] { replies.count == 1 ? replies[0] : [] }
}

/// Establishes a session between two peers in both directions.
func establishSession(_ one: inout Peer, _ other: inout Peer, at time: Int = 0) {
    let there = exchange(one.sign(900_001, to: other), from: &one, to: &other, at: time)
    let back = exchange(other.sign(900_002, to: one), from: &other, to: &one, at: time)
    #expect(there.accepted == [900_001])
    #expect(back.accepted == [900_002])
}

/// The `seq` of a datagram.
func sequence(of bytes: [UInt8]) -> Int {
    let text = bytes.text
    guard let start = text.firstRange(of: #""seq":"#)?.upperBound else { return -1 }
    return Int(text[start...].prefix { $0.isNumber }) ?? -1
}
