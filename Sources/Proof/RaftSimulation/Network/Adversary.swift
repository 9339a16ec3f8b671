internal import RaftAuthentication
internal import Raft
internal import RaftServer

/// A simulated attacker on the network who sees every datagram but has no key.
///
/// The attacker replays datagrams, intact or altered, at any later time, to any peer and as any
/// sender.
struct Adversary: Sendable {
    var captured = PacketArchive(capacity: 48)

    private enum Attack: CaseIterable {
        case replay, redirection, reflection, impersonation
        case bitFlip, recombination, truncation, removalOfSignature, composition
    }

    /// Builds a replayed or forged packet from randomly picked captured datagrams.
    ///
    /// The result is `nil` if nothing has been captured, or if a picked datagram is too short to
    /// have a signature. The checker treats the packet as genuine only if a peer really sent
    /// exactly those bytes to this receiver.
    func makeAttackPacket(_ addresses: SimulatedAddresses, using generator: inout SeededGenerator)
        -> InFlightPacket?
    {
        let size = Authenticator.signatureBytes + 1
        guard let packet = pickCapturedPacket(&generator),
            let other = pickCapturedPacket(&generator), packet.bytes.count > size,
            other.bytes.count > size
        else { return nil }
        var bytes = packet.bytes
        var sender = packet.sender
        var receiver = packet.receiver
        switch generator.pick(Attack.allCases) {
        case .replay: return packet
        case .redirection: receiver = other.receiver
        case .reflection: swap(&sender, &receiver)
        case .impersonation: sender = other.sender
        case .bitFlip:
            bytes[generator.number(below: bytes.count)] ^= 1 << UInt8(generator.number(below: 8))
        case .recombination: bytes = Array(bytes.dropLast(size) + other.bytes.suffix(size))
        case .truncation: bytes = Array(bytes.prefix(generator.number(below: bytes.count)))
        case .removalOfSignature: bytes = bytes.dropLast(size) + [UInt8(ascii: "}")]
        case .composition:
            bytes = forgeMessage(packet, &generator)
            if !generator.oneIn(2) { bytes = Array(bytes.dropLast() + other.bytes.suffix(size)) }
        }
        return makePacket(bytes, from: sender, to: receiver, addresses)
    }

    /// Returns the bytes of a forged message that pretends to come from a captured packet's sender.
    ///
    /// The message has either the captured term or the highest possible term.
    private func forgeMessage(_ packet: InFlightPacket, _ generator: inout SeededGenerator)
        -> [UInt8]
    {
        let sender = NodeID(at: packet.sender)
        let term = generator.oneIn(2) ? Term.last : packet.envelope?.message.term ?? .zero
        let messages: [Message] = [
            .appendEntries(
                AppendEntries(term: term, leader: sender, previous: .zero, commit: .zero)),
            .requestVote(
                RequestVote(
                    term: term, candidate: sender, lastLog: .zero, isLeadershipTransfer: true)),
            .requestVoteReply(RequestVote.Reply(term: term, isGranted: true)),
            .timeoutNow(TimeoutNow(term: term, leader: sender, lease: .zero)),
        ]
        let envelope = Envelope(
            to: NodeID(at: packet.receiver), sequence: packet.envelope?.sequence ?? 0,
            message: generator.pick(messages))
        return SimulationCodec.encodeWithoutDigests(envelope, from: sender)
    }

    private func pickCapturedPacket(_ generator: inout SeededGenerator) -> InFlightPacket? {
        let packets =
            generator.oneIn(2) || captured.latest.isEmpty ? captured.first : captured.latest
        return packets.isEmpty ? nil : generator.pick(packets)
    }

    /// Wraps the attacker's bytes in a packet.
    ///
    /// An attack can happen to reproduce a datagram that a peer really sent. The result is then the
    /// original packet, so that the checker does not mistake it for a forgery.
    ///
    /// For example, the attacker may replay a datagram from its sender's new address, or recombine
    /// two copies of one message. The attacker may also forward a datagram from a peer's former
    /// address to the current one.
    private func makePacket(
        _ bytes: [UInt8], from sender: Int, to receiver: Int, _ addresses: SimulatedAddresses
    ) -> InFlightPacket {
        let input = ServerInput.datagram(IncomingDatagram(bytes, from: addresses[sender]))
        let original = (captured.first + captured.latest).first {
            $0.sender == sender && $0.addressee == receiver && $0.bytes == bytes
        }
        guard var original else {
            return InFlightPacket(sender: sender, receiver: receiver, input: input)
        }
        original.receiver = receiver
        original.input = input
        return original
    }
}

/// Keeps the first `capacity` packets and the latest `capacity` packets of a run, so that they can
/// be replayed.
struct PacketArchive: Sendable {
    let capacity: Int

    /// The first packets that were added.
    private(set) var first: [InFlightPacket] = []

    /// A ring buffer of the most recent packets that did not fit into `first`.
    private(set) var latest: [InFlightPacket] = []

    /// The position of the oldest packet in `latest`, which is overwritten next.
    private(set) var next = 0

    var latestInOrder: [InFlightPacket] { Array(latest[next...] + latest[..<next]) }

    mutating func add(_ packet: InFlightPacket) {
        guard first.count >= capacity else { return first.append(packet) }
        guard latest.count >= capacity else { return latest.append(packet) }
        latest[next] = packet
        next = (next + 1) % capacity
    }
}
