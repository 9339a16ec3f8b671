internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

/// Postpones a default timeout while the service stops or starts, because a unit has its own time.
struct Patience {
    private(set) var deadline: Instant
    private let context: CommandContext
    private let states: [CommandReport.State]

    /// The longest stop and the longest start so far, on any machine.
    ///
    /// The deadline moves by at most their sum and ``margin``, because a unit that fails starts again
    /// and again. With a timeout of 60 s and starts of 4 s, the wait ends after about 66 s.
    private var longest: [CommandReport.State: Duration] = [:]

    /// The notes that were printed already.
    private var printed: Set<String> = []

    /// The time to see that a stop or start is still going on, however short the timeout is.
    private static let margin = Duration.seconds(2)

    init(_ context: CommandContext, while states: [CommandReport.State] = [.stopping, .starting]) {
        self.context = context
        self.states = states
        deadline = context.deadline
    }

    /// The length of the whole wait: the timeout, and the time by which it was postponed.
    var extendedTimeout: Duration { context.timeout + (deadline - context.deadline) }

    /// Notes the state of the leader's service, and says what takes longer than 2 s.
    mutating func note(_ view: ClusterView, at now: Instant = .now) {
        guard let leader = view.leaderReport, let command = leader.command,
            states.contains(command.state), command.failing != .stuck
        else { return }
        let words =
            "the service is \(command.state.rawValue) on \(view.machines.names([leader.id]))"
        if command.since >= .seconds(2), printed.insert(words).inserted {
            context.console.note("waiting: \(words)")
        }
        // The part of a stop or start before this wait began has used none of the timeout.
        let waited = context.timeout + (now - context.deadline)
        let duration = min(command.since, waited)
        guard !context.arguments.has(.timeout), duration > longest[command.state, default: .zero]
        else { return }
        longest[command.state] = duration
        let latest = context.deadline + longest.values.reduce(Self.margin, +)
        deadline = max(deadline, min(latest, now + max(context.timeout, Self.margin)))
    }

    /// Waits for a leader that is wanted.
    mutating func leader(
        of client: ClusterClient, where isWanted: (Leadership, ClusterView) -> Bool
    )
        throws -> (leadership: Leadership?, view: ClusterView)
    {
        while true {
            let found = try client.leader(until: deadline) { leadership, view in
                if isWanted(leadership, view) { return true }
                note(view)
                return false
            }
            if found.leadership != nil || .now >= deadline { return found }
        }
    }
}
