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
/// which it reads them. ``PlaygroundWebsite`` streams the timeline to the page, whose
/// `observed.js` turns it into a recording for the lessons' player.
final class PlaygroundCluster {
    /// The timing is slow enough to watch, in milliseconds.
    static let heartbeat: UInt64 = 1_000
    static let electionTimeout: [UInt64] = [3_300, 5_000]

    private static let name = "playground"

    /// How often a peer is recorded even if nothing has changed.
    ///
    /// The page forgets old records, and must still find every peer's state among the recent ones.
    static let repeatInterval = Duration.milliseconds(500)

    /// How long a running peer may be silent before the page says that it does not answer.
    private static let silenceTimeout = Duration.seconds(2)

    /// How long the first election may take, which is normally a fraction of a second.
    private static let startTimeout = Duration.seconds(30)

    /// What has been observed of one peer.
    private struct Observations {
        var lastReport: StateReport?
        var lastRecorded = Instant.zero
        var lastHeard = Instant.now

        /// The term that the peer leads, according to its latest report or AppendEntries.
        var ledTerm: Term?
    }

    let peers: [PlaygroundPeer]
    let codec = DatagramCodec(cluster: name)
    var timeline = Timeline()
    var relay: Relay
    private(set) var logs = ObservedLogs()

    private let poller: StatePoller
    private let startDeadline = Instant.now + startTimeout
    private var lastAdvance = Instant.now
    private var observations: [NodeID: Observations] = [:]

    /// Writes the cluster file, and starts the peers.
    init(size: UInt64, raftd: String, in directory: ClusterDirectory) throws {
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

    /// The number of peers that make a majority.
    var majority: Int { peers.count / 2 + 1 }

    /// The peer without a fault that leads the latest term, or `nil` if there is none.
    var leader: PlaygroundPeer? {
        peers.first { $0.fault == nil && observations[$0.id]?.ledTerm == timeline.leaderTerm }
    }

    /// Returns whether the cluster has elected its first leader, and throws if it will not.
    func hasStarted() throws(StartFailure) -> Bool {
        if let peer = peers.first(where: \.isDown) {
            throw StartFailure(description: "peer \(peer.id.number) has exited; see above")
        }
        if timeline.leaderTerm > .zero { return true }
        guard Instant.now < startDeadline else {
            throw StartFailure(description: "the peers have not elected a leader in time")
        }
        return false
    }

    /// Forwards the waiting datagrams, and records what the peers have done.
    func advance() throws {
        // If the playground itself has stood still, the peers had no queries to answer.
        if Instant.now - lastAdvance >= Self.repeatInterval {
            for peer in peers { observations[peer.id]?.lastHeard = .now }
        }
        lastAdvance = .now
        // The replies are read first, so that any datagram that makes one outdated is seen before
        // that reply is recorded.
        let replies = try poller.receiveReplies(from: peers)
        try forwardDatagrams()
        for peer in peers {
            if try peer.detectExit() { recordFault(of: peer) }
            try peer.printErrors()
            if let reply = replies.last(where: { $0.report.id == peer.id }) {
                observations[peer.id, default: Observations()].lastHeard = .now
                // On an overloaded machine, a busy peer's replies may always be outdated.
                let age = Instant.now - observations[peer.id, default: Observations()].lastRecorded
                if poller.isUpToDate(reply) || age >= Self.silenceTimeout {
                    recordIfNew(reply.report, of: peer)
                }
            } else {
                recordIfSilent(peer)
            }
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

    /// Passes on and records the waiting datagrams.
    func forwardDatagrams() throws(SystemError) {
        for datagram in try relay.forwardWaitingDatagrams() {
            let log = logs[datagram.sender]
            logs.update(with: datagram)
            timeline.add(datagram, logs, hasChangedLog: logs[datagram.sender] != log)
            if case .appendEntries(let request) = datagram.message {
                observations[datagram.sender, default: Observations()].ledTerm = request.term
            }
            poller.invalidateReplies(of: datagram.sender)
            observations[datagram.sender, default: Observations()].lastHeard = .now
        }
    }

    private func recordFault(of peer: PlaygroundPeer) {
        poller.invalidateReplies(of: peer.id)
        // A restored peer needs a moment before it can answer.
        observations[peer.id, default: Observations()].lastHeard = .now
        if peer.isDown { observations[peer.id]?.ledTerm = nil }
        recordWithoutReport(peer)
    }

    /// Records a report if it differs from the previous one, or if that one is old.
    private func recordIfNew(_ report: StateReport, of peer: PlaygroundPeer) {
        let known = observations[peer.id, default: Observations()]
        let age = Instant.now - known.lastRecorded
        guard
            age >= Self.repeatInterval || report.differsVisibly(from: known.lastReport, after: age)
        else { return }
        logs.update(with: report)
        timeline.add(peer, report: report, logs)
        observations[peer.id]?.ledTerm = report.role == .leader ? report.term : nil
        observations[peer.id]?.lastReport = report
        observations[peer.id]?.lastRecorded = .now
    }

    /// Records a peer at intervals while it is dead or frozen, or does not answer.
    private func recordIfSilent(_ peer: PlaygroundPeer) {
        guard let known = observations[peer.id] else { return }
        let isSilent = !peer.isRunning || Instant.now - known.lastHeard >= Self.silenceTimeout
        if isSilent, Instant.now - known.lastRecorded >= Self.repeatInterval {
            recordWithoutReport(peer)
        }
    }

    private func recordWithoutReport(_ peer: PlaygroundPeer) {
        timeline.add(peer, lastReport: observations[peer.id]?.lastReport, logs)
        observations[peer.id]?.lastRecorded = .now
    }
}

/// The reason why the playground has not started.
struct StartFailure: Error, CustomStringConvertible {
    let description: String
}

extension StateReport {
    /// Returns whether the page would draw this report differently from one that is `age` older.
    fileprivate func differsVisibly(from old: StateReport?, after age: Duration) -> Bool {
        guard let old, role == old.role, term == old.term, votedFor == old.votedFor,
            leader == old.leader, holdsLease == old.holdsLease, lastLog == old.lastLog,
            commitIndex == old.commitIndex
        else { return true }
        guard let timer = electionTimer, let oldTimer = old.electionTimer else {
            return electionTimer != old.electionTimer
        }
        // A timer that has only run down is no change, but one that was reset is.
        return abs((timer + age - oldTimer).milliseconds) > 30
    }
}
