internal import Raft
internal import RaftServer

/// The simulated network between the peers, which decides whether and when each datagram arrives.
///
/// There is one `Link` for each direction between two machines, so a connection can fail in one
/// direction only. The driver of the run cuts or clogs links for a while. In addition, each
/// datagram can be lost, delayed, reordered or duplicated at random, as often as the run's
/// `FaultMix` says.
///
/// The network does not hold the datagrams. `SimulatedCluster` asks it when a datagram leaves its
/// host and when the datagram arrives, and then schedules the deliveries itself.
///
/// After `heal()`, the links that are not severed lose nothing and deliver in order.
struct SimulatedNetwork: Sendable {
    private var size: Int
    private let mix: FaultMix
    private var links: [Link]
    private var generator: SeededGenerator

    /// The uplink of each host, or an empty array if the bandwidth is unlimited.
    private var uplinks: [Uplink]

    /// The indices of a majority of the peers, between which no link is ever severed.
    ///
    /// A severed link stays down even after `heal()`, so only these peers are sure to reach each
    /// other then.
    private(set) var connectedMajority: [Int]

    /// Whether datagrams are still being lost, delayed, reordered and duplicated at random.
    var isFaulty = true

    var addresses: SimulatedAddresses

    var adversary = Adversary()

    /// The vote and probe replies that were sent to each machine, which are kept for redelivery
    /// after it restarts.
    var replies: [PacketArchive]

    /// The rules with which a scripted test controls the fate of individual datagrams.
    var rules: [PacketRule] = []

    init(_ settings: Settings, generator: SeededGenerator) {
        size = settings.peers
        mix = settings.mix
        self.generator = generator
        uplinks = settings.uplink.map { Array(repeating: $0, count: settings.peers) } ?? []
        addresses = SimulatedAddresses(peers: settings.peers)
        replies = Array(repeating: PacketArchive(capacity: 8), count: size)
        connectedMajority = Array(0..<settings.peers)
        links = Array(repeating: Link(latency: settings.latency), count: size * size)
        if settings.hasLatencyPerPair { randomizeLatencies(settings.latency) }
        if settings.severedPercentage > 0 { severLinks(percentage: settings.severedPercentage) }
    }

    /// Adds a machine, with links to and from all other machines.
    mutating func addHost(_ host: Int, latency: ClosedRange<Int64>) {
        let link = Link(latency: latency)
        for sender in (0..<size).reversed() { links.insert(link, at: (sender + 1) * size) }
        size += 1
        links += repeatElement(link, count: size)
        addresses.add(host: host)
        replies.append(PacketArchive(capacity: 8))
    }

    /// Gives every pair of peers its own latency, by dividing `latency` by a random power of two up
    /// to 64.
    private mutating func randomizeLatencies(_ latency: ClosedRange<Int64>) {
        for one in 0..<size {
            for other in 0..<one {
                let halvings = Int64(generator.number(below: 7))
                let range =
                    max(1, latency.lowerBound >> halvings)...(latency.upperBound >> halvings) + 1
                self[one, other] = Link(latency: range)
                self[other, one] = Link(latency: range)
            }
        }
    }

    /// The latest arrival time of any datagram that was sent while faults were being injected.
    var lastFaultyArrival = TrueTime.zero

    /// Severs about this percentage of the links, but spares the links within one randomly chosen
    /// majority.
    private mutating func severLinks(percentage: Int) {
        connectedMajority = Array(
            connectedMajority.shuffled(using: &generator).prefix(size / 2 + 1)
        ).sorted()
        for sender in 0..<size {
            for receiver in 0..<size
            where !(connectedMajority.contains(sender) && connectedMajority.contains(receiver)) {
                self[sender, receiver].isSevered = generator.number(below: 100) < percentage
            }
        }
    }

    mutating func restoreSeveredLinks() {
        connectedMajority = Array(0..<size)
        for link in links.indices { links[link].isSevered = false }
    }

    subscript(sender: Int, receiver: Int) -> Link {
        get { links[sender * size + receiver] }
        set { links[sender * size + receiver] = newValue }
    }

    /// Ends all faults on the links that are not severed, so that they lose nothing and deliver
    /// datagrams in order.
    mutating func heal() {
        isFaulty = false
        links = links.map { Link(latency: $0.latency, isSevered: $0.isSevered) }
    }

    /// Ends all temporary cuts of links, although datagrams can still be lost at random.
    mutating func endAllLinkCuts() { for link in links.indices { links[link].cutUntil = .zero } }

    /// Queues a datagram of this size at its host, and returns the time at which it will have left
    /// the host.
    ///
    /// The result is `nil` if the host's queue is full, so that the datagram is dropped.
    mutating func scheduleDeparture(ofBytes bytes: Int, from sender: Int, at now: TrueTime)
        -> TrueTime?
    {
        uplinks.isEmpty ? now : uplinks[sender].scheduleDeparture(ofBytes: bytes, at: now)
    }

