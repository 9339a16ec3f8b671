@testable import RaftAuthentication
import Raft

/// Simulates a few peers and an attacker who sees all their traffic and controls its delivery.
struct AdversaryWorld {
    /// The true sender and receiver of a signed datagram.
    private struct Origin {
        let sender: UInt64
        let receiver: UInt64
        let senderIncarnation: UInt64
        let receiverIncarnation: UInt64
    }

    /// A datagram that the attacker has recorded and can replay.
    private struct Recorded {
        let bytes: [UInt8]
        let sender: UInt64
        let receiver: UInt64
    }

    /// A description of each breach of the security guarantees that has been observed.
    private(set) var violations: [String] = []
    private var generator: SplitMix64
    private var peers: [Peer]
    private var incarnations: [UInt64]
    private var ring = KeyRing(of: 0)
    private var time = 0
    private var sequence = 0
    /// Every datagram ever sent, including last wills.
    private var recorded: [Recorded] = []
    /// The origin of each datagram, keyed by its unpadded bytes.
    private var origins: [[UInt8]: Origin] = [:]
    /// The datagrams and sequence numbers that each incarnation has accepted.
    private var accepted: Set<[UInt8]> = []
    private var acceptedSequences: Set<[UInt64]> = []
    /// The run of the sender whose datagram was last accepted, keyed by the receiver, the
    /// receiver's run, and the sender.
    private var latestIncarnation: [[UInt64]: UInt64] = [:]

    init(seed: UInt64, peers count: UInt64) {
        generator = SplitMix64(seed: seed)
        incarnations = (0..<count).map { seed << 20 | $0 << 16 }
        peers = []
        for id in 1...count {
            peers.append(Peer(id, of: count, incarnation: incarnations[Int(id) - 1]))
        }
    }

    /// Performs a random action of a peer or of the adversary.
    mutating func step() {
        time += Int.random(in: 0...30, using: &generator)
        switch Int.random(in: 0..<20, using: &generator) {
        case 0..<6: send()
        case 6..<10: deliverLatest()
        case 10..<17: attack()
        case 17: signAhead()
        case 18: restart(anyPeer())
        case _: rotate()
        }
    }

    /// Replays a random recorded datagram, possibly mutated or misdirected.
    mutating func attack() {
        guard let recorded = recorded.randomElement(using: &generator) else { return }
        var bytes = recorded.bytes
        var sender = recorded.sender
        var receiver = recorded.receiver
        switch Int.random(in: 0..<8, using: &generator) {
        case 0: swap(&sender, &receiver)
        case 1: receiver = anyPeer()
        case 2:
            sender = anyPeer()
            receiver = anyPeer()
        case 3:
            bytes[Int.random(in: bytes.indices, using: &generator)] ^=
                1
                << UInt8.random(
                    in: 0...7, using: &generator)
        case 4: bytes = recombined(bytes)
        case _: break
        }
        if Bool.random(using: &generator) { bytes += [0x20, 0x0a] }
        deliver(bytes, from: sender, to: receiver)
    }

    /// Replays every recorded datagram at once and delivers the replies.
    mutating func flood() {
        for old in recorded {
            for reply in deliver(old.bytes, from: old.sender, to: old.receiver) {
                deliver(reply.bytes, from: reply.sender, to: reply.receiver)
            }
        }
    }

    /// Sends a new datagram and delivers all resulting datagrams without delay.
    ///
    /// - Returns: The number of deliveries until the datagram was accepted.
    mutating func deliveriesUntilAccepted(
        from sender: UInt64, to receiver: UInt64, after delay: Int = 100
    ) -> Int {
        time += delay
        var waiting = [send(from: sender, to: receiver)]
        let wanted = [receiver, incarnations[Int(receiver) - 1], UInt64(sequence)]
        for deliveries in 1...20 where !waiting.isEmpty {
            let next = waiting.removeFirst()
            waiting += deliver(next.bytes, from: next.sender, to: next.receiver)
            if acceptedSequences.contains(wanted) { return deliveries }
        }
        return 1_000
    }
}

// The actions of the peers.
extension AdversaryWorld {
    private mutating func send() { send(from: anyPeer(), to: anyPeer()) }

    @discardableResult
    private mutating func send(from sender: UInt64, to receiver: UInt64) -> Recorded {
        sequence += 1
        guard sender != receiver else { return Recorded(bytes: [], sender: 0, receiver: 0) }
        let bytes = peers[Int(sender) - 1].sign(
            sequence, to: peers[Int(receiver) - 1], at: time)
        return record(bytes, from: sender, to: receiver)
    }

