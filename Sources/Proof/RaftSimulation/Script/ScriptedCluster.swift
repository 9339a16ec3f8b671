internal import Raft
internal import RaftServer
internal import RaftWire

/// A simulated cluster in which only scripted faults happen, and every datagram takes one
/// millisecond.
///
/// Tests and lessons use this type to play through one exact sequence of events. A script
/// alternates between injecting events and calling `run(for:)`, and then compares `story` with the
/// expected trace. The same safety checks run as in a random simulation.
///
/// Unless a seed is given, each peer has its own fixed election timeout, so the run is predictable:
///
/// ```swift
/// var cluster = ScriptedCluster(timeouts: [300, 400, 500])   // peer 1 leads term 1
/// cluster.kill(1)
/// cluster.run(for: .milliseconds(200))
/// #expect(cluster.story == "…")
/// ```
///
/// Unlike those of `SimulatedCluster`, the methods of this type identify peers by their ids, which
/// begin at 1.
struct ScriptedCluster: Sendable {
    /// The underlying simulation, in which all peers' clocks show the true time.
    var cluster: SimulatedCluster

    /// The number of trace lines that the script has already read or skipped.
    private var readLineCount = 0

    /// Creates a cluster with one peer for each of these election timeouts, which are in
    /// milliseconds.
    ///
    /// Unless `isNew` is true, the cluster has already elected peer 1 when the initializer returns.
    init(timeouts: [Int], isProbing: Bool = true, isNew: Bool = false, seed: UInt64? = nil) {
        self.init(peers: timeouts.count, seed: seed) { settings in
            settings.timings = timeouts.map { timeout in
                let duration = Duration.milliseconds(timeout)
                return Timing(electionTimeout: duration...duration, isProbing: isProbing)
            }
        }
        guard !isNew else { return }
        run(for: .milliseconds(50))
        readLineCount = cluster.trace.lines.count
    }

    /// Creates a new cluster whose settings `configure` can adjust.
    ///
    /// If `seed` is `nil`, the nodes' timeouts are fixed instead of random.
    init(peers: Int, seed: UInt64?, _ configure: (inout Settings) -> Void) {
        var settings = Settings(peers: peers, seed: seed ?? 0)
        settings.latency = 1_000...1_000
        // A script sends messages in the oldest format, which only a fixed cluster accepts.
        settings.recordsMembers = false
        configure(&settings)
        settings.hasFixedTimeouts = seed == nil
        settings.hasSkewedClocks = false
        settings.recordsDatagrams = true
        cluster = SimulatedCluster(settings)
        cluster.isFaulty = false
    }

    /// The trace since the script last read it, with one event per line and times in whole
    /// milliseconds.
    var story: String {
        mutating get { readTrace(withDetails: false) }
    }

    /// Returns the trace since the script last read it, optionally including the debug-level
    /// events.
    mutating func readTrace(withDetails: Bool) -> String {
        let new = cluster.trace.lines.dropFirst(readLineCount)
        readLineCount = cluster.trace.lines.count
        return new.filter { withDetails || !$0.isDetail }
            .map { "\($0.time.microseconds / 1_000) \($0.subject) \($0.occurrence)" }
            .joined(separator: "\n")
    }

    func node(_ peer: Int) -> RaftNode { cluster.peers[machineIndex(of: peer)].node }

    /// Returns the machine index of the peer with this id.
    func machineIndex(of peer: Int) -> Int { id(peer).index }

    private func id(_ peer: Int) -> NodeID { NodeID(UInt64(peer)) }

    mutating func run(for duration: Duration) { cluster.run(for: duration) }
}

// MARK: Scripted events

extension ScriptedCluster {
    /// Kills a peer's daemon, after which its host refuses datagrams for it.
    mutating func kill(_ peer: Int) { cluster.crashPeer(machineIndex(of: peer), .process) }

    /// Cuts the power of a peer's machine, which then no longer responds at all.
    mutating func powerOff(_ peer: Int) { cluster.crashPeer(machineIndex(of: peer), .host) }

    /// Restarts a daemon that is down, with the state that is on its disk.
    mutating func start(_ peer: Int) { cluster.startDaemon(machineIndex(of: peer)) }

    /// Gives a peer whose daemon is down an empty disk.
    mutating func wipeDisk(of peer: Int) { cluster.replaceDisk(of: machineIndex(of: peer)) }

    /// Suspends a peer's daemon for a while, after which it reads the datagrams that have piled up.
    mutating func suspend(_ peer: Int, for duration: Duration) {
        cluster.suspendDaemon(machineIndex(of: peer), for: duration.microseconds)
    }

