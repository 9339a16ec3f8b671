internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Drains peers of one cluster, follows the service to another machine, and brings it back if it
/// fails everywhere else.
struct Drain {
    private let ids: [NodeID]
    private let context: CommandContext
    private let client: ClusterClient

    /// The peers that this command has itself drained already, so that an undo lifts that too.
    var drainedByThisCommand: [NodeID] = []

    private static let pollInterval = Duration.milliseconds(100)

    init(_ ids: [NodeID], _ context: CommandContext, _ client: ClusterClient) {
        self.ids = ids
        self.context = context
        self.client = client
    }

    /// The drain of a leader, for which a service that is still starting elsewhere is a success.
    func handOver() throws -> String {
        let before = try awaitSuccessor {
            let view = try viewWithOwnReports()
            return (view, view.obstacle(toHandingOverFrom: ids))
        }
        let (status, view) = try moveService(from: before, usualWait: context.timeout)
        guard let leadership = view.agreement.leadership, status != .undecided else {
            throw serviceError(view)
        }
        let outcome = "\(subject) drained; \(machines.describe(leadership))"
        guard status == .starting else { return outcome }
        return "\(outcome); the service is still starting there: see raftctl state"
    }

    /// The drain of `--all`, after which this machine may be switched off.
    func vacateMachine() throws -> String {
        guard ids.count < client.configuration.peers.count else {
            throw CommandError("all its peers are on this machine, so nothing was drained")
        }
        let before = try awaitSuccessor {
            let deadline = Instant.now + context.timeout / 4
            let view = try client.examine(until: deadline) { $0.pathFindings.isEmpty }.view
            return (view, view.obstacle(toDraining: ids))
        }
        let (status, served) = try moveService(from: before, usualWait: context.timeout * 2)
        guard status == .works else { throw serviceError(served) }
        let (found, view) = try client.leader(until: .now + context.timeout) {
            $1.obstacle(toLosing: ids) == nil
        }
        guard let found else {
            let reason = view.obstacle(toLosing: ids) ?? view.verdict.summaryWithCause
            throw CommandError("\(subject) drained, but \(reason)")
        }
        return "\(subject) drained; \(machines.describe(found))"
    }

    /// Waits until another peer could take the service over at once, and returns the last view.
    private func awaitSuccessor(_ examine: () throws -> (ClusterView, Finding?)) throws
        -> ClusterView
    {
        let deadline = serviceContext.deadline
        while true {
            let (view, obstacle) = try examine()
            guard let obstacle else { return view }
            let isWarming =
                obstacle.code == .standbysWarming || obstacle.code == .stateMachineWarming
            guard isWarming, .now < deadline else {
                let wasDrained = ids.allSatisfy { view.report(of: $0)?.isDrained == true }
                let outcome =
                    wasDrained
                    ? "\(subject) still drained, and the service was not moved"
                    : "nothing was drained"
                throw CommandError("\(outcome), because \(view.verdict.text(of: obstacle))")
            }
            Poll.pause(for: Self.pollInterval)
        }
    }

    /// Drains the peers, and waits until the service works elsewhere or the time runs out.
    ///
    /// Without `--timeout`, another peer has `usualWait` to take over. It is an error if none does,
    /// or if the service fails on all of them.
    private func moveService(from before: ClusterView, usualWait: Duration) throws
        -> (ServiceMove.Status, ClusterView)
    {
        var move = ServiceMove(awayFrom: ids, before: before, at: .now)
        try drainPeers(context.waitingByDefault(usualWait).restarted)
        var patience = Patience(serviceContext)
        while true {
            let view = try currentView()
            patience.note(view)
            let status = move.update(with: view, at: .now)
            if status == .failed { throw undo(before: before, failure: view) }
            if status == .works || .now >= patience.deadline + CommandReport.trial {
                return (status, view)
            }
            Poll.pause(for: Self.pollInterval)
        }
    }

