internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

/// A command's deadline that is extended while the leader's service is stopping or starting.
///
/// A service takes its own time to stop and to start, which no default timeout can anticipate. A
/// command that waits for a hand-over or for the service therefore passes each new view of the
/// cluster to `extendIfNeeded(for:at:)`, and keeps waiting until `deadline`. An explicit
/// `--timeout` is never extended.
///
/// Suppose that `raftctl transfer` has a timeout of 500 ms, and that the service on peer 1 needs 10
/// s to stop. With a fixed deadline, the command would report a failure although the transfer is
/// going well. Instead, the deadline stays about 2 s ahead for as long as peer 1 reports that its
/// service is stopping.
///
/// A failing service restarts over and over, which must not extend the deadline forever. So only
/// the longest stop and the longest start are added to the timeout. With a timeout of 60 s and a
/// service that always fails 4 s into its start, the wait ends after about 66 s at the latest.
struct ExtendableDeadline {
    /// The time at which the command gives up, including all extensions so far.
    private(set) var deadline: Instant
    private let context: CommandContext
    /// The states of the service during which the deadline is extended.
    private let extendingStates: [CommandReport.State]

    /// The longest time that the service has been seen to spend stopping, and the longest time
    /// starting.
    ///
    /// The deadline is extended by at most the sum of the two, plus `margin`.
    private var longestDurations: [CommandReport.State: Duration] = [:]

    /// The progress messages that have been printed, so that none is printed twice.
    private var printedMessages: Set<String> = []

    /// The extra time that a command waits beyond the duration of the service's stop or start.
    ///
    /// Without it, a very short timeout could expire before the next report shows that the service
    /// is still stopping or starting.
    private static let margin = Duration.seconds(2)

    /// Starts with the context's deadline, which is extended while the service is in one of the
    /// given states.
    init(
        _ context: CommandContext,
        while extendingStates: [CommandReport.State] = [.stopping, .starting]
    ) {
        self.context = context
        self.extendingStates = extendingStates
        deadline = context.deadline
    }

    /// The total length of the wait, which is the original timeout plus all extensions.
    var extendedTimeout: Duration { context.timeout + (deadline - context.deadline) }

    /// Extends the deadline if the view shows that the leader's service is still stopping or
    /// starting.
    ///
    /// Once a stop or start has lasted 2 s, this also tells the user what the command is waiting
    /// for. A service that is reported as stuck gets no extension.
    mutating func extendIfNeeded(for view: ClusterView, at now: Instant = .now) {
        guard let leader = view.leaderReport, let command = leader.command,
            extendingStates.contains(command.state), command.failing != .stuck
        else { return }
        let message =
            "the service is \(command.state.rawValue) on \(view.machines.namesJoinedByAnd([leader.id]))"
        if command.timeInState >= .seconds(2), printedMessages.insert(message).inserted {
            context.console.printNotice("waiting: \(message)")
        }
        // If the stop or start began before this wait, that earlier part has used none of the
        // timeout and does not count.
        let waited = context.timeout + (now - context.deadline)
        let duration = min(command.timeInState, waited)
        guard !context.arguments.has(.timeout),
            duration > longestDurations[command.state, default: .zero]
        else { return }
        longestDurations[command.state] = duration
        let latest = context.deadline + longestDurations.values.reduce(Self.margin, +)
        deadline = max(deadline, min(latest, now + max(context.timeout, Self.margin)))
    }

    /// Waits until the peers agree on a leader that satisfies `isWanted`, extending the deadline as
    /// needed.
    ///
    /// - Returns: The leader, or `nil` if the deadline passed first, and the last view of the
    ///   cluster.
    mutating func waitForLeader(
        using client: ClusterClient, where isWanted: (LeaderAndTerm, ClusterView) -> Bool
    )
        throws -> (leadership: LeaderAndTerm?, view: ClusterView)
    {
        while true {
            let found = try client.waitForLeader(until: deadline) { leadership, view in
                if isWanted(leadership, view) { return true }
                extendIfNeeded(for: view)
                return false
            }
            if found.leadership != nil || .now >= deadline { return found }
        }
    }
}
