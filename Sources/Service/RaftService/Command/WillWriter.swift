internal import Raft
internal import RaftGuard
internal import RaftServer

/// Writes the leader's will, which its guard sends when the leader is dead.
///
/// It orders the best successor to take over. If the others cannot notice the death sooner, it also
/// orders the next best, a little later.
struct WillWriter: Hashable, Sendable {
    private var written = Subject()
    private var roundTrip = WillWriter.step
    private var term = Term.zero

    /// Everything that a will depends on.
    private struct Subject: Hashable {
        var term: Term?
        var successors: [NodeID] = []
        var freeFrom = Instant.zero
        var roundTrip = Duration.zero
        var addresses: [SocketAddress?] = []
        var signatures: [SigningBasis?] = []
    }

    private static let step = Duration.milliseconds(20)

    /// The latest time for a message: after that, the others have long noticed the death.
    private static let latest = Duration.milliseconds(500)

    /// The longest round trip in this term; it grows in steps, because each causes a new will.
    private mutating func longestRoundTrip(after span: Duration, in term: Term) -> Duration {
        if term != self.term {
            self.term = term
            roundTrip = Self.step
        }
        while roundTrip < span, roundTrip < Self.latest { roundTrip += Self.step }
        return roundTrip
    }

    /// Writes a new will if the last one is outdated; it is empty if this peer does not lead.
    mutating func update<Machine>(for peer: inout RaftServer<Machine>, _ turn: inout ServiceTurn) {
        guard peer.node.isLeader || written.term != nil else { return }
        let subject = subject(of: peer, peer.node, at: turn.now)
        guard subject != written else { return }
        written = subject
        var messages: [Will.Message] = []
        for (successor, address) in zip(subject.successors, subject.addresses) {
            guard let address else { continue }
            messages.append(
                Will.Message(
                    to: Array("\(address)".utf8), after: delays(of: successor, subject),
                    versions: versions(for: successor, subject, by: &peer, at: turn.now)))
        }
        turn.actions.guardOrders.append(.will(Will(messages)))
    }

    /// The node is an argument, because a local constant would copy it in each turn.
    private mutating func subject<Machine>(
        of peer: RaftServer<Machine>, _ node: RaftNode, at now: Instant
    ) -> Subject {
        guard node.isLeader, case let successors = node.successorsAfterDeath(at: now),
            !successors.isEmpty,
            let leaseFreeFrom = node.leaseFreeFrom
        else { return Subject() }
        // If the others probe, they notice the death by themselves as soon as the guard has closed
        // the socket. A second order would only keep the socket open for longer, and could split
        // the votes.
        let told = Array(successors.prefix(node.timing.isProbing ? 1 : 2))
        let roundTrip = told.compactMap { node.roundTrip(to: $0) }.max() ?? Self.latest
        return Subject(
            term: node.durable.term, successors: told, freeFrom: max(leaseFreeFrom, peer.toldUntil),
            roundTrip: longestRoundTrip(after: roundTrip, in: node.durable.term),
            addresses: told.map { peer.endpoint(of: $0, at: now) },
            signatures: told.map { peer.signingBasis(with: $0) })
    }

    /// When to tell a successor after the death; several times, because datagrams get lost.
    ///
    /// The next best successor is told when the best one has certainly won, or has not heard the
    /// order. If both stood for election at the same time, they would split the votes.
    private func delays(of successor: NodeID, _ subject: Subject) -> [Duration] {
        guard successor != subject.successors.first else {
            return [.zero, .milliseconds(5), .milliseconds(15)]
        }
        let start = max(subject.roundTrip * 2, .milliseconds(100))
        return start > Self.latest ? [] : [start, start + .milliseconds(10)]
    }

    /// The versions of the order, the best one first.
    ///
    /// The best one says that no lease is running. It is valid only when every earlier lease has
    /// expired, and when no client can still rely on this leader's lease. The guard itself sees
    /// whether the command has ended.
    private func versions<Machine>(
        for successor: NodeID, _ subject: Subject, by peer: inout RaftServer<Machine>,
        at now: Instant
    ) -> [Will.Version] {
        let left = subject.freeFrom - now
        // The best version is signed last: a successor that has accepted one accepts none that was
        // signed before it, so a better version can still follow a worse one.
        let unknown = peer.order(to: successor, lease: nil, at: now)
            .map { Will.Version($0, needsEnd: false) }
        let running = (left > .zero ? peer.order(to: successor, lease: left, at: now) : nil)
            .map { Will.Version($0, needsEnd: true) }
        let free = peer.order(to: successor, lease: .zero, at: now)
            .map { Will.Version($0, validFrom: subject.freeFrom, needsEnd: true) }
        return [free, running, unknown].compactMap(\.self)
    }
}