    /// Freezes a peer's whole machine for a while, including the guard process and the service.
    mutating func freeze(_ peer: Int, for duration: Duration) {
        suspend(peer, for: duration)
        _ = cluster.suspendGuard(of: machineIndex(of: peer), for: duration.microseconds)
    }

    /// Makes the next flush of a peer's disk take this long, which delays everything that has to
    /// wait for the flush.
    mutating func stallDisk(of peer: Int, for duration: Duration) {
        cluster.peers[machineIndex(of: peer)].nextFlush = duration.microseconds
    }

    /// Cuts the link between two peers in both directions.
    mutating func cutLink(_ one: Int, _ other: Int) { cutLinks([(one, other), (other, one)]) }

    mutating func cutLink(from sender: Int, to receiver: Int) { cutLinks([(sender, receiver)]) }

    /// Cuts all links to and from a peer.
    mutating func isolate(_ peer: Int) { cutLinks(allLinks.filter { $0 == peer || $1 == peer }) }

    /// Restores all links.
    mutating func restoreAllLinks() {
        cluster.network.heal()
        cluster.trace.recorder?.recordEvent(.linksRestored, affecting: nil, at: cluster.now)
    }

    /// Leaves only the given pairs of peers connected, in both directions, and cuts all other
    /// links.
    mutating func cutAllLinks(except open: [(Int, Int)]) {
        restoreAllLinks()
        cutLinks(
            allLinks.filter { pair in !open.contains { $0 == pair || $0 == (pair.1, pair.0) } })
    }

    private var allLinks: [(Int, Int)] {
        let peers = 1...cluster.peers.count
        return peers.flatMap { one in peers.filter { $0 != one }.map { (one, $0) } }
    }

    private mutating func cutLinks(_ pairs: [(Int, Int)]) {
        let links = pairs.map { SIMD2(machineIndex(of: $0), machineIndex(of: $1)) }
        for link in links { cluster.network[link.x, link.y].cutUntil = .never }
        cluster.trace.recorder?.recordEvent(.linksCut(links), affecting: nil, at: cluster.now)
    }

    mutating func propose(at peer: Int) { cluster.proposeCommands(at: machineIndex(of: peer)) }

    /// Keeps a peer from starting elections for a while, although it can still vote.
    mutating func delayElections(of peer: Int, for duration: Duration) {
        cluster.handle(.event(.electionCooldown(for: duration)), at: machineIndex(of: peer))
    }

    /// Forges a pre-vote grant for a peer, so that it starts an election as if the pre-vote phase
    /// did not exist.
    mutating func forgePreVoteGrant(to peer: Int, from other: Int) {
        let term = node(peer).durable.term
        let reply = RequestVote.Reply(term: term, isGranted: true, isPreVote: true)
        cluster.checker.preVotes.recordGrant(of: id(other), to: id(peer), in: term.next)
        deliver(.requestVoteReply(reply), from: other, to: peer)
    }

    /// Asks a peer to hand over the leadership to `target` or, if `target` is `nil`, to a follower
    /// of its choice.
    mutating func transferLeadership(from peer: Int, to target: Int? = nil) {
        cluster.sendQuery(.transfer(to: target.map(id)), to: machineIndex(of: peer))
    }

    /// Tells `peer` that the host of `other` has refused a datagram, whether or not that is true.
    mutating func reportConnectionRefused(to peer: Int, by other: Int) {
        cluster.handle(
            .refused(by: cluster.network.addresses[machineIndex(of: other)]),
            at: machineIndex(of: peer))
    }

    /// Applies a fault to the next datagram of this kind from `sender` to `receiver`.
    mutating func interceptNextDatagram(
        _ kind: DatagramKind, from sender: Int, to receiver: Int, _ fate: ScriptedPacketFault
    ) {
        cluster.network.rules.append(
            PacketRule(
                kind: kind, sender: machineIndex(of: sender), receiver: machineIndex(of: receiver),
                fate: fate))
    }

    /// Injects a message as if the sender had just sent it.
    mutating func deliver(_ message: Message, from sender: Int, to receiver: Int) {
        let sequence = node(receiver).sequenceNumber(
            at: cluster.localTime(of: machineIndex(of: receiver)))
        let envelope = Envelope(to: id(receiver), sequence: sequence, message: message)
        let bytes = SimulationCodec.encodeWithoutDigests(envelope, from: id(sender))
        let source = cluster.network.addresses[machineIndex(of: sender)]
        cluster.handle(
            .datagram(IncomingDatagram(bytes, from: source)), at: machineIndex(of: receiver))
    }
}
