package import Raft
internal import RaftWire

/// One line of a peer's diagnostic log.
///
/// It has an event name and fields for programs, and a sentence for people. Each kind of event has
/// one static function or property, which defines its level, its fields and its message.
@usableFromInline
package struct LogLine: Hashable, Sendable {
    package let level: LogLevel

    private let content: Content

    /// The content of a log line.
    ///
    /// An observation of the Raft node is formatted only on demand, because every commit produces
    /// one and most log levels discard it.
    private enum Content: Hashable {
        case observed(Observation)
        case formatted(event: String, fields: [LogField], message: String)
    }

    init(_ observation: Observation) {
        level = observation.level
        content = .observed(observation)
    }

    /// Creates a log line for an observation of the Raft node.
    ///
    /// Where the public `Observation` enum cannot express why something happened, the reason is
    /// taken from `node`.
    ///
    /// `isReconfiguration` is true if a membership change caused the observation, and false if an
    /// `Event` did.
    init(_ observation: Observation, of node: borrowing RaftNode, isReconfiguration: Bool) {
        if node.hasLeaderGivenWay, let message = observation.descriptionAfterGivingWay {
            let fields = observation.fields + [.text("gaveWay", "noMajorityInTime")]
            self.init(observation.level, observation.name, fields, message)
            return
        }
        if case .electionStarted(let term, _) = observation, node.timing.failover == .timeoutOnly,
            let timeout = node.expiredElectionTimeout
        {
            self = .electionStarted(in: term, after: timeout, from: node.timing.electionTimeout)
            return
        }
        let message: String? =
            switch observation {
            case .leadershipLost(let term, .lostQuorum) where isReconfiguration:
                "no longer leads term \(term): "
                    + (node.abstention?.description ?? "the members have changed")
            case .leadershipLost(_, .lostQuorum): "\(observation) to renew its lease"
            case .voteRefused, .preVoteRefused:
                node.abstention.map { "\(observation); it abstains, because \($0)" }
            default: nil
            }
        self =
            message.map { Self(observation.level, observation.name, observation.fields, $0) }
            ?? Self(observation)
    }

    package init(_ level: LogLevel, _ event: String, _ fields: [LogField], _ message: String) {
        self.level = level
        content = .formatted(event: event, fields: fields, message: message)
    }

    /// The name of the event, such as `diskFull`, for programs that read the log.
    package var event: String {
        switch content {
        case .observed(let observation): observation.name
        case .formatted(let event, _, _): event
        }
    }

    package var fields: [LogField] {
        switch content {
        case .observed(let observation): observation.fields
        case .formatted(_, let fields, _): fields
        }
    }

    /// A description of the event for people.
    package var message: String {
        switch content {
        case .observed(let observation): observation.description
        case .formatted(_, _, let message): message
        }
    }
}

extension LogLine {
    /// Reports an election together with its random timeout, which shows why this peer went first.
    private static func electionStarted(
        in term: Term, after timeout: Duration, from range: ClosedRange<Duration>
    ) -> LogLine {
        LogLine(
            .info, "electionStarted",
            [.term(term), .reason(ElectionCause.timeout.rawValue), .duration("timeout", timeout)],
            "starts an election in term \(term), because its election timeout of "
                + "\(timeout.milliseconds) ms expired (drawn at random from "
                + "\(range.lowerBound.milliseconds) to \(range.upperBound.milliseconds) ms)")
    }

