internal import Authentication
internal import Raft
internal import RaftServer

/// An attacker on the network who sees every datagram but has no key.
///
/// It replays datagrams, intact or altered, at any later time, to any peer and as any sender.
struct Adversary: Sendable {
    /// How many of the first datagrams, and how many of the latest, are kept.
    private static let capacity = 48

    private var first: [Flight] = []
    private var latest: [Flight] = []
    private var next = 0

    private enum Attack: CaseIterable {
        case replay, redirection, reflection, impersonation
        case bitFlip, recombination, truncation, removalOfSignature, composition
    }

    /// Captures a datagram.
    mutating func hear(_ flight: Flight) {
        guard first.count >= Self.capacity else { return first.append(flight) }
        if latest.count < Self.capacity {
            latest.append(flight)
        } else {
            latest[next] = flight
            next = (next + 1) % Self.capacity
        }
    }

    /// Builds an attack datagram, which counts as genuine only if a peer sent those exact bytes to
    /// this receiver.
    func attack(
        _ addresses: SimulatedAddresses, using chance: inout SeededGenerator
    ) -> Flight? {
        guard let flight = pick(&chance), let other = pick(&chance) else { return nil }
        guard case .datagram(let heard) = flight.input, case .datagram(let second) = other.input
        else { return nil }
        let (bytes, size) = (heard.bytes, Authenticator.signatureBytes + 1)
        guard bytes.count > size, second.bytes.count > size else { return nil }
        switch Attack.allCases[chance.below(Attack.allCases.count)] {
        case .replay: return flight
        case .redirection:
            return forged(flight, bytes, from: flight.sender, to: other.receiver, addresses)
        case .reflection:
            return forged(flight, bytes, from: flight.receiver, to: flight.sender, addresses)
        case .impersonation:
            return forged(flight, bytes, from: other.sender, to: flight.receiver, addresses)
        case .bitFlip:
            var bytes = bytes
            bytes[chance.below(bytes.count)] ^= 1 << UInt8(chance.below(8))
            return forged(flight, bytes, addresses)
        case .recombination:
            let bytes = bytes.dropLast(size) + second.bytes.suffix(size)
            return forged(flight, Array(bytes), addresses)
        case .truncation:
            return forged(flight, Array(bytes.prefix(chance.below(bytes.count))), addresses)
        case .removalOfSignature:
            return forged(flight, bytes.dropLast(size) + [UInt8(ascii: "}")], addresses)
        case .composition:
            let plain = composed(flight, &chance)
            let signed = plain.dropLast() + second.bytes.suffix(size)
            return forged(flight, chance.below(2) == 0 ? plain : Array(signed), addresses)
        }
    }

    /// Invents a message from a datagram's sender, in the highest possible term or the captured
    /// one.
    private func composed(_ flight: Flight, _ chance: inout SeededGenerator) -> [UInt8] {
        let sender = NodeID(at: flight.sender)
        let term = chance.below(2) == 0 ? Term.last : flight.envelope?.message.term ?? .zero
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
            message: messages[chance.below(messages.count)])
        return Wire.bytes(of: envelope, from: sender)
    }

    private func pick(_ chance: inout SeededGenerator) -> Flight? {
        let heard = chance.below(2) == 0 || latest.isEmpty ? first : latest
        return heard.isEmpty ? nil : heard[chance.below(heard.count)]
    }

    /// Returns a forged datagram, or the original if the same bytes were really sent.
    ///
    /// The original can come from its sender's new address. Recombining two copies of one message
    /// also yields an original. So does forwarding a datagram that went to its addressee's former
    /// address.
    private func forged(
        _ flight: Flight, _ bytes: [UInt8], from sender: Int? = nil, to receiver: Int? = nil,
        _ addresses: SimulatedAddresses
    ) -> Flight {
        let (sender, receiver) = (sender ?? flight.sender, receiver ?? flight.receiver)
        let input = ServerInput.datagram(
            ArrivedDatagram(bytes, from: addresses[sender]))
        let original = (first + latest).first { heard in
            guard case .datagram(let datagram) = heard.input else { return false }
            return heard.sender == sender && heard.addressee == receiver && datagram.bytes == bytes
        }
        guard var original else { return Flight(sender: sender, receiver: receiver, input: input) }
        (original.receiver, original.input) = (receiver, input)
        return original
    }
}

/// The first and the latest replies about votes, kept for redelivery after their receiver restarts.
struct ReplyArchive: Sendable {
    private static let capacity = 8

    private var first: [[Flight]]
    private var latest: [[Flight]]

    init(peers: Int) {
        first = Array(repeating: [], count: peers)
        latest = first
    }

    /// Keeps a copy of a reply that is on its way.
    mutating func keep(_ flight: Flight) {
        let receiver = flight.receiver
        guard first[receiver].count >= Self.capacity else { return first[receiver].append(flight) }
        if latest[receiver].count >= Self.capacity { latest[receiver].removeFirst() }
        latest[receiver].append(flight)
    }

    /// The replies that were kept for a peer: the first that it got, or the latest.
    func replies(for receiver: Int, first wantsFirst: Bool) -> [Flight] {
        wantsFirst ? first[receiver] : latest[receiver]
    }
}
