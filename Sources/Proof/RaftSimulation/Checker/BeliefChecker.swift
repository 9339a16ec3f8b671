internal import Raft
internal import RaftServer

/// Checks that a peer accepts only messages sent to it by a peer with the same configuration.
///
/// With keys, a message must also be meant for the receiver's current incarnation. It is accepted
/// at most once, and never after a message from a later incarnation of the sender.
struct BeliefChecker: Sendable {
    private let hasKeys: Bool

    /// The id of each machine, and whether it accepts only signed datagrams; by default, as the first.
    private var machines: [Int: (id: NodeID, hasKeys: Bool)] = [:]

    private var believed: Set<Int> = []

    /// By receiver and sender, the sender's latest incarnation from which a message was accepted.
    private var incarnations: [Int: [Int: Int]] = [:]

    /// The incarnations in which each peer had a stale configuration.
    private var staleIncarnations: [Int: Set<Int>] = [:]

    init(hasKeys: Bool) { self.hasKeys = hasKeys }

    /// Checks the events that a datagram caused against the message that was sent.
    mutating func note(_ events: [Event], of index: Int, in incarnation: Int, from flight: Flight)
        -> [String]
    {
        guard case .datagram = flight.input else { return [] }
        var broken: [String] = []
        if flight.sender < 0, !events.isEmpty {
            broken.append("it acts on a stranger's datagram")
        }
        for case .received(let message, let sender, let sequence) in events {
            let said = Envelope(
                to: machines[index]?.id ?? NodeID(at: index), sequence: sequence,
                message: message.unjoined(to: flight.envelope?.message))
            guard sender == flight.senderID ?? NodeID(at: flight.sender), said == flight.envelope
            else {
                broken.append("it accepts a message that peer \(sender) did not send to it")
                continue
            }
            if isStale(index, in: incarnation)
                != isStale(flight.sender, in: flight.senderIncarnation)
            {
                broken.append(
                    "it accepts a message from peer \(sender), whose configuration differs")
            }
            if machines[index]?.hasKeys ?? hasKeys {
                broken += noteSigned(flight, of: index, in: incarnation)
            }
        }
        return broken
    }

    private func isStale(_ index: Int, in incarnation: Int) -> Bool {
        staleIncarnations[index]?.contains(incarnation) == true
    }

    private mutating func noteSigned(_ flight: Flight, of index: Int, in incarnation: Int)
        -> [String]
    {
        let sender = flight.sender
        let latest = incarnations[index]?[flight.sender] ?? 0
        var broken: [String] = []
        if !believed.insert(flight.serial).inserted { broken.append("it accepts a datagram twice") }
        if flight.receiverIncarnation != incarnation {
            broken.append("it accepts a datagram that was sent before it restarted")
        }
        if flight.senderIncarnation < latest {
            broken.append(
                "it accepts a datagram from an earlier incarnation of peer \(NodeID(at: sender)) after a later one"
            )
        }
        incarnations[index, default: [:]][sender] = max(latest, flight.senderIncarnation)
        return broken
    }

    mutating func note(_ id: NodeID, _ keys: SimulatedFile.Keys, of index: Int) {
        machines[index] = (id, keys == .required || keys == .foreign)
    }

    /// Records the start of a peer, which has forgotten the other peers' incarnations.
    mutating func noteStart(of index: Int, in incarnation: Int, isStale: Bool) {
        if isStale { staleIncarnations[index, default: []].insert(incarnation) }
        incarnations[index] = nil
    }
}

extension Message {
    /// The last of several requests that a follower has joined, if that began where `sent` begins.
    fileprivate func unjoined(to sent: Message?) -> Message {
        guard case .appendEntries(let joined) = self, case .appendEntries(let sent)? = sent,
            let place = joined.entries.firstIndex(where: { $0.position == sent.previous })
        else { return self }
        return .appendEntries(
            AppendEntries(
                term: joined.term, leader: joined.leader, previous: sent.previous,
                entries: Array(joined.entries[(place + 1)...]), commit: joined.commit,
                cause: joined.cause, roundTrip: joined.roundTrip))
    }
}