    static func startedListening(
        _ startup: StartupInfo, _ settings: ServerSettings, saved: DurableState,
        _ lastLog: LogPosition
    ) -> LogLine {
        let vote = saved.vote.map { "a vote for peer \($0)" } ?? "no vote"
        let log =
            lastLog.index == .zero
            ? "an empty log" : "a log up to entry \(lastLog.index) of term \(lastLog.term)"
        let savedState =
            saved.isEmpty
            ? "data directory is empty"
            : "saved state is at term \(saved.term), with \(vote) and \(log)"
        let peers = settings.peers.count
        let addresses = ([startup.endpoint] + startup.otherEndpoints).map(\.description)
        let position = peers == 1 ? "the only peer" : "one of \(peers) peers"
        let fields: [LogField?] = [
            .text("address", "\(startup.endpoint)"), .number("peers", UInt64(peers)),
            .term(saved.term), saved.vote.map { .number("votedFor", $0.number) },
            .number("lastLogIndex", lastLog.index.number),
            .number("lastLogTerm", lastLog.term.number),
            settings.version.map { .text("version", $0) },
        ]
        return LogLine(
            .info, "listening", fields.compactMap(\.self),
            "listens at \(addresses.joined(separator: " and ")), \(position) of "
                + "cluster \(settings.cluster); \(savedState)"
                + (settings.version.map { "; version \($0)" } ?? ""))
    }

    /// Reports that this machine's address has changed, and that the peer now listens at the new
    /// one.
    package static func addressChanged(to endpoints: [SocketAddress]) -> LogLine {
        let addresses = endpoints.map(\.description).joined(separator: " and ")
        return LogLine(
            .warning, "addressChanged", [.text("address", addresses)],
            "hears no other peer, and this machine has another address: listens at \(addresses)")
    }

    /// Reports that the peer listens at an additional address of its machine, so that new peers can
    /// reach it.
    package static func addressAdded(to endpoints: [SocketAddress]) -> LogLine {
        let addresses = endpoints.map(\.description).joined(separator: " and ")
        return LogLine(
            .info, "addressAdded", [.text("address", addresses)],
            "the other peers have changed: listens at \(addresses)")
    }

    /// Reports that the network path to a peer drops datagrams that are sent with UDP segmentation
    /// offload.
    package static func segmentedPacketsDropped(to peer: NodeID) -> LogLine {
        LogLine(
            .warning, "segmentsDropped", [.otherPeer(peer)],
            "peer \(peer) answers, but misses datagrams that are sent in batches (UDP segmentation offload): "
                + "sends them one by one from now on. Check the network's drivers and filters")
    }

    /// Reports that this machine no longer has the address at which the peer listens.
    package static func addressLost(_ endpoint: SocketAddress) -> LogLine {
        LogLine(
            .error, "addressLost", [.text("address", "\(endpoint)")],
            "this machine no longer has the address \(endpoint.hostText), so no other peer can reach "
                + "this one: give the machine that address again, or tell the cluster its new "
                + "one (with raftctl update --move, if raftctl init has set it up)")
    }

    static func evenMemberCount(_ advice: String) -> Self {
        Self(.warning, "evenNumber", [], advice)
    }

    package static func misconfigured(_ text: String) -> Self {
        Self(.warning, "misconfigured", [], text)
    }

    /// Reports that the state machine cannot read a snapshot, because a later version wrote it.
    static var snapshotUnreadable: LogLine {
        LogLine(
            .error, "snapshotUnreadable", [],
            "cannot read the snapshot of the cluster's data, and answers no client; "
                + "install the version that the other peers run, and restart")
    }

    static func snapshotTooLarge(_ bytes: Int) -> LogLine {
        LogLine(
            .error, "snapshotTooLarge", [.number("bytes", UInt64(bytes))],
            "a snapshot of \(bytes) bytes is too large to send, so the Raft log keeps growing; "
                + "shrink the state to at most \(Limits.snapshotBytes) bytes")
    }

    static func dataDirectoryRepaired(_ sentence: String) -> Self {
        Self(.warning, "repaired", [], sentence)
    }

    static func configurationReloaded(_ change: ConfigurationChange) -> LogLine {
        let keys = change.restartKeys.joined(separator: ", ")
        // A plain restart could start a health check that the leader has refused.
        let step =
            change.isServiceOutdated ? "run the commands that raftctl update prints" : "restart"
        let sentences = [
            change.logLevel.map { "logs at level \($0.rawValue) from now on" },
            change.file.map { "uses the new file, with \($0.peers.map(\.id).sorted().asPeers)" },
            keys.isEmpty ? nil : "\(step) to use what has changed in the configuration: \(keys)",
        ].compactMap(\.self)
        return LogLine(
            keys.isEmpty ? .info : .warning, "configurationRead",
            (change.logLevel.map { [.text("logLevel", $0.rawValue)] } ?? [])
                + (keys.isEmpty ? [] : [.text("restartKeys", keys)]),
            sentences.isEmpty
                ? "nothing has changed in the configuration" : sentences.joined(separator: "; "))
    }

