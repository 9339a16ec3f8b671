internal import Raft
internal import RaftServer

/// The calls that wait for the peer, as its thread sees them.
struct Callers {
    typealias Input = LibraryServer.Input
    typealias Job = MachineThread.Job

    private var lastTicket: UInt64 = 0
    private var proposals: [UInt64: (response: Promise<[UInt8]>, bytes: Int)] = [:]
    private var reads: [UInt64: MachineThread.Reader] = [:]

    /// The proposals that wait for room, in order, and the size of those that the peer has.
    private var backlog: ArraySlice<Proposal> = []
    private var proposedBytes = 0

    /// The length of the backlog at which the cancelled proposals are next removed from it.
    private var nextSweep = 0

    /// The jobs for the state machine, until the end of the turn.
    private var jobs: [Job] = []

    /// Whether the loop may end before the answer to another proposal, which stays in the backlog.
    var hasLeft = false

    /// Why the peer has to end.
    private(set) var failure: PeerError?

    /// The calls of `lead`, in order; the first one waits for the lease, or has it.
    private var leaderships: [Leadership] = []

    /// How much the peer gets at a time, so that a burst of proposals costs no heartbeat.
    ///
    /// Each command counts with the approximate size of its entry.
    private static var room: (bytes: Int, entryBytes: Int) { (1 << 18, 64) }

    /// Takes a request, and returns the inputs that it means for the server.
    mutating func take(_ request: Request) -> [Input] {
        switch request {
        case .propose(let proposal):
            if backlog.count > nextSweep { sweep() }
            backlog.append(proposal)
            return admit()
        case .read(let reader):
            lastTicket += 1
            reads[lastTicket] = reader
            return [.read(ticket: lastTicket)]
        case .lead(let leadership):
            leaderships.append(leadership)
            return leaderships.count == 1 ? [.workWaits] : []
        case .release(let leadership):
            let wasFirst = leaderships.first === leadership
            leaderships.removeAll { $0 === leadership }
            return !wasFirst ? [] : leaderships.isEmpty ? [.workEnded] : [.workEnded, .workWaits]
        case .reload(let files): return files.inputs.map(Input.peer)
        case .input(let input): return [input]
        case .fail(let error):
            failure = error
            // The loop ends only after a step.
            return [.peer(.tick)]
        }
    }

    /// Passes the server's orders, jobs and answers on, and returns the proposals that now have room.
    mutating func serve(_ actions: LibraryServer.Actions) -> [Input] {
        for order in actions.orders {
            switch order {
            case .start(let term, let instant):
                leaderships.first?.cancel(at: instant)
                leaderships.first?.term.resolve(.success(term))
            case .cancel(let instant): leaderships.first?.cancel(at: instant)
            }
        }
        var unqueued = actions.jobs[...]
        for answer in actions.answers { take(answer, after: &unqueued) }
        jobs += unqueued.lazy.map { .server($0) }
        return admit()
    }

    /// Refuses a call, or leaves it to the state machine's thread, which has the response first.
    private mutating func take(_ answer: ClientAnswer, after unqueued: inout ArraySlice<MachineJob>)
    {
        let error = PeerError(answer.outcome)
        if let reader = reads.removeValue(forKey: answer.ticket) {
            if let error { return reader(.failure(error)) }
            // The answers to commands come first, so no caller waits for the remaining jobs.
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

    /// Takes the jobs for the state machine.
    mutating func takeJobs() -> [Job] {
        defer { jobs = [] }
        return jobs
    }

    private mutating func admit() -> [Input] {
        var inputs: [Input] = []
        while !hasLeft, proposedBytes < Self.room.bytes, let proposal = backlog.popFirst() {
            guard let command = proposal.takeCommand() else { continue }
            let bytes = command.count + Self.room.entryBytes
            lastTicket += 1
            proposals[lastTicket] = (proposal.response, bytes)
            proposedBytes += bytes
            inputs.append(.command(command, ticket: lastTicket))
        }
        backlog.releaseRemoved()
        return inputs
    }

    private mutating func sweep() {
        backlog.removeAll { $0.response.isResolved }
        nextSweep = 2 * backlog.count
    }

    /// Cancels the work, because the peer can no longer renew the lease.
    func cancelWork() { leaderships.first?.cancel(at: .zero) }

    /// Ends all calls, because the peer has stopped.
    func end() {
        for proposal in proposals.values { proposal.response.fail(PeerError.outcomeUnknown) }
        for proposal in backlog { proposal.response.fail(PeerError.stopped) }
        for reader in reads.values { reader(.failure(.stopped)) }
        for leadership in leaderships { leadership.term.fail(PeerError.stopped) }
    }
}

extension PeerError {
    /// `nil` if the request has succeeded.
    fileprivate init?(_ outcome: ClientAnswer.Outcome) {
        switch outcome {
        case .applied, .readable: return nil
        case .refused(.notLeader(let leader)): self = .notLeader(leader)
        // The backlog keeps the peer from being busy.
        case .refused(.transferUnderWay), .busy: self = .notLeader(nil)
        case .refused(.tooLong(let limit)): self = .commandTooLong(limit: limit)
        case .unknown: self = .outcomeUnknown
        }
    }
}
