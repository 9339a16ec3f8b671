import Raft

/// Assigns dates to a node's instants in every way that the node can distinguish.
///
/// Stored states have no dates. Before each step, every deadline is tried as expired and as
/// pending, and every contact with each relevant age.
struct TimeAbstraction {
    /// The clock of every peer, at every step.
    static let now = Instant(microseconds: 1_000_000_000_000)

    /// The bit that distinguishes the sequence numbers of a peer's incarnations.
    private static let otherIncarnation: UInt64 = 1 << 52

    /// A pending deadline that is near enough to be valid for any timer.
    private static let ahead = now + .milliseconds(1)

    /// The ages of the last contact with the leader, youngest first: one from each interval
    /// that the node can distinguish.
    private let lastContact: [Duration]

    /// The ages that a leader's contact with a follower may have, likewise.
    private let contact: [Duration]

    /// Whether each instant gets its own date even if a shared date would do.
    private let isThorough: Bool

    init(_ timing: Timing, isThorough: Bool) {
        self.isThorough = isThorough
        let least = timing.electionTimeout.lowerBound
        lastContact = timing.isProbing ? [.zero, least / 2, least] : [.zero, least]
        contact = [.zero, least, timing.electionTimeout.upperBound]
    }

    /// The node with all dates forgotten.
    func undated(_ node: RaftNode) -> RaftNode { node.dated { _, _ in Self.now } }

    /// The node with every combination of dates.
    func datings(of node: RaftNode) -> [RaftNode] {
        var uses: [InstantUse] = []
        _ = node.dated { use, instant in
            uses.append(use)
            return instant
        }
        let firsts = uses.indices.map { index in
            isCommon(uses[index]) ? uses.firstIndex(of: uses[index]) ?? index : index
        }
        let choices = uses.indices.map { firsts[$0] == $0 ? dates(uses[$0]) : [.zero] }
        return combinations(choices).map { dates in
            var rest = firsts[...]
            return node.dated { _, instant in rest.popFirst().map { dates[$0] } ?? instant }
        }
    }

    /// Whether all instants with this use share one date.
    ///
    /// The instants of a `stand` are compared as one. A retransmission does not have to arrive,
    /// so sending all of them whenever one is due rules out no behaviour.
    private func isCommon(_ use: InstantUse) -> Bool {
        switch use {
        case .stand, .repetition: !isThorough
        case .deadline, .lastContact, .contact, .request: false
        }
    }

    /// The sequence numbers to try for a message.
    ///
    /// They stand for a request of each relevant age, the oldest possible request, a future
    /// request, and a request from another incarnation of the peer.
    ///
    /// The receiver of a request only echoes its number. A reply to a request from before the
    /// peer lost its disk has a number from another incarnation.
    func sequences(of message: InFlightMessage, to state: PeerState) -> [UInt64] {
        let node = state.node
        guard case .rpc(let rpc, _) = message.content, rpc.isReply else {
            return [node.sequence(at: Self.now)]
        }
        let otherIncarnation = node.sequence(at: Self.now) ^ Self.otherIncarnation
        guard message.incarnation == state.incarnation else { return [otherIncarnation] }
        let ages = node.isLeader ? contact : lastContact
        return ages.map { node.sequence(at: Self.now - $0) } + [
            node.sequence(at: .zero), node.sequence(at: Self.ahead), otherIncarnation,
        ]
    }

    private func dates(_ use: InstantUse) -> [Instant] {
        switch use {
        case .deadline, .stand, .repetition: [Self.now, Self.ahead]
        case .lastContact: lastContact.map { Self.now - $0 }
        case .contact: contact.map { Self.now - $0 }
        case .request: [Self.now]
        }
    }

    private func combinations(_ choices: [[Instant]]) -> [[Instant]] {
        choices.reduce([[]]) { beginnings, choice in
            beginnings.flatMap { beginning in choice.map { beginning + [$0] } }
        }
    }
}
