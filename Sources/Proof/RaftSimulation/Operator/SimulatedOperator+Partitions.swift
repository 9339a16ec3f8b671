internal import Raft

extension SimulatedOperator {
    /// Injects a fault into the link between `victim` and a random peer, and returns `false` if
    /// that peer happens to be `victim` itself.
    ///
    /// Every kind of fault except `oneWayCut` affects both directions.
    mutating func injectLinkFault(_ kind: FaultKind, at victim: Int) -> Bool {
        let other = generator.number(below: peers.count)
        guard other != victim else { return false }
        let end = now + randomFaultDuration()
        let flapInterval = generator.longTailedNumber(from: 5_000, doublings: 6)
        var directions = [(victim, other)]
        if kind != .oneWayCut { directions.append((other, victim)) }
        for (sender, receiver) in directions {
            if kind == .clog {
                cluster.network[sender, receiver].cloggedUntil = end
            } else if kind == .flapping {
                cluster.network[sender, receiver].flapsUntil = end
                cluster.network[sender, receiver].flapInterval = flapInterval
            } else {
                cluster.network[sender, receiver].cutUntil = end
            }
        }
        cluster.record(.linkFault(kind, with: NodeID(at: other), until: end), at: victim)
        return true
    }

    /// The pattern of links that a network partition cuts.
    ///
    /// The names of the cases appear in the trace.
    private enum PartitionShape: CaseIterable { case halves, isolation, chain, bridge, deafness }

    mutating func injectPartition() {
        let end = now + generator.longTailedNumber(from: 50_000, doublings: 8)
        let shape = generator.pick(PartitionShape.allCases)
        var order = Array(peers.indices).shuffled(using: &generator)
        // The first position is the one that is cut off, and it often goes to the leader.
        if let victim = order.firstIndex(of: randomVictim()) { order.swapAt(0, victim) }
        for (one, sender) in order.enumerated() {
            for (other, receiver) in order.enumerated()
            where one != other && !isOpen(shape, one, other) {
                cluster.network[sender, receiver].cutUntil = end
            }
        }
        cluster.record(.partitioned("\(shape)", until: end))
    }

    /// Returns whether a partition of this shape leaves the link between two peers open.
    ///
    /// `sender` and `receiver` are positions in the shuffled order of the peers.
    private func isOpen(_ shape: PartitionShape, _ sender: Int, _ receiver: Int) -> Bool {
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
