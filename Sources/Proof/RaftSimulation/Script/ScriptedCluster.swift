internal import Raft
internal import RaftServer
internal import RaftWire

/// A cluster in which only scripted faults happen, and every datagram takes one millisecond.
///
/// Each peer has its own fixed election timeout, so the run is predictable:
///
/// ```swift
/// var cluster = ScriptedCluster(timeouts: [300, 400, 500])   // peer 1 leads term 1
/// cluster.kill(1)
/// cluster.run(for: .milliseconds(200))
/// #expect(cluster.story == "…")
/// ```
struct ScriptedCluster: Sendable {
    /// The cluster; all peers' clocks show true time.
    var cluster: SimulatedCluster

    private var told = 0

    /// A cluster whose peers have these election timeouts, in milliseconds.
    ///
    /// It has elected its first peer, unless it `isNew`.
    init(timeouts: [Int], isProbing: Bool = true, isNew: Bool = false, seed: UInt64? = nil) {
        self.init(peers: timeouts.count, seed: seed) { settings in
            settings.timings = timeouts.map { timeout in
                let span = Duration.milliseconds(timeout)
                return Timing(electionTimeout: span...span, isProbing: isProbing)
            }
        }
        guard !isNew else { return }
        run(for: .milliseconds(50))
        told = cluster.trace.lines.count
    }

    /// A new cluster on the scripted network; without a seed, the nodes' timeouts are fixed.
    init(peers: Int, seed: UInt64?, _ configure: (inout Settings) -> Void) {
        var settings = Settings(peers: peers, seed: seed ?? 0)
        settings.latency = 1_000...1_000
        // A script sends messages in the oldest format, which only a fixed cluster accepts.
        settings.recordsMembers = false
        configure(&settings)
        settings.leavesNothingToChance = seed == nil
        settings.hasSkewedClocks = false
        settings.recordsDatagrams = true
        cluster = SimulatedCluster(settings)
        cluster.isFaulty = false
    }

    /// The events since the last read, one per line, with their times in whole milliseconds.
    var story: String {
        mutating get { tell(withDetails: false) }
    }

    mutating func tell(withDetails: Bool) -> String {
        let new = cluster.trace.lines.dropFirst(told)
        told = cluster.trace.lines.count
        return new.filter { withDetails || !$0.isDetail }
            .map { "\($0.time.microseconds / 1_000) \($0.subject) \($0.occurrence)" }
            .joined(separator: "\n")
    }

    func node(_ peer: Int) -> RaftNode { cluster.peers[index(peer)].node }

    /// The index of the peer with this id.
    func index(_ peer: Int) -> Int { id(peer).index }

    private func id(_ peer: Int) -> NodeID { NodeID(UInt64(peer)) }

    mutating func run(for span: Duration) { cluster.run(for: span) }
}

// MARK: Scripted events

extension ScriptedCluster {
    /// A process dies; its host refuses datagrams for it.
    mutating func kill(_ peer: Int) { cluster.crash(index(peer), .process) }

    /// A host loses power and no longer responds.
    mutating func powerOff(_ peer: Int) { cluster.crash(index(peer), .host) }

    /// A process that is down starts again, with its disk.
    mutating func start(_ peer: Int) { cluster.start(index(peer)) }

    /// A process that is down gets an empty disk.
    mutating func wipe(_ peer: Int) { cluster.replaceDisk(of: index(peer)) }

    /// A process is stopped for a while, and then reads what has come in.
    mutating func stop(_ peer: Int, for span: Duration) {
        cluster.pause(index(peer), for: span.microseconds)
    }

    /// A whole machine freezes for a while, including the guard and the service.
    mutating func freeze(_ peer: Int, for span: Duration) {
        stop(peer, for: span)
        _ = cluster.stopGuard(of: index(peer), for: span.microseconds)
    }

    /// The next flush of a peer's disk takes this long; the process waits for it.
    mutating func stallDisk(of peer: Int, for span: Duration) {
        cluster.peers[index(peer)].nextFlush = span.microseconds
    }

    /// Two peers no longer hear each other.
    mutating func cut(_ one: Int, _ other: Int) { cut([(one, other), (other, one)]) }

    mutating func cut(from sender: Int, to receiver: Int) { cut([(sender, receiver)]) }

    /// Cuts all links to and from a peer.
    mutating func isolate(_ peer: Int) { cut(pairs.filter { $0 == peer || $1 == peer }) }

    /// Restores all links.
    mutating func heal() {
        cluster.network.heal()
        cluster.trace.recorder?.note(.linksMended, to: nil, at: cluster.now)
    }

    /// Only these pairs hear each other.
    mutating func connectOnly(_ open: [(Int, Int)]) {
        heal()
        cut(pairs.filter { pair in !open.contains { $0 == pair || $0 == (pair.1, pair.0) } })
    }

    private var pairs: [(Int, Int)] {
        let peers = 1...cluster.peers.count
        return peers.flatMap { one in peers.filter { $0 != one }.map { (one, $0) } }
    }

    private mutating func cut(_ pairs: [(Int, Int)]) {
        let links = pairs.map { SIMD2(index($0), index($1)) }
        for link in links { cluster.network[link.x, link.y].cutUntil = .never }
        cluster.trace.recorder?.note(.linksCut(links), to: nil, at: cluster.now)
    }

    mutating func propose(at peer: Int) { cluster.propose(at: index(peer)) }

    /// A peer is asked not to stand for election for a while; it still votes.
    mutating func coolDown(_ peer: Int, for span: Duration) {
        cluster.take(.event(.electionCooldown(for: span)), at: index(peer))
    }

    /// Forges a granted pre-vote, so that a peer starts an election as if there were no pre-vote.
    mutating func skipPreVote(of peer: Int, asIfBy other: Int) {
        let term = node(peer).durable.term
        let reply = RequestVote.Reply(term: term, isGranted: true, isPreVote: true)
        cluster.checker.preVotes.note(id(other), grants: id(peer), in: term.next)
        deliver(.requestVoteReply(reply), from: other, to: peer)
    }

    /// Somebody asks a peer to hand over.
    mutating func transfer(from peer: Int, to target: Int? = nil) {
        cluster.ask(.transfer(to: target.map(id)), at: index(peer))
    }

    /// Notifies a peer that another peer refused its datagram, whether or not that is true.
    mutating func refuse(_ peer: Int, at other: Int) {
        cluster.take(.refused(by: cluster.network.addresses[index(other)]), at: index(peer))
    }

    /// Sets the fate of the next datagram of this kind from one peer to another.
    mutating func next(
        _ kind: DatagramKind, from sender: Int, to receiver: Int, _ fate: PacketFate
    ) {
        cluster.network.rules.append(
            PacketRule(kind: kind, sender: index(sender), receiver: index(receiver), fate: fate))
    }

    /// Injects a message as if the sender had just sent it.
    mutating func deliver(_ message: Message, from sender: Int, to receiver: Int) {
        let sequence = node(receiver).sequence(at: cluster.clock(index(receiver)))
        let envelope = Envelope(to: id(receiver), sequence: sequence, message: message)
        let bytes = Wire.bytes(of: envelope, from: id(sender))
        let source = cluster.network.addresses[index(sender)]
        cluster.take(.datagram(ArrivedDatagram(bytes, from: source)), at: index(receiver))
    }
}
