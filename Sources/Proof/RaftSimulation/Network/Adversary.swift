internal import RaftAuthentication
internal import Raft
internal import RaftServer

/// An attacker on the network who sees every datagram but has no key.
///
/// It replays datagrams, intact or altered, at any later time, to any peer and as any sender.
struct Adversary: Sendable {
    var heard = Archive(capacity: 48)

    private enum Attack: CaseIterable {
        case replay, redirection, reflection, impersonation
        case bitFlip, recombination, truncation, removalOfSignature, composition
    }

    /// Builds an attack datagram, which counts as genuine only if a peer sent those exact bytes to
    /// this receiver.
    func attack(_ addresses: SimulatedAddresses, using chance: inout SeededGenerator) -> Flight? {
        let size = Authenticator.signatureBytes + 1
        guard let flight = pick(&chance), let other = pick(&chance), flight.bytes.count > size,
            other.bytes.count > size
        else { return nil }
        var bytes = flight.bytes
        var sender = flight.sender
        var receiver = flight.receiver
        switch chance.pick(Attack.allCases) {
        case .replay: return flight
        case .redirection: receiver = other.receiver
        case .reflection: swap(&sender, &receiver)
        case .impersonation: sender = other.sender
        case .bitFlip: bytes[chance.below(bytes.count)] ^= 1 << UInt8(chance.below(8))
        case .recombination: bytes = Array(bytes.dropLast(size) + other.bytes.suffix(size))
        case .truncation: bytes = Array(bytes.prefix(chance.below(bytes.count)))
        case .removalOfSignature: bytes = bytes.dropLast(size) + [UInt8(ascii: "}")]
        case .composition:
            bytes = composed(flight, &chance)
            if !chance.oneIn(2) { bytes = Array(bytes.dropLast() + other.bytes.suffix(size)) }
        }
        return forged(bytes, from: sender, to: receiver, addresses)
    }

    /// Invents a message from a datagram's sender, in the highest possible term or the captured
    /// one.
    private func composed(_ flight: Flight, _ chance: inout SeededGenerator) -> [UInt8] {
        let sender = NodeID(at: flight.sender)
        let term = chance.oneIn(2) ? Term.last : flight.envelope?.message.term ?? .zero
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
            to: NodeID(at: flight.receiver), sequence: flight.envelope?.sequence ?? 0,
            message: chance.pick(messages))
        return Wire.bytes(of: envelope, from: sender)
    }

    private func pick(_ chance: inout SeededGenerator) -> Flight? {
        let flights = chance.oneIn(2) || heard.latest.isEmpty ? heard.first : heard.latest
        return flights.isEmpty ? nil : chance.pick(flights)
    }

    /// Returns a forged datagram, or the original if the same bytes were really sent.
    ///
    /// The original can come from its sender's new address. Recombining two copies of one message
    /// also yields an original. So does forwarding a datagram that went to its addressee's former
    /// address.
    private func forged(
        _ bytes: [UInt8], from sender: Int, to receiver: Int, _ addresses: SimulatedAddresses
    ) -> Flight {
        let input = ServerInput.datagram(ArrivedDatagram(bytes, from: addresses[sender]))
        let original = (heard.first + heard.latest).first {
            $0.sender == sender && $0.addressee == receiver && $0.bytes == bytes
        }
        guard var original else { return Flight(sender: sender, receiver: receiver, input: input) }
        original.receiver = receiver
        original.input = input
        return original
    }
}

/// The first and the latest datagrams of a run, `capacity` of each.
struct Archive: Sendable {
    let capacity: Int

    /// `latest` is a ring, whose oldest datagram is at `next`.
    private(set) var first: [Flight] = [], latest: [Flight] = [], next = 0

    var latestInOrder: [Flight] { Array(latest[next...] + latest[..<next]) }

    mutating func keep(_ flight: Flight) {
        guard first.count >= capacity else { return first.append(flight) }
        guard latest.count >= capacity else { return latest.append(flight) }
        latest[next] = flight
        next = (next + 1) % capacity
    }
}
