internal import Raft
internal import RaftServer

/// The calls that wait for the peer, as its thread sees them.
struct Callers<Machine: StateMachine> {
    typealias Input = EmbeddedServer<Machine>.Input

    private var lastTicket: UInt64 = 0
    private var proposals: [UInt64: (response: Promise<[UInt8]>, bytes: Int)] = [:]
    private var reads: [UInt64: @Sendable (Result<Machine, PeerError>) -> Void] = [:]

    /// The proposals that wait for room, in order, and the size of those that the peer has.
    private var backlog: ArraySlice<(command: [UInt8], response: Promise<[UInt8]>)> = []
    private var proposedBytes = 0

    /// The calls of `lead`, in order; the first one waits for the lease, or has it.
    private var leaderships: [Leadership] = []

    /// How much the peer gets at a time, so that a burst of proposals costs no heartbeat.
    ///
    /// Each command counts with the approximate size of its entry.
    private static var room: (bytes: Int, entryBytes: Int) { (1 << 18, 64) }

    /// Takes a request, and returns the inputs that it means for the server.
    mutating func take(_ request: Request<Machine>, with machine: Machine) -> [Input] {
        switch request {
        case .propose(let command, let response):
            backlog.append((command, response))
            return admit()
        case .read(let reader):
            lastTicket += 1
            reads[lastTicket] = reader
            return [.read(ticket: lastTicket)]
        case .readLocally(let reader):
            reader(machine)
            return []
        case .lead(let leadership):
            leaderships.append(leadership)
            return leaderships.count == 1 ? [.workWaits] : []
        case .release(let leadership):
            let wasFirst = leaderships.first === leadership
            leaderships.removeAll { $0 === leadership }
            return !wasFirst ? [] : leaderships.isEmpty ? [.workEnded] : [.workEnded, .workWaits]
        case .reload(let inputs): return inputs.map(Input.peer)
        case .stop: return [.stop]
        }
    }

    /// Passes the server's orders and answers on, and returns the proposals that now have room.
    mutating func serve(_ actions: EmbeddedServer<Machine>.Actions, from machine: Machine)
        -> [Input]
    {
        for order in actions.orders {
            switch order {
            case .start(let term, let instant):
                leaderships.first?.cancel(at: instant)
                leaderships.first?.term.resolve(.success(term))
            case .cancel(let instant): leaderships.first?.cancel(at: instant)
            }
        }
        for answer in actions.answers {
            let error = PeerError(answer.outcome)
            reads.removeValue(forKey: answer.ticket)?(
                error.map { .failure($0) } ?? .success(machine))
            guard let proposal = proposals.removeValue(forKey: answer.ticket) else { continue }
            proposedBytes -= proposal.bytes
            if case .applied(_, let response) = answer.outcome {
                proposal.response.resolve(.success(response))
            } else {
                proposal.response.fail(error ?? .outcomeUnknown)
            }
        }
        return admit()
    }

    private mutating func admit() -> [Input] {
        var inputs: [Input] = []
        while proposedBytes < Self.room.bytes, let (command, response) = backlog.popFirst() {
            guard !response.isResolved else { continue }
            let bytes = command.count + Self.room.entryBytes
            lastTicket += 1
            proposals[lastTicket] = (response, bytes)
            proposedBytes += bytes
            inputs.append(.command(command, ticket: lastTicket))
        }
        if backlog.isEmpty { backlog = [] }
        return inputs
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
