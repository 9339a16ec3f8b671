import Testing

@testable import RaftAuthentication

/// Checks that sessions stay safe when an attacker controls the network and lacks only the key.
///
/// The property is: "Whatever is accepted was sent by that sender to that receiver in that session
/// of both, at most once".
@Suite("An attacker who controls the network")
struct AdversaryTests {
    #if DEBUG
        static let seeds = UInt64(0)..<60
    #else
        static let seeds = UInt64(0)..<5_000
    #endif

    @Test(
        "under random attacks, a peer accepts only genuine datagrams of the current session, each at most once"
    )
    func safety() {
        for seed in Self.seeds {
            var world = AdversaryWorld(seed: seed, peers: seed % 2 == 0 ? 2 : 3)
            for _ in 0..<150 { world.step() }
            #expect(world.violations == [], "seed \(seed)")
            guard world.violations.isEmpty else { return }
        }
    }

    @Test(
        "after random attacks, a new datagram is accepted within at most one extra round trip",
        .long)
    func recovery() {
        for seed in Self.seeds {
            var world = AdversaryWorld(seed: seed, peers: 2)
            for _ in 0..<60 { world.step() }
            #expect(world.deliveriesUntilAccepted(from: 1, to: 2) <= 3, "seed \(seed)")
            #expect(world.deliveriesUntilAccepted(from: 2, to: 1) <= 3, "seed \(seed)")
            #expect(world.deliveriesUntilAccepted(from: 1, to: 2) == 1, "seed \(seed)")
            #expect(world.deliveriesUntilAccepted(from: 2, to: 1) == 1, "seed \(seed)")
        }
    }

    @Test("replaying all past traffic does not lock out a restarted peer", .long)
    func flood() {
        for seed in Self.seeds.prefix(20) {
            var world = AdversaryWorld(seed: seed, peers: 2)
            for _ in 0..<20 {
                world.restart(1)
                for _ in 0..<10 { world.step() }
            }
            world.restart(1)
            world.flood()
            #expect(world.deliveriesUntilAccepted(from: 1, to: 2, after: 0) == 3, "seed \(seed)")
            #expect(world.violations == [], "seed \(seed)")
        }
    }

    @Test(
        "replayed and forged datagrams do not delay the genuine datagrams of an established session",
        .long)
    func noDisturbance() {
        for seed in Self.seeds {
            var world = AdversaryWorld(seed: seed, peers: 2)
            for _ in 0..<60 { world.step() }
            for (one, other) in [(1, 2), (2, 1), (1, 2), (2, 1)] as [(UInt64, UInt64)] {
                _ = world.deliveriesUntilAccepted(from: one, to: other)
            }
            for round in 0..<20 {
                for _ in 0..<4 { world.attack() }
                let sender: UInt64 = round % 2 == 0 ? 1 : 2
                let receiver: UInt64 = round % 2 == 0 ? 2 : 1
                #expect(
                    world.deliveriesUntilAccepted(from: sender, to: receiver) == 1, "seed \(seed)")
            }
            #expect(world.violations == [], "seed \(seed)")
        }
    }
}
