internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftWire

extension Command {
    /// The `raftctl watch` command, which prints every leader change until it is interrupted.
    package static let watch = Command(
        syntax: CommandSyntax(
            "watch", "print every change of leader as it happens",
            explanation: """
                Prints a line with the time and the reason for each change of leader, starting with
                the election of the current leader. On a terminal, it also shows the table of
                raftctl state and keeps it up to date. A peer that has not answered within --timeout
                counts as unreachable.

                Exits with 0 on SIGINT, SIGTERM or SIGHUP, or when the program that reads its output
                has exited.
                """,
            examples: [
                "raftctl watch --json | while read -r change; do echo \"$change\"; done"
            ])
    ) { context in
        var watch = try ClusterWatch(context)
        let signals = try SignalPipe([.interrupt, .terminate, .hangUp], untilExit: true)
        while signals.next() == nil, StandardStream.output.hasReader {
            try watch.pollAndPrintLeaderChange(interruptedBy: signals.descriptor)
        }
        return .done
    }
}

/// The state of a running `raftctl watch`, which polls the peers and prints each leader change.
///
/// `LeaderChangeDetector` decides what counts as a change. This type does the polling and the
/// printing.
struct ClusterWatch {
    private let context: CommandContext
    private let client: ClusterClient
    private var detector: LeaderChangeDetector
    private var statusArea = TerminalStatusArea()
    private var query: PeerQuery

    /// The timestamp of the most recently printed change.
    private var lastChangeTime: EventTime?

    /// For each former leader, the number of the last leader change that it has reported.
    private var lastChangeNumbers: [NodeID: UInt64] = [:]

    init(_ context: CommandContext) throws {
        self.context = context
        client = try context.makeClient()
        query = client.makeQuery(.state, .slowPolling)
        detector = LeaderChangeDetector(from: .now, initialTimeout: context.timeout)
    }

    /// Waits for the next reply from a peer, and prints any leader change that it reveals.
    ///
    /// The wait also ends when a timer is due, when the `signals` descriptor becomes readable, or
    /// when the reader of standard output closes its pipe.
    mutating func pollAndPrintLeaderChange(interruptedBy signals: CInt) throws {
        let limit = detector.deadline ?? .now + RetryPolicy.slowPolling.longestDelay
        try client.advanceQuery(
            &query, until: limit, or: [signals], hangUpOf: StandardStream.output.descriptor)
        let now = Instant.now
        let view = query.makeClusterView(
            of: client.configuration, at: now, notOlderThan: context.timeout)
        let change = detector.detectChange(in: view, at: now)
        try printChange(change, view)
        query.adjustPollingRate(isLeaderLost: detector.hasLostLeader, at: now)
        if client.discoverMembers(in: view, until: now + context.timeout) {
            query = client.makeQuery(.state, .slowPolling)
        }
    }

    /// Returns the timestamp to print for a leader change.
    ///
    /// Normally this is the time of the election, as the new leader reports it. However, a leader
    /// that was only unreachable for a while reappears without a new election. Its election time is
    /// then older than the last printed change, so the current time is used instead.
    private mutating func timestamp(for change: LeaderChangeNotice) throws -> String {
        let electionTime = try change.leader.flatMap { try fetchElectionTime(of: $0, change.term) }
        let now = Instant.now
        var time = electionTime ?? EventTime(now)
        if let lastChangeTime, time <= lastChangeTime { time = EventTime(now) }
        lastChangeTime = time
        return HistoryClock().timestamp(of: time)
    }

    /// Asks a leader when it was elected, without fetching its whole history again.
    private mutating func fetchElectionTime(of leader: NodeID, _ term: Term?) throws -> EventTime? {
        guard let index = client.index(of: leader) else { return nil }
        let known = lastChangeNumbers.removeValue(forKey: leader) ?? 0
        let targets = try client.fetchReplies(
            to: .leaderChanges(after: known), ofPeersAt: [index], until: .now + context.timeout)
        guard case .leaderChanges(let page)? = targets[index].replies.last?.reply else {
            return nil
        }
        let tenure = client.configuration.timeline(of: targets)?.tenures
            .last { $0.leadership.leader == leader && $0.leadership.term == term }
        // After a restart, a peer numbers its changes from 1 again.
        if tenure == nil, known > 0 { return try fetchElectionTime(of: leader, term) }
        lastChangeNumbers[leader] = page.changes.last?.number
        return tenure?.since
    }

    /// Prints a leader change if there is one, and redraws the table of peers if the output is a
    /// terminal.
    private mutating func printChange(_ change: LeaderChangeNotice?, _ view: ClusterView) throws {
        guard !context.isJSON, context.console.supportsCursorMovement else {
            guard let change else { return }
            let time = try timestamp(for: change)
            return try context.write(json: change.json(at: time), lines: [change.line(at: time)])
        }
        guard view.isComplete || change != nil || statusArea.isInUse else { return }
        let lines = try change.map { [$0.line(at: try timestamp(for: $0))] } ?? []
        let table = view.tableLines(context.console.paint, width: context.console.width)
        try context.console.write(statusArea.redrawSequence(showing: table, printingAbove: lines))
    }
}