    static func configurationRefused(_ reason: String) -> LogLine {
        LogLine(
            .error, "configurationRefused", [.detail(reason)],
            "configuration refused, the old one stays: \(reason)")
    }

    /// Reports that log lines were discarded, because whatever reads the log was too slow.
    package static func linesLost(_ count: UInt64) -> LogLine {
        LogLine(
            .warning, "linesLost", [.number("lines", count)],
            "lost \(count) line\(count == 1 ? "" : "s") of this log")
    }

    /// Reports an error that keeps the daemon from starting or from continuing.
    package static func fatal(_ reason: String) -> Self { Self(.error, "fatal", [], reason) }

    static var drained: LogLine {
        LogLine(
            .info, "drained", [], "is drained: it does not lead until you run raftctl undrain")
    }

    static var undrained: LogLine {
        LogLine(.info, "undrained", [], "is no longer drained: it may lead again")
    }

    static func paused(_ settings: ServerSettings) -> LogLine {
        let effect =
            settings.isLibrary
            ? "it does not hand over to a peer with a higher priority"
            : "it leaves the service to the operator"
        let reason = settings.isStoppedByOperator ? ", because the service was stopped by hand" : ""
        return LogLine(.info, "paused", [], "is paused\(reason): \(effect) until raftctl resume")
    }

    static var resumed: LogLine { LogLine(.info, "resumed", [], "is no longer paused") }

    static func handingOverToPreferredPeer(_ succession: Succession, at node: RaftNode) -> LogLine {
        let reason =
            switch succession.reason {
            case .drained: "this peer is drained"
            case .deaf: "no peer answers this one any longer"
            case .priority where node.isLeaving: "this peer leaves the cluster"
            case .priority where node.host.fitness.reason == .network:
                "this machine cannot use the floating address"
            case .priority: "that peer has a higher priority"
            }
        return LogLine(
            succession.reason == .deaf ? .warning : .info, "givesWay",
            [.otherPeer(succession.successor), .reason(succession.reason.rawValue)],
            "hands over to peer \(succession.successor): \(reason)")
    }

    static func heartbeatsDelayed(by duration: Duration) -> LogLine {
        LogLine(
            .warning, "heartbeatsDelayed", [.duration("delay", duration)],
            "heartbeats were sent \(duration.milliseconds) ms late in all, because this process was "
                + "frozen, got no processor or had to wait for memory: unless you froze it, raise its "
                + "limits (CPUQuota=, MemoryMax=, --cpus, --memory), or take load off the machine "
                + "and free memory there, or the leadership may be lost")
    }

    package static var stopped: LogLine { LogLine(.info, "stopped", [], "stopped") }

    static func messageUnencodable(_ peer: NodeID, _ reason: String) -> LogLine {
        LogLine(
            .error, "unencodable", [.otherPeer(peer), .detail(reason)],
            "cannot send a message to peer \(peer): \(reason)")
    }
}

extension Observation {
    /// The message for this observation if a leader has caused it by giving way, or `nil` if the
    /// usual message applies.
    var descriptionAfterGivingWay: String? {
        let reason = LeaseRelease.explanation
        return switch self {
        case .leadershipLost(let term, .lostQuorum):
            "no longer leads term \(term): gave way, because it could not reach a majority in time "
                + "to renew its lease"
        case .leaderSuspected(let leader, .deposed):
            "stops following peer \(leader): it could not reach a majority in time, and gave way"
        case .leadershipWon(let term, let votes, let peers, .deposed):
            "leads term \(term) with \(votes) of \(peers) votes, because \(reason)"
        case .following(let leader, let term, .deposed):
            "follows peer \(leader), the leader of term \(term), elected because \(reason)"
        default: nil
        }
    }
}
