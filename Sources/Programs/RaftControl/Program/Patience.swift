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

    /// The longest stop and start on each machine so far.
    ///
    /// Only a longer one postpones the deadline, because a unit that fails starts again and again.
    private var spans: [String: Duration] = [:]

    init(_ context: CommandContext, while states: [CommandReport.State] = [.stopping, .starting]) {
        (self.context, self.states, deadline) = (context, states, context.deadline)
    }

    /// Notes the state of the leader's service, and says what takes longer than 2 s.
    mutating func note(_ view: ClusterView, at now: Instant = .now) {
        guard let leader = view.leaderReport, let command = leader.command,
            states.contains(command.state), command.failing != .stuck
        else { return }
        let words =
            "the service is \(command.state.rawValue) on \(view.machines.names([leader.id]))"
        let before = spans[words, default: .zero]
        guard command.since > before else { return }
        spans[words] = command.since
        if before < .seconds(2), command.since >= .seconds(2) {
            context.console.note("waiting: \(words)")
        }
        if !context.arguments.has(.timeout) { deadline = now + max(context.timeout, .seconds(2)) }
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