    /// Drains the peers, and waits until another peer leads.
    private func drainPeers(_ context: CommandContext) throws {
        for id in ids { _ = try context.demand(.drain, of: id, client) }
        if try context.successor(client, where: { !ids.contains($0.leader) }) != nil { return }
        let waited = context.elapsed.inWords
        let view = try currentView()
        guard view.reports.contains(where: { $0.isLeader && ids.contains($0.id) }) else {
            if view.leaderReport != nil { return }
            throw CommandError("\(subject) drained, but there is \(view.verdict)")
        }
        throw CommandError(
            "\(subject) drained, and leads on until it can hand over: no other peer took over "
                + "within \(waited); see raftctl state")
    }

    /// Lifts this drain, but no earlier one, and returns the error that reports the outcome.
    private func undo(before: ClusterView, failure: ClusterView) -> CommandError {
        let lifted = ids.filter {
            drainedByThisCommand.contains($0) || before.report(of: $0)?.isDrained == false
        }
        guard let host = lifted.first(where: { before.report(of: $0)?.priority != 0 }) else {
            return serviceError(failure)
        }
        let cause = "the service does not work on another machine: \(obstacle(in: failure))"
        do {
            for id in lifted { _ = try context.restarted.demand(.undrain, of: id, client) }
        } catch {
            return CommandError("\(subject) still drained (\(error)), and \(cause); \(remedy)")
        }
        let undone = "\(cause); the drain of \(machines.names(lifted)) was undone"
        guard let leader = try? bringServiceBack(to: host) else {
            return CommandError("\(undone), but the service does not work yet; see raftctl state")
        }
        return CommandError("\(undone), and the service runs on \(machines.names([leader]))")
    }

    /// Moves the leadership to a peer, and returns where the service works; `nil` if it does not.
    private func bringServiceBack(to host: NodeID) throws -> NodeID? {
        var patience = Patience(serviceContext)
        var hasLed = false
        while .now < patience.deadline + CommandReport.trial {
            let view = try currentView()
            patience.note(view)
            if let leader = view.leaderReport?.id {
                if view.obstacleToService(without: []) == nil { return leader }
                if leader == host {
                    hasLed = true
                } else if hasLed {
                    return nil
                } else {
                    // The leader refuses until it has heard of the undrain, and while it resigns.
                    _ = try? context.restarted.ask(.transfer(to: host), of: leader, client)
                }
            }
            Poll.pause(for: Self.pollInterval)
        }
        return nil
    }

    /// A view in which the peers to drain have answered; without them, no safeguard would apply.
    private func viewWithOwnReports() throws -> ClusterView {
        let deadline = context.restarted.deadline
        while true {
            let view = try currentView()
            let silent = ids.filter { view.report(of: $0) == nil }
            if silent.isEmpty { return view }
            guard .now < deadline else {
                let reason = "there is no answer from \(machines.names(silent))"
                throw CommandError("the service was not moved, because \(reason)")
            }
            Poll.pause(for: Self.pollInterval)
        }
    }

    private func currentView() throws -> ClusterView {
        try client.view(until: .now + .milliseconds(500)) { $0.isComplete }
    }

    /// A standby that warms up and a health check take longer than a hand-over.
    private var serviceContext: CommandContext { context.waitingByDefault(.seconds(30)).restarted }
}

// The messages.
extension Drain {
    private var machines: Machines { Machines(client.configuration) }

    /// The beginning of a sentence, such as `db1 is`.
    private var subject: String { "\(machines.names(ids)) \(ids.count == 1 ? "is" : "are")" }

    private var remedy: String {
        let raftctl = "raftctl --config \(context.configurationPath.inShell)"
        return "to run the service here, type: "
            + "\(raftctl) undrain \(ids[0]) && sleep 1 && \(raftctl) transfer --to \(ids[0])"
    }

    private func obstacle(in view: ClusterView) -> String {
        view.obstacleToService(without: ids) ?? view.verdict.summaryWithCause
    }

    private func serviceError(_ view: ClusterView) -> CommandError {
        CommandError("\(subject) drained, but \(obstacle(in: view)); \(remedy)")
    }
}
