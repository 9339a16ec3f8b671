internal import Raft
internal import RaftServer

/// The links between all peers, and what they do to a datagram.
struct SimulatedNetwork: Sendable {
    private let size: Int
    private let mix: FaultMix
    private var links: [Link]
    private var chance: SeededGenerator

    /// The peers that are sure to hear each other when the network is healed: a majority.
    private(set) var core: [Int]

    /// Whether the faults of the mix still happen.
    var isFaulty = true

    var addresses: SimulatedAddresses

    /// The sources of replayed datagrams.
    var archive: ReplyArchive, adversary = Adversary()

    /// A script's rules for individual datagrams.
    var rules: [PacketRule] = []

    enum Fate: Hashable {
        case lost
        case arrives(TrueTime)
        case arrivesTwice(TrueTime, TrueTime)

        /// The arrival time of each copy.
        var arrivals: [TrueTime] {
            switch self {
            case .lost: []
            case .arrives(let time): [time]
            case .arrivesTwice(let first, let second): [first, second]
            }
        }
    }

    /// A network between this many peers.
    ///
    /// - Parameters:
    ///   - settings: How many peers there are, how far apart, and what goes wrong.
    ///   - chance: The network's random generator.
    init(_ settings: Settings, chance: SeededGenerator) {
        size = settings.peers
        mix = settings.mix
        self.chance = chance
        addresses = SimulatedAddresses(peers: settings.peers, areNames: settings.usesNames)
        archive = ReplyArchive(peers: settings.peers)
        core = Array(0..<settings.peers)
        links = Array(repeating: Link(latency: settings.latency), count: size * size)
        if settings.hasNeighbours { bringNearer(settings.latency) }
        if settings.severedShare > 0 { sever(settings.severedShare) }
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

    /// Severs links, but none within a majority.
    private mutating func sever(_ share: Int) {
        core = Array(core.shuffled(using: &chance).prefix(size / 2 + 1)).sorted()
        for sender in 0..<size {
            for receiver in 0..<size where !(core.contains(sender) && core.contains(receiver)) {
                self[sender, receiver].isSevered = chance.below(100) < share
            }
        }
    }

    /// Joins all links again.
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
        for link in links.indices { links[link].heal() }
    }

    /// Decides the fate of a datagram sent now, and counts the faults.
    ///
    /// - Parameters:
    ///   - sender: The sender's index.
    ///   - receiver: The receiver's index.
    ///   - isReply: Whether it is a reply about a vote, which can be redelivered much later.
    ///   - now: When it is sent.
    ///   - counts: The fault counters to update.
    /// - Returns: When it arrives, if it does.
    mutating func fate(
        from sender: Int, to receiver: Int, isReply: Bool, at now: TrueTime,
        _ counts: inout Counts<FaultKind>
    ) -> Fate {
        let link = links[sender * size + receiver]
        guard link.isOpen(at: now) else { return .lost }
        var arrival = max(now, link.cloggedUntil) + chance.number(in: link.latency)
        guard isFaulty else {
            return .arrives(links[sender * size + receiver].arrivalInOrder(arrival))
        }
        if happens(.loss, &counts) { return .lost }
        if happens(.delay, &counts) {
            arrival = arrival + chance.longTailed(from: 1_000, doublings: 10)
        }
        if isReply, happens(.staleReply, &counts) {
            return .arrivesTwice(
                arrival, arrival + chance.number(in: 0...(5_000 << Int64(chance.below(12)))))
        }
        if happens(.reordering, &counts) { arrival = arrival + chance.number(in: 0...20_000) }
        guard happens(.duplication, &counts) else { return .arrives(arrival) }
        return .arrivesTwice(arrival, arrival + chance.longTailed(from: 10, doublings: 17))
    }

    /// Decides whether a fault hits a datagram: one in three at the greatest strength.
    private mutating func happens(_ kind: FaultKind, _ counts: inout Counts<FaultKind>) -> Bool {
        let strength = mix[kind]
        guard strength > 0, chance.happens(inTenThousand: strength * 52) else { return false }
        counts[kind] += 1
        return true
    }
}

/// A one-way link between two peers.
struct Link: Hashable, Sendable {
    /// The latency without faults, in microseconds.
    let latency: ClosedRange<Int64>

    /// Whether nothing gets through in the whole run.
    var isSevered = false

    /// Until when nothing gets through.
    var cutUntil = TrueTime.zero

    /// Until when everything is held back.
    var cloggedUntil = TrueTime.zero

    /// Until when the link goes up and down.
    var flapsUntil = TrueTime.zero

    /// For how long it stays up, and then down, while it flaps, in microseconds.
    var flapSpan: Int64 = 1

    /// The arrival time of the last datagram sent since the link was healed.
    private var lastArrival = TrueTime.zero

    /// A link on which nothing is wrong.
    init(latency: ClosedRange<Int64>) { self.latency = latency }

    /// Clears all temporary faults.
    mutating func heal() {
        let isSevered = isSevered
        self = Link(latency: latency)
        self.isSevered = isSevered
    }

    /// Delays an arrival so that the datagram does not overtake earlier ones.
    mutating func arrivalInOrder(_ arrival: TrueTime) -> TrueTime {
        lastArrival = max(lastArrival, arrival)
        return lastArrival
    }

    /// Whether a datagram sent now gets through.
    func isOpen(at now: TrueTime) -> Bool {
        guard !isSevered, now >= cutUntil else { return false }
        return now >= flapsUntil || (now.microseconds / flapSpan).isMultiple(of: 2)
    }
}

/// A datagram or a refusal in transit.
struct Flight: Sendable {
    /// The sender's index; negative if the sender is not in the cluster.
    let sender: Int

    /// The receiver's index.
    var receiver: Int

    /// The input that the receiver gets.
    var input: ServerInput

    /// The message that its sender put into it, if that is a peer.
    var envelope: Envelope?

    /// The datagram's serial number, shared by all its copies.
    var serial: UInt64 = 0

    /// The lives of the sender and the addressee when it was sent.
    var senderLife = 0, receiverLife = 0

    /// Its number in the recording, if there is one.
    var datagram: Int?

    /// The index of the peer that it is meant for, whose address another peer may have taken.
    var addressee: Int { envelope?.to.index ?? receiver }
}
