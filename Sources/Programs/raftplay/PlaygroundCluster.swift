import Raft
import RaftJSON
import RaftPOSIX
import RaftWire

/// The playground's cluster: real `raftd` processes, the relay between them, and the timeline of
/// what they do.
///
/// `raftd` does not know that it is in the playground. Everything on the page comes from three
/// sources: the datagrams that pass the ``Relay``, the peers' replies to the ``StatePoller``, and
/// the faults that the viewer has caused. This type puts them into the ``Timeline`` in the order in
/// which they happened. ``PlaygroundWebsite`` streams the timeline to the page, whose
/// `observed.js` turns it into a recording for the lessons' player.
final class PlaygroundCluster {
    /// The timing is slow enough to watch, in milliseconds.
    static let heartbeat: UInt64 = 1_000
    static let electionTimeout: [UInt64] = [3_300, 5_000]

    private static let name = "playground"

    /// How often a peer is recorded even if nothing has changed.
    ///
    /// The page forgets old records, and must still find every peer's state among the recent ones.
    private static let repeatInterval = Duration.milliseconds(500)

    let peers: [PlaygroundPeer]
    var timeline = Timeline()

    private var relay: Relay
    private let poller: StatePoller
    private var lastRecorded: [NodeID: (time: Instant, report: StateReport?)] = [:]

    /// Writes the cluster file, and starts the peers.
    init(size: UInt64, raftd: String, in directory: ClusterDirectory) throws {
        let codec = DatagramCodec(cluster: Self.name)
        peers = try (1...size).map { try PlaygroundPeer(NodeID($0), raftd: raftd, in: directory) }
        relay = Relay(between: peers, codec: codec)
        poller = try StatePoller(codec: codec)
        try FileUtilities.write(configuration, to: directory.clusterFile)
        for peer in peers { try peer.start() }
    }

    private var configuration: String {
        JSONWriter.objectLine { json in
            json.write(Self.name, "cluster")
            json.write(Self.heartbeat, "heartbeatMilliseconds")
            json.write(Self.electionTimeout, "electionTimeoutMilliseconds")
            // With probing, the followers would notice a silent leader before their timers run
            // out. Without it, they hold the election that the paper describes.
            json.write(false, "probing")
            json.writeList(of: peers, "peers") { peer, json in
                json.write(peer.id.number, "id")
                json.write("\(peer.relaySocket.localAddress)", "address")
            }
        }
    }

    /// The descriptors that the event loop must wait on.
    var descriptors: [CInt] { [poller.descriptor] + peers.map { $0.relaySocket.descriptor } }

    /// When ``advance()`` must be called at the latest.
    var deadline: Instant { poller.deadline }

    /// Returns whether the cluster has elected its first leader, and throws if a peer has exited
    /// before that.
    func hasStarted() throws(StartFailure) -> Bool {
        if let peer = peers.first(where: \.isDown) { throw StartFailure(peer: peer.id) }
        return timeline.leaderTerm > .zero
    }

    /// Forwards the waiting datagrams, and records what the peers have done.
    func advance() throws {
        // Any datagram that a peer sent before its report is already waiting at the relay, so
        // reading in this order puts that datagram into the timeline first.
        let reports = try poller.receiveReports(from: peers)
        try forwardDatagrams()
        for peer in peers {
            if try peer.detectExit() { recordFault(of: peer) }
            let report = reports.first { $0.id == peer.id && poller.isCurrent($0) }
            recordIfNecessary(peer, report: report)
        }
        try poller.queryIfDue(peers, at: .now)
    }

    /// Breaks a peer, or restores it if `fault` is `nil`.
    func setFault(_ fault: Fault?, of peer: PlaygroundPeer) throws(SystemError) {
        // Datagrams that were sent before the click must not be affected by it.
        try forwardDatagrams()
        if let fault { peer.apply(fault) } else { try peer.restore() }
        recordFault(of: peer)
    }

    /// Kills all peers and their guards.
    func stop() {
        for peer in peers { peer.killWithGuard() }
    }

    private func forwardDatagrams() throws(SystemError) {
        for datagram in try relay.forwardWaitingDatagrams() {
            timeline.add(datagram)
            poller.invalidateReport(of: datagram.sender)
        }
    }

    private func recordFault(of peer: PlaygroundPeer) {
        poller.invalidateReport(of: peer.id)
        record(peer, report: nil)
    }

    /// Records a peer if its report differs from the previous one, or if that one is old.
    private func recordIfNecessary(_ peer: PlaygroundPeer, report: StateReport?) {
        let last = lastRecorded[peer.id] ?? (.zero, nil)
        let age = Instant.now - last.time
        guard let report else {
            // A running peer normally answers soon, so it gets more time than a dead one.
            let limit = Self.repeatInterval * (peer.isRunning ? 4 : 1)
            if age >= limit { record(peer, report: nil) }
            return
        }
        if age >= Self.repeatInterval || report.differsVisibly(from: last.report, after: age) {
            record(peer, report: report)
        }
    }

    private func record(_ peer: PlaygroundPeer, report: StateReport?) {
        timeline.add(peer, report: report)
        lastRecorded[peer.id] = (.now, report)
    }
}

/// The error that a peer has exited before the first election.
struct StartFailure: Error, CustomStringConvertible {
    let peer: NodeID

    var description: String { "peer \(peer.number) could not start; its message is above" }
}

extension StateReport {
    /// Returns whether the page would draw this report differently from one that is `age` older.
    fileprivate func differsVisibly(from old: StateReport?, after age: Duration) -> Bool {
        guard let old, role == old.role, term == old.term, votedFor == old.votedFor,
            leader == old.leader, holdsLease == old.holdsLease
        else { return true }
        guard let timer = electionTimer, let oldTimer = old.electionTimer else {
            return electionTimer != old.electionTimer
        }
        // A timer that has only run down is no change, but one that was reset is.
        return abs((timer + age - oldTimer).milliseconds) > 30
    }
}
