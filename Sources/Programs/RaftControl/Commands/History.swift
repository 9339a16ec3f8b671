internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Command {
    /// The `raftctl history` command, which merges and prints the leader changes that the peers
    /// remember.
    static let history = Command(
        syntax: CommandSyntax(
            "history", "show the changes of leader that the peers remember",
            explanation: """
                Shows the recent changes of leader, merged from what all peers remember. Each line
                says when a peer became the leader, how long it led, how long there was no leader
                before it, and why it was elected. If there is no leader now, the last line says
                since when. Times are in UTC, by this machine's clock.

                If the cluster runs a service, SERVICE GAP is the time from the end of one run to
                the start of the next. It does not include the time that the service takes to stop
                and to get ready. Gaps under the same leader get their own lines, up to the last
                eight. A failure within 1 s of a start counts as part of the previous gap.

                With --check-on all, a gap also begins at the first of --check-failures failed
                checks on the leader, and lasts until a leader's check passes.

                A gap begins when the old leader, or the guard process that supervises its service,
                asks for an election. If neither could ask, for example after a hang, the gap is
                counted from the leader's last sign of life, and is marked "at most".

                A peer forgets these events when it restarts. A hyphen means that a value is
                unknown, and "at least" means that no peer saw the beginning.
                """,
            examples: ["raftctl history"])
    ) { context in
        let client = try context.makeClient()
        let targets = try client.fetchReplies(to: .leaderChanges(after: 0), until: context.deadline)
        guard let timeline = client.configuration.timeline(of: targets) else {
            throw client.configuration.noReplyError(within: context.timeout)
        }
        let now = Instant.now
        let clock = { WallClock.timestamp(of: $0, at: now) }
        try context.write(
            json: timeline.historyJSON(of: client.configuration, at: now, clock: clock),
            lines: timeline.historyTableLines(
                context.console.paint, MachineNames(client.configuration), at: now,
                width: context.console.width, clock: clock))
        return .done
    }
}

extension WallClock {
    /// Returns the UTC timestamp of a past event.
    static func timestamp(of time: EventTime, at now: Instant) -> String {
        timestamp(millisecondsAgo: Int((now - time).milliseconds))
    }
}

extension ClusterConfiguration {
    /// Merges the leader changes that the peers have reported into one timeline.
    ///
    /// Returns `nil` if no peer has replied.
    func timeline(of targets: [PeerQuery.Target]) -> LeaderTimeline? {
        let histories = zip(peers, targets).compactMap { peer, target in
            target.replies.isEmpty ? nil : ReportedLeaderChanges(of: peer.id, target.replies)
        }
        return histories.isEmpty ? nil : LeaderTimeline(histories)
    }

    /// Returns the error to report when none of the queried peers has replied within the time
    /// limit.
    ///
    /// If `indices` is `nil`, all peers were queried.
    func noReplyError(fromPeersAt indices: [Int]? = nil, within limit: Duration) -> CommandError {
        let indices = indices ?? Array(peers.indices)
        let subject =
            indices.count == 1
            ? "peer \(peers[indices[0]].id) does not" : "none of the \(indices.count) peers"
        return CommandError("\(subject) answer within \(limit.inWords); see \(raftctl("state"))")
    }
}
