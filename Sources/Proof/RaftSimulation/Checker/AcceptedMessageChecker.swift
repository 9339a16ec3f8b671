internal import Raft
internal import RaftServer

/// Checks that a peer accepts only messages that were really sent to it, by a peer with the same
/// configuration.
///
/// Signed datagrams must also be safe from replay. The receiver must accept each at most once, and
/// must reject any that was sent before its own restart. Once it has heard from a restarted sender,
/// it must also reject what that sender sent before restarting.
struct AcceptedMessageChecker: Sendable {
    private let hasKeys: Bool

    /// The peer id of each machine and whether the machine accepts only signed datagrams, by
    /// machine index.
    ///
    /// A machine without an entry is treated as one of the initial machines.
    private var machines: [Int: (id: NodeID, hasKeys: Bool)] = [:]

    /// The serial numbers of the signed datagrams that have been accepted.
    private var acceptedSerials: Set<Int> = []

    /// For each receiver and sender, the sender's latest incarnation that the receiver has accepted
    /// a message from.
    ///
    /// An incarnation is the life of one daemon process. The outer key is the receiver's machine
    /// index, and the inner key is the sender's.
    private var incarnations: [Int: [Int: Int]] = [:]

    /// The incarnations in which each peer ran with an outdated cluster file.
    private var staleIncarnations: [Int: Set<Int>] = [:]

    init(hasKeys: Bool) { self.hasKeys = hasKeys }

    /// Checks that the messages that a node received from a packet match what was really sent.
    mutating func checkReceivedMessages(
        _ events: [Event], of index: Int, in incarnation: Int, from packet: InFlightPacket
    )
        -> [String]
    {
        guard case .datagram = packet.input else { return [] }
        var violations: [String] = []
        if packet.sender < 0, !events.isEmpty {
            violations.append("it acts on a foreign peer's datagram")
        }
        for case .received(let message, let sender, let sequence) in events {
            let received = Envelope(
                to: machines[index]?.id ?? NodeID(at: index), sequence: sequence, message: message)
            let actualSender = packet.senderID ?? NodeID(at: packet.sender)
            guard sender == actualSender, received == packet.envelope else {
                violations.append("it accepts a message that peer \(sender) did not send to it")
                continue
            }
            if hasStaleClusterFile(index, in: incarnation)
                != hasStaleClusterFile(packet.sender, in: packet.senderIncarnation)
            {
                violations.append(
                    "it accepts a message from peer \(sender), whose configuration differs")
            }
            if machines[index]?.hasKeys ?? hasKeys {
                violations += checkForReplay(packet, of: index, in: incarnation)
            }
        }
        return violations
    }

    private func hasStaleClusterFile(_ index: Int, in incarnation: Int) -> Bool {
        staleIncarnations[index]?.contains(incarnation) == true
    }

    /// Checks that an accepted signed datagram is not a duplicate or a replay from an earlier
    /// incarnation.
    private mutating func checkForReplay(
        _ packet: InFlightPacket, of index: Int, in incarnation: Int
    )
        -> [String]
    {
        let sender = packet.sender
        let latest = incarnations[index]?[packet.sender] ?? 0
        var violations: [String] = []
        if !acceptedSerials.insert(packet.serial).inserted {
            violations.append("it accepts a datagram twice")
        }
        if packet.receiverIncarnation != incarnation {
            violations.append("it accepts a datagram that was sent before it restarted")
        }
        if packet.senderIncarnation < latest {
            violations.append(
                "it accepts a datagram from an earlier incarnation of peer \(NodeID(at: sender)) after a later one"
            )
        }
        incarnations[index, default: [:]][sender] = max(latest, packet.senderIncarnation)
        return violations
    }

    /// Records a machine's peer id, and whether the machine accepts only signed datagrams.
    mutating func registerMachine(
        _ id: NodeID, _ keys: SimulatedClusterFile.KeyPolicy, of index: Int
    ) {
        machines[index] = (id, keys == .required || keys == .foreign)
    }

    /// Records that a peer has started, and has therefore forgotten the incarnations of the other
    /// peers.
    mutating func recordStart(of index: Int, in incarnation: Int, isStale: Bool) {
        if isStale { staleIncarnations[index, default: []].insert(incarnation) }
        incarnations[index] = nil
    }
}
