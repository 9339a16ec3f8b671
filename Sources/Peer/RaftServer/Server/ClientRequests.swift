package import Raft

package struct ClientAnswer: Hashable, Sendable {
    /// The client's number for its request.
    package let ticket: UInt64

    package let outcome: Outcome

    package init(ticket: UInt64, outcome: Outcome) {
        self.ticket = ticket
        self.outcome = outcome
    }

    package enum Outcome: Hashable, Sendable {
        /// The command was applied at this position, with this response of the state machine.
        case applied(LogPosition, response: [UInt8])
        /// The state machine has every change that was acknowledged before the request.
        case readable
        /// The request has no effect, and never will have.
        case refused(ProposalRefusal)
        /// The command has no effect, because too many others wait for the disks.
        case busy
        /// The leadership ended in the meantime: the command may take effect, or not.
        case unknown
    }
}

/// The clients that wait for this leader, in the order of their requests.
struct ClientRequests: Hashable, Sendable {
    private var commands: [Command] = []
    private var reads: [Read] = []
    private var term = Term.zero

    /// How many commands were applied, and their total time from the request to the answer.
    private(set) var commits: UInt64 = 0
    private(set) var commitTime = Duration.zero

    /// The size of all commands that wait.
    private(set) var bytes = 0

    /// When answers were last looked for; a lease that had expired by then is no longer a deadline.
    private var lookedAt = Instant.zero

    private struct Command: Hashable {
        let ticket: UInt64
        let index: LogIndex
        let bytes: Int
        let askedAt: Instant
        var applied: AppliedCommand?
    }

    private struct Read: Hashable {
        let ticket: UInt64
        let askedAt: Instant

        /// The leader's term and its commit index at that time.
        let committed: LogPosition
    }

    var hasCommands: Bool { !commands.isEmpty }

    /// Adds a command whose last entry is at this position in the log.
    mutating func add(_ ticket: UInt64, of bytes: Int, at position: LogPosition, _ now: Instant) {
        term = position.term
        self.bytes += bytes
        commands.append(Command(ticket: ticket, index: position.index, bytes: bytes, askedAt: now))
    }

    mutating func addRead(_ ticket: UInt64, at now: Instant, after committed: LogPosition) {
        term = committed.term
        reads.append(Read(ticket: ticket, askedAt: now, committed: committed))
    }

    /// Notes that a command was applied; no two clients wait for the same one.
    mutating func note(_ applied: AppliedCommand) {
        guard applied.position.term == term,
            let command = commands.firstIndex(where: { $0.index == applied.position.index })
        else { return }
        commands[command].applied = applied
    }

    /// When there may be an answer without any event, because every earlier lease has expired.
    func deadline(of node: RaftNode) -> Instant? {
        guard !commands.isEmpty || !reads.isEmpty else { return nil }
        return node.leaseFreeFrom.flatMap { $0 > lookedAt ? $0 : nil }
    }

    /// The answers that are possible now.
    ///
    /// While an earlier leader may hold a lease, it answers reads at once, and these reads would
    /// miss a change that was acknowledged here. So this leader waits until that lease has expired.
    /// A read also waits until the state machine has the entries that were committed before it.
    mutating func answers(of node: RaftNode, _ replica: Replica?, at now: Instant) -> [ClientAnswer]
    {
        lookedAt = now
        guard !commands.isEmpty || !reads.isEmpty else { return [] }
        guard let leaseFreeFrom = node.leaseFreeFrom, node.durable.term == term else {
            defer {
                commands = []
                reads = []
            }
            let refusal = ClientAnswer.Outcome.refused(.notLeader(node.leader))
            return commands.map { answer($0, .unknown, at: now) }
                + reads.map { ClientAnswer(ticket: $0.ticket, outcome: refusal) }
        }
        guard now >= leaseFreeFrom, commands.first?.applied != nil || !reads.isEmpty else {
            return []
        }
        let done = commands.prefix { $0.applied != nil }
        let readable = reads.prefix {
            replica?.serves($0.committed) != false && node.mayRead(askedAt: $0.askedAt, at: now)
        }
        commands.removeFirst(done.count)
        reads.removeFirst(readable.count)
        return done.compactMap { command in
            command.applied.map {
                answer(command, .applied($0.position, response: $0.response), at: now)
            }
        } + readable.map { ClientAnswer(ticket: $0.ticket, outcome: .readable) }
    }

    private mutating func answer(
        _ command: Command, _ outcome: ClientAnswer.Outcome, at now: Instant
    ) -> ClientAnswer {
        bytes -= command.bytes
        if case .applied = outcome {
            commits += 1
            commitTime += now - command.askedAt
        }
        return ClientAnswer(ticket: command.ticket, outcome: outcome)
    }
}