    /// Returns the arrival times of a datagram that is sent now.
    ///
    /// The result is empty if the datagram is lost, and has two elements if it is duplicated.
    /// `isReply` marks a vote or probe reply, which can be delivered a second time much later. Any
    /// faults that occur are added to `counts`.
    mutating func randomArrivalTimes(
        from sender: Int, to receiver: Int, isReply: Bool, at now: TrueTime,
        _ counts: inout Counts<FaultKind>
    ) -> [TrueTime] {
        let link = self[sender, receiver]
        guard link.isOpen(at: now) else { return [] }
        var arrival = max(now, link.cloggedUntil) + generator.number(in: link.latency)
        if let damage = link.damage {
            guard let delay = damage.delay(at: now, using: &generator) else { return [] }
            arrival = arrival + delay
        }
        guard isFaulty else {
            arrival = max(arrival, link.lastArrival)
            self[sender, receiver].lastArrival = arrival
            return [arrival]
        }
        if rollForFault(.loss, &counts) { return [] }
        if rollForFault(.delay, &counts) {
            arrival = arrival + generator.longTailedNumber(from: 1_000, doublings: 10)
        }
        if isReply, rollForFault(.staleReply, &counts) {
            return [
                arrival,
                arrival + generator.number(in: 0...(5_000 << Int64(generator.number(below: 12)))),
            ]
        }
        if rollForFault(.reordering, &counts) {
            arrival = arrival + generator.number(in: 0...20_000)
        }
        guard rollForFault(.duplication, &counts) else { return [arrival] }
        return [arrival, arrival + generator.longTailedNumber(from: 10, doublings: 17)]
    }

    /// Decides at random whether a fault of this kind affects a datagram, and counts the fault if
    /// it does.
    ///
    /// At the fault's greatest strength, the probability is one in three.
    private mutating func rollForFault(_ kind: FaultKind, _ counts: inout Counts<FaultKind>) -> Bool
    {
        guard generator.happens(inTenThousand: mix[kind] * 52) else { return false }
        counts[kind] += 1
        return true
    }
}

/// A one-way link between two peers.
struct Link: Hashable, Sendable {
    /// The latency without faults, in microseconds.
    var latency: ClosedRange<Int64>

    /// Whether the link drops everything, until `restoreSeveredLinks()` is called on the network.
    var isSevered = false

    /// A fault that lasts until the network is healed.
    var damage: LinkDamage?

    /// The time until which the link drops all datagrams.
    var cutUntil = TrueTime.zero

    /// The time until which the link holds back all datagrams, to deliver them afterwards.
    var cloggedUntil = TrueTime.zero

    /// The time until which the link drops datagrams of more than `narrowBytes` bytes, as a tunnel
    /// with a small MTU would.
    var narrowUntil = TrueTime.zero
    static let narrowBytes = 1_000

    /// The time until which the link alternates between being up and being down.
    var flapsUntil = TrueTime.zero

    /// How long a flapping link stays up, and then stays down, in microseconds.
    var flapInterval: Int64 = 1

    /// The arrival time of the most recently sent datagram.
    ///
    /// After the network is healed, no later datagram may arrive before this time, so the link
    /// delivers in order.
    var lastArrival = TrueTime.zero

    func isOpen(at now: TrueTime) -> Bool {
        guard !isSevered, now >= cutUntil else { return false }
        return now >= flapsUntil || (now.microseconds / flapInterval).isMultiple(of: 2)
    }
}

/// A datagram or a "connection refused" error that is traveling through the simulated network.
///
/// Besides the input for the receiver, a packet carries facts about its origin that only the
/// simulator sees.
struct InFlightPacket: Sendable {
    /// The index of the sending machine, or a negative number if the sender is not one of the
    /// machines.
    let sender: Int

    var receiver: Int

    var input: ServerInput

    /// The Raft message that the sender put into the datagram, or `nil` if no peer sent such a
    /// message.
    var envelope: Envelope?

    /// The datagram's serial number, shared by all its copies.
    var serial = 0

    /// The incarnation of the sender's daemon when the packet was sent.
    var senderIncarnation = 0

    /// The incarnation of the addressee's daemon when the packet was sent.
    var receiverIncarnation = 0

    /// The packet's number in the recording of the run, or `nil` if the run is not being recorded.
    var recordingNumber: Int?

    /// The peer id of the sender, or `nil` if the id follows from the sender's index.
    var senderID: NodeID?

    /// The id of the sender's disk.
    ///
    /// This is set only for a Raft message from a sender that has saved a membership record. It is
    /// always `nil` unless `Settings.changesMachines` is set.
    var senderDiskID: UInt64?

    /// The index of the machine that the packet is meant for.
    ///
    /// This differs from `receiver` if another machine has taken over the addressee's network
    /// address.
    var addressee: Int { resolvedAddressee ?? envelope?.to.index ?? receiver }

    /// The index of the machine that the sender meant to reach, or `nil` to derive it from the
    /// envelope.
    ///
    /// The index is determined when the packet is sent. That matters if several machines have had
    /// the same peer id.
    var resolvedAddressee: Int?

    /// The bytes of the datagram, or an empty array if the packet is a refusal.
    var bytes: [UInt8] { if case .datagram(let datagram) = input { datagram.bytes } else { [] } }
}
