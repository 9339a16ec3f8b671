internal import Raft

extension Operator {
    /// Injects a fault into one link, or into both directions between two peers.
    mutating func strikeLink(_ kind: FaultKind, _ victim: Int) -> Bool {
        let other = cluster.chance.faults.below(cluster.peers.count)
        guard other != victim else { return false }
        let end = cluster.now + cluster.chance.faults.longTailed(from: 10_000, doublings: 9)
        let flapSpan = cluster.chance.faults.longTailed(from: 5_000, doublings: 6)
        strike(kind, from: victim, to: other, until: end, flapSpan)
        if kind != .oneWayCut { strike(kind, from: other, to: victim, until: end, flapSpan) }
        cluster.trace.add(
            .linkStruck(kind, with: cluster.peers[other].node.id, until: end), by: victim,
            at: cluster.now)
        return true
    }

    private mutating func strike(
        _ kind: FaultKind, from sender: Int, to receiver: Int, until end: TrueTime,
        _ flapSpan: Int64
    ) {
        switch kind {
        case .clog: cluster.network[sender, receiver].cloggedUntil = end
        case .flapping:
            cluster.network[sender, receiver].flapsUntil = end
            cluster.network[sender, receiver].flapSpan = flapSpan
        case .cut, .oneWayCut, .partition: cluster.network[sender, receiver].cutUntil = end
        case .loss, .delay, .duplication, .reordering, .staleReply, .slowDisk, .failingDisk,
            .fullDisk,
            .drift, .pause, .crash, .tornStep, .wipe, .forgottenVote, .forgedRefusal, .transfer,
            .cooldown, .guardCrash, .guardPause, .commandEnd, .signal, .move, .query, .stranger,
            .adversary, .check, .priority, .reload, .hook, .drain,
            .staleConfiguration, .vouch:
            preconditionFailure("\(kind) does nothing to a link")
        }
    }

    /// How a network falls apart.
    private enum Shape: CaseIterable { case halves, isolation, chain, bridge, deafness }

    mutating func strikePartition() -> Bool {
        guard cluster.peers.count > 1 else { return false }
        let end = cluster.now + cluster.chance.faults.longTailed(from: 50_000, doublings: 8)
        let shape = Shape.allCases[cluster.chance.faults.below(Shape.allCases.count)]
        var order = Array(cluster.peers.indices).shuffled(using: &cluster.chance.faults)
        // Often it is the leader that is cut off.
        if let victim = order.firstIndex(of: randomVictim()) { order.swapAt(0, victim) }
        for (one, sender) in order.enumerated() {
            for (other, receiver) in order.enumerated()
            where one != other && !isOpen(shape, one, other) {
                cluster.network[sender, receiver].cutUntil = end
            }
        }
        cluster.trace.add(.partitioned("\(shape)", until: end), by: nil, at: cluster.now)
        return true
    }

    /// Whether the link between the peers at these positions stays open in this shape.
    private func isOpen(_ shape: Shape, _ sender: Int, _ receiver: Int) -> Bool {
        let middle = cluster.peers.count / 2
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
