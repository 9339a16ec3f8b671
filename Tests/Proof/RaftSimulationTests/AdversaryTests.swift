import Raft
import RaftServer
import Testing

@testable import RaftSimulation

@Suite("The simulated network attacker")
struct AdversaryTests {
    private let addresses = SimulatedAddresses(peers: 3)

    /// The recorded traffic: a heartbeat from each peer to every other peer.
    private var capturedPackets: [InFlightPacket] {
        (0..<6).map { number in
            let sender = number % 3
            let receiver = (number % 3 + 1 + number / 3) % 3
            let request = AppendEntries(
                term: Term(3), leader: NodeID(at: sender), previous: .zero, commit: .zero)
            let envelope = Envelope(
                to: NodeID(at: receiver), sequence: UInt64(number),
                message: .appendEntries(request))
            let bytes = SimulationCodec.encodeWithoutDigests(envelope, from: NodeID(at: sender))
            return InFlightPacket(
                sender: sender, receiver: receiver,
                input: .datagram(IncomingDatagram(bytes, from: addresses[sender])),
                envelope: envelope)
        }
    }

    @Test(
        "the simulated attacker replays, misdirects and alters datagrams, and marks only replays as genuine"
    )
    func attacks() {
        var adversary = Adversary()
        var generator = SeededGenerator(seed: 5)
        let nothing = adversary.makeAttackPacket(addresses, using: &generator)
        #expect(nothing == nil, "the attacker has captured nothing yet")
        for packet in capturedPackets { adversary.captured.add(packet) }
        let known = Dictionary(
            capturedPackets.map { ($0.bytes, ($0.sender, $0.receiver)) },
            uniquingKeysWith: { one, _ in one })
        var repeated = 0
        var misdirected = 0
        var changed = 0
        for _ in 0..<900 {
            guard let packet = adversary.makeAttackPacket(addresses, using: &generator) else {
                continue
            }
            let isSame = known[packet.bytes].map { $0 == (packet.sender, packet.receiver) }
            #expect((packet.envelope != nil) == (isSame == true))
            switch isSame {
            case true: repeated += 1
            case false: misdirected += 1
            case nil: changed += 1
            }
        }
        // One attack in nine is a replay. Three in nine pick a new route, which is sometimes the
        // original one.
        #expect(repeated > 90)
        #expect(misdirected > 90)
        #expect(changed > 400)
    }

    @Test(
        "a misaddressed datagram counts as genuine if the attacker forwards it to the intended peer"
    )
    func forwarded() {
        var adversary = Adversary()
        var generator = SeededGenerator(seed: 5)
        var misaddressed = capturedPackets[0]
        misaddressed.receiver = 2
        adversary.captured.add(misaddressed)
        adversary.captured.add(capturedPackets[5])
        let forwarded = (0..<900).compactMap { _ in
            adversary.makeAttackPacket(addresses, using: &generator)
        }
        .filter { $0.bytes == misaddressed.bytes && $0.sender == 0 && $0.receiver == 1 }
        #expect(!forwarded.isEmpty)
        #expect(forwarded.allSatisfy { $0.envelope == misaddressed.envelope })
    }
}
