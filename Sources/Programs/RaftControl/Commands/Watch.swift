internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftWire

extension Command {
    static let watch = Command(
        syntax: CommandSyntax(
            "watch", "print every change of leader as it happens",
            explanation: """
                Prints a line for each change of leader, with its time and its reason, beginning with
                the one that made the current leader. On a terminal it also keeps the table of
                raftctl state up to date. A peer that has been silent for --timeout counts as
                unreachable.

                Exits with 0 on SIGINT, SIGTERM or SIGHUP, and when its reader is gone.
                """,
            examples: [
                "raftctl watch --json | while read -r change; do echo \"$change\"; done"
            ])
    ) { context in
        var watch = try ClusterWatch(context)
        let signals = try SignalPipe([.interrupt, .terminate, .hangUp])
        while signals.next() == nil, StandardStream.output.hasReader {
            try watch.advance(or: signals.descriptor)
        }
        return .done
    }
}

/// Watches a cluster, and prints the changes of leader.
struct ClusterWatch {
    private let context: CommandContext
    private let client: ClusterClient
    private var watcher: Watcher
    private var screen = Screen()
    private var query: PeerQuery

    /// The time of the last line.
    private var lastTime = Instant.zero

    init(_ context: CommandContext) throws {
        self.context = context
        client = try context.connect()
        query = client.query(.state, .calm)
        watcher = Watcher(from: .now, patience: context.timeout)
    }

    /// Waits until a peer answers, a signal arrives or the reader is gone, and prints the changes.
    mutating func advance(or signals: CInt) throws {
        let limit = watcher.deadline ?? .now + RetryPolicy.calm.longest
        try client.advance(
            &query, until: limit, or: [signals], hangUpOf: StandardStream.output.descriptor)
        let now = Instant.now
        let view = query.view(of: client.configuration, at: now, notOlderThan: context.timeout)
        let change = watcher.look(at: view, now)
        try show(change, view)
        query.change(toFindLeader: watcher.hasLostLeader, at: now)
        if client.followMembers(in: view, until: now + context.timeout) {
            query = client.query(.state, .calm)
        }
    }

    /// The time of a change: that of the election, which the leader remembers.
    ///
    /// If the leader was elected before the last line, it was only unreachable for a while. Then
    /// the present time counts.
    private mutating func time(of change: LeaderChangeNotice) throws -> String {
        var elected: Instant?
        if let leader = change.leader, let index = client.index(of: leader) {
            let targets = try client.replies(
                to: .leaderChanges(after: 0), ofPeersAt: [index], until: .now + context.timeout)
            elected =
                client.configuration.timeline(of: targets)?.tenures
                .last { $0.leadership.leader == leader && $0.leadership.term == change.term }?.since
        }
        let now = Instant.now
        lastTime = elected.flatMap { $0 > lastTime ? $0 : nil } ?? now
        return WallClock.timestamp(of: lastTime, at: now)
    }

    /// Prints a change, and the table on a terminal.
    private mutating func show(_ change: LeaderChangeNotice?, _ view: ClusterView) throws {
        guard !context.isJSON, context.console.isScreen else {
            guard let change else { return }
            let time = try time(of: change)
            return try context.write(json: change.json(at: time), lines: [change.line(at: time)])
        }
        guard view.isComplete || change != nil || screen.isInUse else { return }
        let lines = try change.map { [$0.line(at: try time(of: $0))] } ?? []
        let table = view.table(context.console.paint, width: context.console.width)
        try context.console.write(screen.update(table, above: lines))
    }
}
