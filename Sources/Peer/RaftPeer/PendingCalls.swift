internal import Raft
internal import RaftServer

/// Tracks the calls of `propose`, `read` and `lead` that are waiting for the peer.
///
/// Only the peer's thread uses this type. It turns each request from the `Mailbox` into inputs for
/// the server. Each proposal or read gets a ticket number, which matches the server's response to
/// the waiting caller.
///
/// A failure is reported to the caller directly. A success becomes a job for the
/// `StateMachineThread`, because only that thread can compute a command's response or read the
/// state.
///
/// Proposals wait in a backlog while the server already has 256 KiB of unanswered commands.
struct PendingCalls {
    typealias Input = LibraryServer.Input
    typealias Job = StateMachineThread.Job

    private var lastTicket: UInt64 = 0
    private var proposals: [UInt64: (response: Promise<[UInt8]>, bytes: Int)] = [:]
    private var reads: [UInt64: StateMachineThread.Reader] = [:]

    /// The proposals that have not been passed to the server yet, oldest first.
    private var backlog: ArraySlice<Proposal> = []
    /// The approximate total size of the proposals that the server has received but not answered
    /// yet.
    private var proposedBytes = 0

    /// The backlog length that triggers the next removal of cancelled proposals.
    private var sweepThreshold = 0

    /// The jobs collected in this iteration of the event loop, which go to the state machine's
    /// thread together.
    private var jobs: [Job] = []

    /// Whether the peer is about to stop.
    ///
    /// While this is `true`, proposals stay in the backlog, because the event loop may exit before
    /// it answers them.
    var isShuttingDown = false

    /// The error that forces the peer to stop, or `nil` if there is none.
    var failure: PeerError?

    /// The unfinished calls of `lead`, oldest first.
    ///
    /// Only the first call waits for the leader's lease or holds it.
    private var leadCalls: [(call: LeaderWorkRequest, ticket: UInt64)] = []

    /// The limit on the total size of unanswered proposals, which keeps a burst of proposals from
    /// delaying heartbeats.
    private static var maximumProposedBytes: Int { 1 << 18 }

    /// The approximate size of a log entry without its command.
    ///
    /// Each proposal counts this much extra toward `maximumProposedBytes`.
    private static var entryOverheadBytes: Int { 64 }

    /// Registers a request from the mailbox, and returns the resulting inputs for the server.
    mutating func handle(_ request: PeerRequest) -> [Input] {
        switch request {
        case .propose(let proposal):
            if backlog.count > sweepThreshold { removeCancelledProposals() }
            backlog.append(proposal)
            return admitProposalsFromBacklog()
        case .read(let reader):
            lastTicket += 1
            reads[lastTicket] = reader
            return [.read(ticket: lastTicket)]
        case .lead(let call):
            lastTicket += 1
            leadCalls.append((call, lastTicket))
            return leadCalls.count == 1 ? [.workWaiting] : [.workQueued(ticket: lastTicket)]
        case .release(let call): return removeLeadCall(call)
        case .reload(let files): return files.inputs.map(Input.peer)
        case .input(let input): return [input]
        case .fail(let error):
            failure = error
            // The event loop checks for a failure only after a step of the server, so cause one.
            return [.peer(.tick)]
        }
    }

    /// Removes a call of `lead` that has ended, and returns the resulting inputs for the server.
    private mutating func removeLeadCall(_ call: LeaderWorkRequest) -> [Input] {
        guard let index = leadCalls.firstIndex(where: { $0.call === call }) else { return [] }
        let removed = leadCalls.remove(at: index)
        guard index == 0 else { return [.workDequeued(ticket: removed.ticket)] }
        guard let next = leadCalls.first else { return [.workEnded] }
        return [.workEnded, .workDequeued(ticket: next.ticket), .workWaiting]
    }

