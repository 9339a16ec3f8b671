internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Carries out `raftctl drain` for one cluster, which moves the service away from some peers and
/// keeps them from leading.
///
/// A drain has three stages:
///
/// 1. It waits until another peer could take over the service at once. If none can, it drains
///    nothing.
/// 2. It tells the peers to drain, and waits until another peer leads.
/// 3. It follows the service until it has proved to work on another machine. If the service fails
///    on all other machines, the drain is undone and the service is brought back.
///
/// Suppose that the service runs on peer 1, and that its configuration is broken on peers 2 and 3.
/// If the command returned after stage 2, `raftctl drain && reboot` would take down the only
/// machine on which the service works. Stage 3 instead sees the service fail on peers 2 and 3,
/// undrains peer 1, transfers leadership back to it, and exits with an error.
///
/// `handOver()` is the entry point for a plain drain, and `vacateMachine()` for `drain --all`.
struct Drain {
    /// The ids of the peers to drain.
    private let ids: [NodeID]
    private let context: CommandContext
    private let client: ClusterClient

    /// The peers that the caller has just drained itself, before it started the hand-over.
    ///
    /// If the drain has to be undone, these peers are undrained too. Peers that an earlier `raftctl
    /// drain` has drained stay drained.
    var drainedByThisCommand: [NodeID] = []

    private static let pollInterval = Duration.milliseconds(100)

    init(_ ids: [NodeID], _ context: CommandContext, _ client: ClusterClient) {
        self.ids = ids
        self.context = context
        self.client = client
    }

    /// Drains the leader, and returns a message that says where the service has moved.
    ///
    /// If the time runs out while the service is still starting on the new leader, the drain counts
    /// as a success.
    func handOver() throws -> String {
        let viewBefore = try waitUntilSuccessorIsReady {
            let view = try waitForRepliesFromPeersToDrain()
            return (view, view.handOverBlocker(from: ids))
        }
        let (status, view) = try moveService(from: viewBefore, defaultTimeout: context.timeout)
        guard let agreedLeader = view.agreement.agreedLeader, status != .undecided else {
            throw serviceNotWorkingError(view)
        }
        let outcome = "\(subjectAndVerb) drained; \(machines.describe(agreedLeader))"
        guard status == .starting else { return outcome }
        return "\(outcome); the service is still starting there: see raftctl state"
    }

    /// Drains this machine's peers for `drain --all`, and returns a message that names the leader.
    ///
    /// It succeeds only if this machine can be switched off afterwards, which means that the
    /// service works elsewhere and that the other peers form a majority.
    func vacateMachine() throws -> String {
        guard ids.count < client.configuration.peers.count else {
            throw CommandError("all its peers are on this machine, so nothing was drained")
        }
        let viewBefore = try waitUntilSuccessorIsReady {
            let deadline = Instant.now + context.timeout / 4
            let view = try client.pollClusterHealth(until: deadline) { $0.pathFindings.isEmpty }
                .view
            return (view, view.drainBlocker(for: ids))
        }
        let (status, viewAfterMove) = try moveService(
            from: viewBefore, defaultTimeout: context.timeout * 2)
        guard status == .works else { throw serviceNotWorkingError(viewAfterMove) }
        let (newLeader, view) = try client.waitForLeader(until: .now + context.timeout) {
            $1.reasonNotToStop(ids) == nil
        }
        guard let newLeader else {
            let reason = view.reasonNotToStop(ids) ?? view.verdict.summaryWithCause
            throw CommandError("\(subjectAndVerb) drained, but \(reason)")
        }
        return "\(subjectAndVerb) drained; \(machines.describe(newLeader))"
    }

    /// Waits until another peer could take over the service at once, and returns the last view of
    /// the cluster.
    ///
    /// The `examine` closure queries the cluster. It returns the view, and whatever blocks a
    /// hand-over. If the blocker is a standby instance or a state machine that is still warming up,
    /// the wait continues. Any other blocker is thrown as an error.
    private func waitUntilSuccessorIsReady(_ examine: () throws -> (ClusterView, Finding?)) throws
        -> ClusterView
    {
        let deadline = serviceContext.deadline
        while true {
            let (view, blocker) = try examine()
            guard let blocker else { return view }
            let isWarming = blocker.code == .standbysWarming || blocker.code == .stateMachineWarming
            guard isWarming, .now < deadline else {
                let wasDrained = ids.allSatisfy { view.report(of: $0)?.isDrained == true }
                let outcome =
                    wasDrained
                    ? "\(subjectAndVerb) still drained, and the service was not moved"
                    : "nothing was drained"
                throw CommandError("\(outcome), because \(view.verdict.text(of: blocker))")
            }
            Poll.sleep(for: Self.pollInterval)
        }
    }

    /// Drains the peers, and waits until the service works on another machine or the time runs out.
    ///
    /// Another peer must become leader within `defaultTimeout`, or within `--timeout` if that is
    /// given.
    ///
    /// - Throws: `CommandError` if no other peer takes over, or if the service fails on all other
    ///   peers.
    private func moveService(from before: ClusterView, defaultTimeout: Duration) throws
        -> (ServiceMoveTracker.Status, ClusterView)
    {
        var move = ServiceMoveTracker(awayFrom: ids, before: before, at: .now)
        try drainPeers(context.withDefaultTimeout(defaultTimeout).withFreshDeadline)
        var waitLimit = ExtendableDeadline(serviceContext)
        while true {
            let view = try currentView()
            waitLimit.extendIfNeeded(for: view)
            let status = move.update(with: view, at: .now)
            if status == .failed { throw undoDrain(before: before, failure: view) }
            if status == .works || .now >= waitLimit.deadline + CommandReport.probationPeriod {
                return (status, view)
            }
            Poll.sleep(for: Self.pollInterval)
        }
    }

