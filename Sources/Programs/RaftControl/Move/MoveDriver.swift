internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

/// Carries out a `ServiceMove` against the real peers, and prints each step on standard error.
struct MoveDriver {
    private(set) var move: ServiceMove
    private let context: CommandContext
    private let client: ClusterClient

    /// The latest view of the cluster.
    private(set) var view: ClusterView

    /// Why the service did not work when the move itself ended, before anything was undone.
    private(set) var lastProblem = ""

    /// The time from the request until the service worked again, without the rest of its trial.
    private(set) var duration = Duration.zero

    private var requestTime: Instant?
    private var wasWorking = false

    /// Why the last unanswered request got no reply.
    private var sendError: (any Error)?
    private var narrator = MoveNarrator()

    /// The longest wait for one reply, during which a signal goes unnoticed.
    private static let requestTimeout = Duration.seconds(2)

    /// How long a peer gets to report its state, which a silent peer costs only once in a command.
    static let pollTimeout = Duration.milliseconds(500)

    /// Prepares a move whose successor has to be elected within the timeout of `context`.
    init(
        _ goal: ServiceMove.Goal, monitoringFor time: Duration? = nil,
        alreadyDrained: [NodeID] = [], pauses: PauseTracker = PauseTracker(),
        _ context: CommandContext, _ client: ClusterClient
    ) {
        let timeouts = ServiceMove.Timeouts(
            handOver: context.timeout, isExplicit: context.arguments.has(.timeout))
        move = ServiceMove(
            goal, timeouts, monitoringFor: time, alreadyDrained: alreadyDrained, pauses: pauses,
            targetSilentSince: goal.target.flatMap(client.startOfSilence), at: .now)
        view = ClusterView(of: [], in: client.configuration)
        self.context = context
        self.client = client
    }

    mutating func run() -> MoveOutcome {
        context.console.signals?.catchInterruptions()
        while true {
            // An error must not end the command before it has tried to undo the move.
            view = (try? fetchView()) ?? ClusterView(of: [], in: client.configuration)
            recordProgress()
            if context.console.signals?.isInterrupted == true { move.interrupt() }
            let action = move.step(view, at: .now)
            let prefix = context.arguments.has(.all) ? "\(view.cluster): " : ""
            for line in narrator.newLines(about: move, view) {
                context.console.printNotice(prefix + line)
            }
            switch action {
            case .send(let query, let peer): send(query, to: peer)
            case .wait: Poll.sleep(for: ServiceMove.pollInterval)
            case .finish(let outcome): return outcome
            }
        }
    }

    private func fetchView() throws -> ClusterView {
        // Before `drain --all` begins, the peers test their paths to each other.
        if case .vacate = move.goal, move.phase == .checking {
            let limit = min(context.timeout / 4, Self.requestTimeout)
            return try client.pollClusterHealth(
                until: .now + limit, silenceLimit: context.silenceLimit
            ) {
                $0.pathFindings.isEmpty
            }.view
        }
        // A machine that is off must not slow down every poll.
        let start = Instant.now
        let expected = view.reports.map(\.id)
        return try client.fetchClusterView(until: start + Self.pollTimeout) { next in
            if client.isComplete(next, exceptForPeersSilentFor: Self.pollTimeout) { return true }
            return move.phase != .checking && .now >= start + ServiceMove.pollInterval
                && next.reports.count >= next.quorum
                && expected.allSatisfy { next.report(of: $0) != nil }
        }
    }

    private mutating func send(_ query: Query, to peer: NodeID) {
        requestTime = requestTime ?? .now
        do {
            let reply = try context.withFreshDeadline(atMost: Self.requestTimeout)
                .sendControlRequest(query, to: peer, client)
            move.handleReply(reply)
            if reply.isAccepted, move.phase == .requesting { return }
        } catch {
            sendError = error
        }
        Poll.sleep(for: ServiceMove.pollInterval / 2)
    }

    /// Updates `duration` and `lastProblem` from the latest view, unless the move is being undone.
    private mutating func recordProgress() {
        switch move.phase {
        case .requesting, .handingOver, .proving, .draining, .monitoring: break
        case .checking, .lifting, .returning, .finished: return
        }
        if !wasWorking, let requestTime { duration = .now - requestTime }
        wasWorking = false
        if let peer = move.watchedPeer, view.report(of: peer) == nil {
            lastProblem = "\(view.machines.namesJoinedByAnd([peer])) has stopped answering"
            return
        }
        guard let leader = view.leaderReport?.id else {
            lastProblem = "there is \(view.verdict)"
            return
        }
        let name = view.machines.namesJoinedByAnd([leader])
        if let host = move.watchedPeer, host != leader {
            lastProblem = "\(name) leads instead of \(view.machines.namesJoinedByAnd([host]))"
        } else if !move.goal.accepts(leader) {
            lastProblem = "\(name) leads instead"
        } else if let problem = view.leaderServiceProblem {
            lastProblem = view.verdict.sentence(for: problem).cause
        } else {
            let event = view.setup == .address ? "arrived" : "started"
            lastProblem = "\(view.setup.subject) has only just \(event) on \(name)"
            wasWorking = true
        }
    }

    /// Says why the move has not ended with a proven run.
    func explanation(of ending: MoveOutcome.Ending) -> String {
        switch ending {
        case .proven, .starting, .notHandedOver: lastProblem
        case .blocked(let finding): view.verdict.text(of: finding)
        case .unreachable(let ids): "there is no answer from \(view.machines.namesJoinedByAnd(ids))"
        case .refused(let peer, let reply?): "\(client.refusalError(reply, from: peer, "refuses"))"
        case .refused(let peer, nil): sendError.map { "\($0)" } ?? "peer \(peer) did not answer"
        case .failed: move.failedRuns.last?.sentence(in: view) ?? lastProblem
        case .displaced:
            "\(view.setup.subject) has not stayed where it was tried, because \(lastProblem)"
        case .timedOut:
            "the time ran out, and \(move.failedRuns.last?.sentence(in: view) ?? lastProblem)"
        case .interrupted: "the command was interrupted"
        case .paused(let peer): "\(view.machines.namesJoinedByAnd([peer])) has been paused"
        }
    }
}

extension CommandContext {
    /// After which time a move stops waiting for a silent peer's state.
    ///
    /// It is `nil` if the user has chosen a timeout, perhaps because the peers are far away.
    var silenceLimit: Duration? { arguments.has(.timeout) ? nil : MoveDriver.pollTimeout }
}
