internal import Raft
internal import RaftServer

/// The links between all peers, and what they do to a datagram.
struct SimulatedNetwork: Sendable {
    private var size: Int
    private let mix: FaultMix
    private var links: [Link]
    private var chance: SeededGenerator

    /// The uplink of each host; empty if the bandwidth has no limit.
    private var uplinks: [Uplink]

    /// The peers that are sure to hear each other when the network is healed: a majority.
    private(set) var core: [Int]

    /// Whether the faults of the mix still happen.
    var isFaulty = true

    var addresses: SimulatedAddresses

    var adversary = Adversary()

    /// By receiver, the replies about votes, kept for redelivery after it restarts.
    var replies: [Archive]

    /// A script's rules for individual datagrams.
    var rules: [PacketRule] = []

    init(_ settings: Settings, chance: SeededGenerator) {
        size = settings.peers
        mix = settings.mix
        self.chance = chance
        uplinks = settings.uplink.map { Array(repeating: $0, count: settings.peers) } ?? []
        addresses = SimulatedAddresses(peers: settings.peers)
        replies = Array(repeating: Archive(capacity: 8), count: size)
        core = Array(0..<settings.peers)
        links = Array(repeating: Link(latency: settings.latency), count: size * size)
        if settings.hasNeighbours { bringNearer(settings.latency) }
        if settings.severedShare > 0 { sever(settings.severedShare) }
    }

    /// Connects one more machine.
    mutating func addHost(_ host: Int, latency: ClosedRange<Int64>) {
        let link = Link(latency: latency)
        for sender in (0..<size).reversed() { links.insert(link, at: (sender + 1) * size) }
        size += 1
        links += repeatElement(link, count: size)
        addresses.add(host: host)
        replies.append(Archive(capacity: 8))
    }

    /// Gives every pair of peers a distance of its own.
    private mutating func bringNearer(_ latency: ClosedRange<Int64>) {
        for one in 0..<size {
            for other in 0..<one {
                let share = Int64(chance.below(7))
                let range = max(1, latency.lowerBound >> share)...(latency.upperBound >> share) + 1
                self[one, other] = Link(latency: range)
                self[other, one] = Link(latency: range)
            }
        }
    }

    /// When the last datagram arrives that a fault has delayed.
    var lastFaultyArrival = TrueTime.zero

    /// Severs links, but none within a majority.
    private mutating func sever(_ share: Int) {
        core = Array(core.shuffled(using: &chance).prefix(size / 2 + 1)).sorted()
        for sender in 0..<size {
            for receiver in 0..<size where !(core.contains(sender) && core.contains(receiver)) {
                self[sender, receiver].isSevered = chance.below(100) < share
            }
        }
    }

    mutating func joinSevered() {
        core = Array(0..<size)
        for link in links.indices { links[link].isSevered = false }
    }

    subscript(sender: Int, receiver: Int) -> Link {
        get { links[sender * size + receiver] }
        set { links[sender * size + receiver] = newValue }
    }

    /// Mends every link that is not severed: it loses nothing, and keeps the order of its datagrams.
    mutating func heal() {
        isFaulty = false
        links = links.map { Link(latency: $0.latency, isSevered: $0.isSevered) }
    }

    /// Ends all cuts; datagrams can still be lost.
    mutating func mendAll() { for link in links.indices { links[link].cutUntil = .zero } }

    /// When a datagram of this size has left its host; `nil` if the host's queue is full.
    mutating func departure(of bytes: Int, from sender: Int, at now: TrueTime) -> TrueTime? {
        uplinks.isEmpty ? now : uplinks[sender].departure(of: bytes, at: now)
    }

    /// When a datagram that is sent now arrives: never, once or twice.
    ///
    /// `isReply` marks a reply about a vote, which can be redelivered much later.
    mutating func arrivals(
        from sender: Int, to receiver: Int, isReply: Bool, at now: TrueTime,
        _ counts: inout Counts<FaultKind>
    ) -> [TrueTime] {
        let link = self[sender, receiver]
        guard link.isOpen(at: now) else { return [] }
        var arrival = max(now, link.cloggedUntil) + chance.number(in: link.latency)
        guard isFaulty else {
            arrival = max(arrival, link.lastArrival)
            self[sender, receiver].lastArrival = arrival
            return [arrival]
        }
        if happens(.loss, &counts) { return [] }
        if happens(.delay, &counts) {
            arrival = arrival + chance.longTailed(from: 1_000, doublings: 10)
        }
        if isReply, happens(.staleReply, &counts) {
            return [arrival, arrival + chance.number(in: 0...(5_000 << Int64(chance.below(12))))]
        }
        if happens(.reordering, &counts) { arrival = arrival + chance.number(in: 0...20_000) }
        guard happens(.duplication, &counts) else { return [arrival] }
        return [arrival, arrival + chance.longTailed(from: 10, doublings: 17)]
    }

    /// Decides whether a fault hits a datagram: one in three at the greatest strength.
    private mutating func happens(_ kind: FaultKind, _ counts: inout Counts<FaultKind>) -> Bool {
        guard chance.happens(inTenThousand: mix[kind] * 52) else { return false }
        counts[kind] += 1
        return true
    }
}

/// A one-way link between two peers.
struct Link: Hashable, Sendable {
    /// The latency without faults, in microseconds.
    var latency: ClosedRange<Int64>

    /// Whether nothing gets through in the whole run.
    var isSevered = false

    /// Until when nothing gets through.
    var cutUntil = TrueTime.zero

    /// Until when everything is held back.
    var cloggedUntil = TrueTime.zero

    /// Until when datagrams of more than ``narrowBytes`` are dropped, as by a tunnel.
    var narrowUntil = TrueTime.zero
    static let narrowBytes = 1_000

    /// Until when the link goes up and down.
    var flapsUntil = TrueTime.zero

    /// For how long it stays up, and then down, while it flaps, in microseconds.
    var flapSpan: Int64 = 1

    /// The arrival time of the last datagram since the link was healed; no later one overtakes it.
    var lastArrival = TrueTime.zero

    func isOpen(at now: TrueTime) -> Bool {
        guard !isSevered, now >= cutUntil else { return false }
        return now >= flapsUntil || (now.microseconds / flapSpan).isMultiple(of: 2)
    }
}

/// A datagram or a refusal in transit.
struct Flight: Sendable {
    /// The sender's index; negative if the sender is not in the cluster.
    let sender: Int

    var receiver: Int

    var input: ServerInput

    /// The message that its sender put into it, if that is a peer.
    var envelope: Envelope?

    /// The datagram's serial number, shared by all its copies.
    var serial = 0

    /// The incarnations of the sender and the addressee when it was sent.
    var senderIncarnation = 0, receiverIncarnation = 0

    /// Its number in the recording, if there is one.
    var datagram: Int?

    /// The id of the sender, if that is not the one of its index.
    var senderID: NodeID?

    /// The sender's disk, if that has a record and the datagram has a message.
    var recordedDisk: UInt64?

    /// The machine that it is meant for, whose address another one may have taken.
    var addressee: Int { twin ?? envelope?.to.index ?? receiver }

    /// That machine, if it is not the first one with its id.
    var twin: Int?

    /// Empty for a refusal.
    var bytes: [UInt8] { if case .datagram(let datagram) = input { datagram.bytes } else { [] } }
}
