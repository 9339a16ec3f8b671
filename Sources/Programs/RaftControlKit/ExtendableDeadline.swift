internal import RaftCommandLine
internal import RaftPOSIX
package import Raft
package import RaftClient
internal import RaftVerdict
package import RaftWire

/// A command's deadline that is extended while the leader's service is stopping or starting.
///
/// A service takes its own time to stop and to start, which no default timeout can anticipate. A
/// command that waits for a hand-over or for the service therefore passes each new view of the
/// cluster to `extendIfNeeded(for:at:)`, and keeps waiting until `deadline`. An explicit
/// `--timeout` is never extended.
package struct ExtendableDeadline {
    /// The time at which the command gives up, including all extensions so far.
    package var deadline: Instant { serviceDeadline.end }
    private var serviceDeadline: ServiceDeadline
    private let context: CommandContext
    /// The states of the service during which the deadline is extended.
    private let extendingStates: [CommandReport.State]

    /// The progress messages that have been printed, so that none is printed twice.
    private var printedMessages: Set<String> = []

    /// Starts with the context's deadline, which is extended while the service is in one of the
    /// given states.
    package init(
        _ context: CommandContext,
        while extendingStates: [CommandReport.State] = [.stopping, .starting]
    ) {
        self.context = context
        self.extendingStates = extendingStates
        serviceDeadline = ServiceDeadline(
            context.timeout, from: context.deadline - context.timeout,
            extendedWhile: context.arguments.has(.timeout) ? [] : extendingStates)
    }

    /// The total length of the wait, which is the original timeout plus all extensions.
    package var extendedTimeout: Duration { context.timeout + (deadline - context.deadline) }

    /// Extends the deadline if the view shows that the leader's service is still stopping or
    /// starting.
    ///
    /// Once a stop or start has lasted 2 s, this also tells the user what the command is waiting
    /// for. A service that is reported as stuck gets no extension.
    package mutating func extendIfNeeded(for view: ClusterView, at now: Instant = .now) {
        guard let leader = view.leaderReport, let command = leader.command,
            extendingStates.contains(command.state), command.health.blocker != .stuck
        else { return }
        let name = view.machines.namesJoinedByAnd([leader.id])
        let message =
            command.state == .stopping
            ? view.setup.stopping(on: name) : view.setup.starting(on: name)
        if command.timeInState >= .seconds(2), printedMessages.insert(message).inserted {
            context.console.printNotice("waiting: \(message)")
        }
        serviceDeadline.extendIfNeeded(for: command, at: now)
    }

    /// Waits until the peers agree on a leader that satisfies `isWanted`, extending the deadline as
    /// needed.
    ///
    /// - Returns: The leader, or `nil` if the deadline passed first, and the last view of the
    ///   cluster.
    package mutating func waitForLeader(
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