    /// Passes the server's actions on to the waiting calls and the state machine.
    ///
    /// - Returns: Proposals from the backlog, if the server now has room for more.
    mutating func dispatch(_ actions: LibraryServer.Actions) -> [Input] {
        for order in actions.orders {
            switch order {
            case .start(let term, let instant):
                leadCalls.first?.call.scheduleCancellation(at: instant)
                leadCalls.first?.call.term.resolve(.success(term))
            case .cancel(let instant): leadCalls.first?.call.scheduleCancellation(at: instant)
            }
        }
        var unqueued = actions.jobs[...]
        for answer in actions.responses { completeCall(with: answer, after: &unqueued) }
        jobs += unqueued.lazy.map { .server($0) }
        return admitProposalsFromBacklog()
    }

    /// Completes the `propose` or `read` call that the server has answered.
    ///
    /// A failure goes straight to the caller. A success becomes a job for the state machine's
    /// thread, which must first apply all earlier commands. `unqueued` holds the server's jobs that
    /// have not been queued yet, so the earlier ones among them are queued first.
    private mutating func completeCall(
        with answer: ClientResponse, after unqueued: inout ArraySlice<StateMachineJob>
    ) {
        let error = PeerError(answer.outcome)
        if let reader = reads.removeValue(forKey: answer.ticket) {
            if let error { return reader(.failure(error)) }
            // The answers to proposals come before those to reads, so no proposal still needs one
            // of the remaining jobs.
            while let job = unqueued.popFirst() { jobs.append(.server(job)) }
            return jobs.append(.read(reader))
        }
        guard let (response, bytes) = proposals.removeValue(forKey: answer.ticket) else { return }
        proposedBytes -= bytes
        guard case .applied(let position, _) = answer.outcome else {
            return response.fail(error ?? .outcomeUnknown)
        }
        while let job = unqueued.popFirst() {
            if case .apply(_, position) = job { return jobs.append(.server(job, response)) }
            jobs.append(.server(job))
        }
        preconditionFailure("a command and its answer leave the server together")
    }

    /// Removes and returns the jobs that have been collected for the state machine's thread.
    mutating func drainStateMachineJobs() -> [Job] {
        defer { jobs = [] }
        return jobs
    }

    private mutating func admitProposalsFromBacklog() -> [Input] {
        var inputs: [Input] = []
        while !isShuttingDown, proposedBytes < Self.maximumProposedBytes,
            let proposal = backlog.popFirst()
        {
            guard let command = proposal.takeCommand() else { continue }
            let bytes = command.count + Self.entryOverheadBytes
            lastTicket += 1
            proposals[lastTicket] = (proposal.response, bytes)
            proposedBytes += bytes
            inputs.append(.command(command, ticket: lastTicket))
        }
        backlog.releaseRemovedElements()
        return inputs
    }

    private mutating func removeCancelledProposals() {
        backlog.removeAll { $0.response.isResolved }
        sweepThreshold = 2 * backlog.count
    }

    /// Cancels the closure that `lead` is running, because a stopped peer can no longer renew its
    /// lease.
    func cancelLeaderWork() { leadCalls.first?.call.scheduleCancellation(at: .zero) }

    /// Fails all waiting calls, because the peer has stopped.
    func failAll() {
        for proposal in proposals.values { proposal.response.fail(PeerError.outcomeUnknown) }
        for proposal in backlog { proposal.response.fail(PeerError.stopped) }
        for reader in reads.values { reader(.failure(.stopped)) }
        for (call, _) in leadCalls { call.term.fail(PeerError.stopped) }
    }
}

extension PeerError {
    /// Creates the error for a failed proposal or read, or returns `nil` if the request succeeded.
    fileprivate init?(_ outcome: ClientResponse.Outcome) {
        switch outcome {
        case .applied, .readable: return nil
        case .refused(.notLeader(let leader)): self = .notLeader(leader)
        // `busy` should not occur, because the backlog limits how many proposals the server has.
        case .refused(.transferUnderWay), .busy: self = .notLeader(nil)
        case .refused(.tooLong(let limit)): self = .commandTooLong(limit: limit)
        case .unknown: self = .outcomeUnknown
        }
    }
}
