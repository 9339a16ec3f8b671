internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Command {
    /// The `raftctl history` command, which prints the outages and the leader changes that the peers
    /// remember.
    package static let history = Command(
        syntax: CommandSyntax(
            "history", "show the recent outages and changes of leader",
            explanation: """
                Shows each outage of the service: when it began, how long it lasted, where the
                service came back, and why. In a pipe, or without an outage, there is a line for
                each leader instead, with the time without a leader (GAP BEFORE) and without the
                service (SERVICE GAP). Times are in UTC, by this machine's clock.

                An outage begins when the service ends or is told to stop, or with the first of
                --check-failures failed checks. It lasts until a check passes. Without a check, or
                if the first check after a start passes, it lasts until that start.

                "At most" counts from the last sign of life of a leader that was lost. "At least"
                means that no peer saw the beginning, as when the network was down, or a service
                without a check failed soon after its start. "So far" means that the outage is not
                over. A hyphen or "unknown" stands for a value that the peers could not measure.

                If all peers were down, as in a power cut, each one measures the outage with its wall
                clock, and history shows the median, which may be 30 s too long. A machine without a
                hardware clock boots with the wrong time. Its figure is corrected if the clock is set
                within ten minutes of the boot, but the journal keeps the first one.

                Each raftd keeps the last 256 outages on its disk, and adds up those of a crash
                loop in one line. It forgets other changes of leader when it restarts. A program
                that uses the library keeps both only in memory.
                """,
            examples: ["raftctl history"])
    ) { context in
        let client = try context.makeClient()
        let targets = try client.fetchReplies(to: .history, until: context.deadline)
        let clock = HistoryClock()
        guard let timeline = client.configuration.timeline(of: targets, clock) else {
            throw client.configuration.noReplyError(within: context.timeout)
        }
        if targets.contains(where: \.lacksPages) {
            context.console.printNotice(
                "some lines may be missing, because a peer has stopped answering")
        }
        if let notice = client.configuration.minorityNotice(for: targets) {
            context.console.printNotice(notice)
        }
        try context.write(
            json: timeline.historyJSON(
                of: client.configuration, at: clock.now, clock: clock.timestamp),
            lines: timeline.historyTableLines(
                context.console.paint, MachineNames(client.configuration), at: clock.now,
                width: context.console.width, clock: clock.timestamp))
        return .done
    }
}

extension Query {
    /// Asks for all leader changes, and then for all outages.
    static let history = Query.leaderChanges(after: 0, thenOutages: true)
}

extension PeerQuery.Target {
    fileprivate var lacksPages: Bool { replies.last?.reply.nextPage != nil }
}

extension ClusterConfiguration {
    /// Merges the leader changes and the outages that the peers have reported into one timeline.
    ///
    /// Returns `nil` if no peer has replied.
    func timeline(of targets: [PeerQuery.Target], _ clock: HistoryClock = HistoryClock())
        -> LeaderTimeline?
    {
        let replies = zip(peers, targets).map { (peer: $0.id, pages: $1.replies) }.filter {
            !$0.pages.isEmpty
        }
        guard !replies.isEmpty else { return nil }
        var timeline = LeaderTimeline(replies.map { ReportedLeaderChanges(of: $0.peer, $0.pages) })
        if timing.failover == .timeoutOnly,
            timeline.tenures.first?.cause == ElectionCause.timeout.rawValue
        {
            timeline.tenures[0].followsStartupTimeout = true
        }
        let missing = targets.filter(\.replies.isEmpty).map(\.unreachable)
        timeline.add(MergedOutages(replies, missing: missing, clock), MachineNames(self), clock)
        return timeline
    }

    /// Says who is missing from the history, unless a majority has replied.
    func minorityNotice(for targets: [PeerQuery.Target]) -> String? {
        let missing = zip(peers, targets).filter { $1.replies.isEmpty }.map(\.0.id)
        guard peers.count - missing.count <= peers.count / 2 else { return nil }
        let names = MachineNames(self).namesJoinedByAnd(missing)
        return "no answer from \(names), so this history may be incomplete"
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