    /// Drains the peers, and waits until another peer leads.
    private func drainPeers(_ context: CommandContext) throws {
        for id in ids { _ = try context.sendAndThrowIfRefused(.drain, to: id, client) }
        if try context.waitForSuccessor(client, where: { !ids.contains($0.leader) }) != nil {
            return
        }
        let waited = context.elapsed.inWords
        let view = try currentView()
        guard view.reports.contains(where: { $0.isLeader && ids.contains($0.id) }) else {
            if view.leaderReport != nil { return }
            throw CommandError("\(subjectAndVerb) drained, but there is \(view.verdict)")
        }
        throw CommandError(
            "\(subjectAndVerb) drained, and leads on until it can hand over: no other peer took over "
                + "within \(waited); see raftctl state")
    }

    /// Undoes this drain after the service has failed everywhere else, and returns an error that
    /// describes the outcome.
    ///
    /// Peers that were already drained before this command stay drained.
    private func undoDrain(before: ClusterView, failure: ClusterView) -> CommandError {
        let idsToUndrain = ids.filter {
            drainedByThisCommand.contains($0) || before.report(of: $0)?.isDrained == false
        }
        guard let host = idsToUndrain.first(where: { before.report(of: $0)?.priority != 0 }) else {
            return serviceNotWorkingError(failure)
        }
        let cause =
            "the service does not work on another machine: \(serviceFailureReason(in: failure))"
        do {
            for id in idsToUndrain {
                _ = try context.withFreshDeadline.sendAndThrowIfRefused(.undrain, to: id, client)
            }
        } catch {
            return CommandError(
                "\(subjectAndVerb) still drained (\(error)), and \(cause); \(recoveryAdvice)")
        }
        let undone = "\(cause); the drain of \(machines.namesJoinedByAnd(idsToUndrain)) was undone"
        guard let leader = try? bringServiceBack(to: host) else {
            return CommandError("\(undone), but the service does not work yet; see raftctl state")
        }
        return CommandError(
            "\(undone), and the service runs on \(machines.namesJoinedByAnd([leader]))")
    }

    /// Transfers leadership back to the peer `host`, and waits until the service works again.
    ///
    /// - Returns: The peer on which the service works, or `nil` if the time runs out or `host`
    ///   loses leadership again.
    private func bringServiceBack(to host: NodeID) throws -> NodeID? {
        var waitLimit = ExtendableDeadline(serviceContext)
        var hasLed = false
        while .now < waitLimit.deadline + CommandReport.probationPeriod {
            let view = try currentView()
            waitLimit.extendIfNeeded(for: view)
            if let leader = view.leaderReport?.id {
                if view.reasonServiceMoveIsUnconfirmed(awayFrom: []) == nil { return leader }
                if leader == host {
                    hasLed = true
                } else if hasLed {
                    return nil
                } else {
                    // The leader refuses the transfer until it learns of the undrain, and also
                    // while it is stepping down. The loop simply tries again.
                    _ = try? context.withFreshDeadline.sendControlRequest(
                        .transfer(to: host), to: leader, client)
                }
            }
            Poll.sleep(for: Self.pollInterval)
        }
        return nil
    }

    /// Polls until every peer that is to be drained has replied, and returns that view of the
    /// cluster.
    ///
    /// Without those replies, the command could not tell that one of these peers leads, and would
    /// skip the safety checks.
    private func waitForRepliesFromPeersToDrain() throws -> ClusterView {
        let deadline = context.withFreshDeadline.deadline
        while true {
            let view = try currentView()
            let silent = ids.filter { view.report(of: $0) == nil }
            if silent.isEmpty { return view }
            guard .now < deadline else {
                let reason = "there is no answer from \(machines.namesJoinedByAnd(silent))"
                throw CommandError("the service was not moved, because \(reason)")
            }
            Poll.sleep(for: Self.pollInterval)
        }
    }

    private func currentView() throws -> ClusterView {
        try client.fetchClusterView(until: .now + .milliseconds(500)) { $0.isComplete }
    }

    /// The context for the steps that wait for the service, with a default timeout of 30 s from
    /// now.
    ///
    /// These steps need more time than a hand-over of leadership, because a standby instance may
    /// have to warm up, or a health check may have to pass.
    private var serviceContext: CommandContext {
        context.withDefaultTimeout(.seconds(30)).withFreshDeadline
    }
}

// The parts of the drain's messages.
extension Drain {
    private var machines: MachineNames { MachineNames(client.configuration) }

    /// The start of a message about the drained machines, such as "db1 is" or "db1 and db2 are".
    private var subjectAndVerb: String {
        "\(machines.namesJoinedByAnd(ids)) \(ids.count == 1 ? "is" : "are")"
    }

    /// The advice that tells the user how to bring the service back to the drained machine.
    private var recoveryAdvice: String {
        let raftctl = "raftctl --config \(context.configurationPath.shellQuoted)"
        return "to run the service here, run: "
            + "\(raftctl) undrain \(ids[0]) && sleep 1 && \(raftctl) transfer --to \(ids[0])"
    }

    /// Returns the reason why the service does not work on the other machines after the drain.
    private func serviceFailureReason(in view: ClusterView) -> String {
        view.reasonServiceMoveIsUnconfirmed(awayFrom: ids) ?? view.verdict.summaryWithCause
    }

    /// Returns an error saying that the peers stay drained, but the service does not work on any
    /// other machine.
    private func serviceNotWorkingError(_ view: ClusterView) -> CommandError {
        CommandError(
            "\(subjectAndVerb) drained, but \(serviceFailureReason(in: view)); \(recoveryAdvice)")
    }
}
