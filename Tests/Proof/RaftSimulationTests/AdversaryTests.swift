import Raft
import RaftServer
import Testing

@testable import RaftSimulation

@Suite("The adversary")
struct AdversaryTests {
    private let addresses = SimulatedAddresses(peers: 3)

    /// The recorded traffic: a heartbeat from each peer to every other peer.
    private var heard: [InFlightPacket] {
        (0..<6).map { number in
            let sender = number % 3
            let receiver = (number % 3 + 1 + number / 3) % 3
            let request = AppendEntries(
                term: Term(3), leader: NodeID(at: sender), previous: .zero, commit: .zero)
            let envelope = Envelope(
                to: NodeID(at: receiver), sequence: UInt64(number),
                message: .appendEntries(request))
            let bytes = SimulationCodec.bytes(of: envelope, from: NodeID(at: sender))
            return InFlightPacket(
                sender: sender, receiver: receiver,
                input: .datagram(IncomingDatagram(bytes, from: addresses[sender])),
                envelope: envelope)
        }
    }

    @Test(
        "the adversary replays, misdirects and mutates, and only exact replays count as genuine")
    func attacks() {
        var adversary = Adversary()
        var generator = SeededGenerator(seed: 5)
        let nothing = adversary.makeAttack(addresses, using: &generator)
        #expect(nothing == nil, "he has heard nothing")
        for flight in heard { adversary.captured.add(flight) }
        let known = Dictionary(
            heard.map { ($0.bytes, ($0.sender, $0.receiver)) }, uniquingKeysWith: { one, _ in one })
        var repeated = 0
        var misdirected = 0
        var changed = 0
        for _ in 0..<900 {
            guard let flight = adversary.makeAttack(addresses, using: &generator) else { continue }
            let isSame = known[flight.bytes].map { $0 == (flight.sender, flight.receiver) }
            #expect((flight.envelope != nil) == (isSame == true))
            switch isSame {
            case true: repeated += 1
            case false: misdirected += 1
            case nil: changed += 1
            }
        }
        // One attack in nine replays. Three misdirect, sometimes to the original receiver.
        #expect(repeated > 90)
        #expect(misdirected > 90)
        #expect(changed > 400)
    }

    @Test("a datagram that went to a former address is genuine if it is forwarded to its addressee")
    func forwarded() {
        var adversary = Adversary()
        var generator = SeededGenerator(seed: 5)
        var astray = heard[0]
        astray.receiver = 2
        adversary.captured.add(astray)
        adversary.captured.add(heard[5])
        let forwarded = (0..<900).compactMap { _ in
            adversary.makeAttack(addresses, using: &generator)
        }
        .filter { $0.bytes == astray.bytes && $0.sender == 0 && $0.receiver == 1 }
        #expect(!forwarded.isEmpty)
        #expect(forwarded.allSatisfy { $0.envelope == astray.envelope })
    }
}