    private mutating func signAhead() {
        let sender = anyPeer()
        let receiver = anyPeer()
        sequence += 1
        guard sender != receiver,
            let bytes = peers[Int(sender) - 1].signAhead(
                sequence, to: peers[Int(receiver) - 1])
        else { return }
        record(bytes, from: sender, to: receiver)
    }

    /// Restarts a peer with no state and sometimes resets the clock, as a reboot does.
    mutating func restart(_ id: UInt64) {
        incarnations[Int(id) - 1] += 1
        peers[Int(id) - 1] = Peer(
            id, of: UInt64(peers.count), incarnation: incarnations[Int(id) - 1], keys: ring)
        time = Bool.random(using: &generator) ? 0 : time
    }

    /// Performs the next step of a key rotation at all peers.
    private mutating func rotate() {
        let first = ring.keys.count == 1 ? UInt8.random(in: 0...3, using: &generator) : 0
        ring = ring.keys.count == 1 ? KeyRing(ring.keys + [Key(first)]) : KeyRing([ring.keys[1]])
        for index in peers.indices { peers[index].replaceKeys(ring) }
    }

    @discardableResult
    private mutating func record(
        _ bytes: [UInt8], from sender: UInt64, to receiver: UInt64
    ) -> Recorded {
        let new = Recorded(bytes: bytes, sender: sender, receiver: receiver)
        recorded.append(new)
        origins[bytes] = Origin(
            sender: sender, receiver: receiver, senderIncarnation: incarnations[Int(sender) - 1],
            receiverIncarnation: incarnations[Int(receiver) - 1])
        return new
    }

    private mutating func anyPeer() -> UInt64 {
        UInt64.random(in: 1...UInt64(peers.count), using: &generator)
    }
}

// Delivering datagrams and checking the outcome.
extension AdversaryWorld {
    /// Delivers one of the last few datagrams unchanged.
    private mutating func deliverLatest() {
        guard let next = recorded.suffix(3).randomElement(using: &generator) else { return }
        deliver(next.bytes, from: next.sender, to: next.receiver)
    }

    @discardableResult
    private mutating func deliver(
        _ bytes: [UInt8], from sender: UInt64, to receiver: UInt64
    ) -> [Recorded] {
        let outcome = peers[Int(receiver) - 1].receive(bytes, from: sender, at: time)
        check(outcome, of: bytes, from: sender, to: receiver)
        return outcome.replies.map { record($0, from: receiver, to: sender) }
    }

    /// Splices the end of another datagram onto these bytes.
    private mutating func recombined(_ bytes: [UInt8]) -> [UInt8] {
        let other = recorded.randomElement(using: &generator)?.bytes ?? bytes
        let count = [34, 101, 47, 64].randomElement(using: &generator) ?? 34
        return Array(bytes.dropLast(count) + other.suffix(count))
    }

    private mutating func check(
        _ outcome: ReceiveOutcome, of bytes: [UInt8], from sender: UInt64, to receiver: UInt64
    ) {
        switch outcome.result {
        case .accepted: checkAccepted(bytes, from: sender, to: receiver)
        case .acceptedUnsigned: violations.append("accepted without a signature: \(bytes.text)")
        case .challenged:
            if outcome.replies.map(\.count).reduce(0, +) > bytes.count {
                violations.append("a challenge is longer than what it is for")
            }
        case .answeredChallenge, .dropped: break
        }
    }

    private mutating func checkAccepted(
        _ bytes: [UInt8], from sender: UInt64, to receiver: UInt64
    ) {
        let content = Array(bytes.prefix { $0 != 0x20 })
        let incarnation = incarnations[Int(receiver) - 1]
        guard let origin = origins[content] else {
            return violations.append("accepted what nobody signed: \(bytes.text)")
        }
        if origin.sender != sender || origin.receiver != receiver {
            violations.append("accepted from or for another peer: \(bytes.text)")
        }
        if origin.receiverIncarnation != incarnation {
            violations.append("accepted what an earlier incarnation was told: \(bytes.text)")
        }
        let latest = latestIncarnation[[receiver, incarnation, sender]] ?? 0
        if origin.senderIncarnation < latest {
            violations.append("accepted an earlier incarnation after a later one: \(bytes.text)")
        }
        latestIncarnation[[receiver, incarnation, sender]] = origin.senderIncarnation
        if !accepted.insert(content).inserted {
            violations.append("accepted twice: \(bytes.text)")
        }
        let sequenceKey = [receiver, incarnation, UInt64(max(0, number(of: content)))]
        if !acceptedSequences.insert(sequenceKey).inserted {
            violations.append("accepted the same twice in one incarnation: \(bytes.text)")
        }
    }
}

private func number(of datagram: [UInt8]) -> Int { sequence(of: datagram) }
