internal import Raft

extension Operator {
    /// Injects a fault into one link, or into both directions between two peers.
    mutating func strikeLink(_ kind: FaultKind, _ victim: Int) -> Bool {
        let other = chance.below(peers.count)
        guard other != victim else { return false }
        let end = now + randomSpan()
        let flapSpan = chance.longTailed(from: 5_000, doublings: 6)
        for (sender, receiver) in [(victim, other), (other, victim)].prefix(
            kind == .oneWayCut ? 1 : 2)
        {
            if kind == .clog {
                cluster.network[sender, receiver].cloggedUntil = end
            } else if kind == .flapping {
                cluster.network[sender, receiver].flapsUntil = end
                cluster.network[sender, receiver].flapSpan = flapSpan
            } else {
                cluster.network[sender, receiver].cutUntil = end
            }
        }
        cluster.record(.linkStruck(kind, with: NodeID(at: other), until: end), at: victim)
        return true
    }

    /// How a network falls apart.
    private enum Shape: CaseIterable { case halves, isolation, chain, bridge, deafness }

    mutating func strikePartition() {
        let end = now + chance.longTailed(from: 50_000, doublings: 8)
        let shape = chance.pick(Shape.allCases)
        var order = Array(peers.indices).shuffled(using: &chance)
        // Often it is the leader that is cut off.
        if let victim = order.firstIndex(of: randomVictim()) { order.swapAt(0, victim) }
        for (one, sender) in order.enumerated() {
            for (other, receiver) in order.enumerated()
            where one != other && !isOpen(shape, one, other) {
                cluster.network[sender, receiver].cutUntil = end
            }
        }
        cluster.record(.partitioned("\(shape)", until: end))
    }

    /// Whether the link between the peers at these positions stays open in this shape.
    private func isOpen(_ shape: Shape, _ sender: Int, _ receiver: Int) -> Bool {
        let middle = peers.count / 2
        return switch shape {
        case .halves: (sender < middle) == (receiver < middle)
        case .isolation: sender > 0 && receiver > 0
        case .chain: abs(sender - receiver) == 1
        case .bridge:
            sender == middle || receiver == middle || (sender < middle) == (receiver < middle)
        case .deafness: receiver > 0
        }
    }
}
