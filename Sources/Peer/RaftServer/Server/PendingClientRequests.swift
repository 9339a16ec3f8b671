package import Raft

/// The server's response to a client's command or read.
package struct ClientResponse: Hashable, Sendable {
    /// The number that the client chose to identify its request.
    package let ticket: UInt64

    package let outcome: Outcome

    package init(ticket: UInt64, outcome: Outcome) {
        self.ticket = ticket
        self.outcome = outcome
    }

    package enum Outcome: Hashable, Sendable {
        /// The command was applied at this log position, and the state machine returned this
        /// response.
        case applied(LogPosition, response: [UInt8])
        /// The client may now read the state machine.
        ///
        /// The state includes every change that was acknowledged before the read was requested.
        case readable
        /// The request was refused.
        ///
        /// It has had no effect and never will.
        case refused(ProposalRefusal)
        /// The command was refused because the leader cannot take more commands right now.
        ///
        /// Usually too many other commands are waiting to be saved. The command has had no effect.
        case busy
        /// This peer lost its leadership while the command was pending, so the command may or may
        /// not take effect.
        case unknown
    }
}

/// The commands and reads that are waiting for this leader to respond, in the order in which they
/// arrived.
struct PendingClientRequests: Hashable, Sendable {
    private var commands: [PendingCommand] = []
    private var reads: [PendingRead] = []
    private var term = Term.zero

    /// How many commands have been applied and acknowledged.
    private(set) var commits: UInt64 = 0
    /// The sum of the response times of all acknowledged commands.
    private(set) var commitTime = Duration.zero

    /// The total size of the pending commands, in bytes.
    private(set) var bytes = 0

    /// When `takeResponses(of:_:at:)` last ran.
    ///
    /// `nextCheckTime(for:)` ignores a lease that had already expired by then, or the event loop
    /// would spin.
    private var lastCheckTime = Instant.zero

    private struct PendingCommand: Hashable {
        let ticket: UInt64
        let index: LogIndex
        let bytes: Int
        let requestTime: Instant
        var applied: AppliedCommand?
    }

    private struct PendingRead: Hashable {
        let ticket: UInt64
        let requestTime: Instant

        /// The leader's term and commit index at the time of the request.
        let committed: LogPosition
    }

    var hasCommands: Bool { !commands.isEmpty }

    /// Adds a command whose last log entry is at `position`.
    mutating func addCommand(
        _ ticket: UInt64, of bytes: Int, at position: LogPosition, _ now: Instant
    ) {
        term = position.term
        self.bytes += bytes
        commands.append(
            PendingCommand(ticket: ticket, index: position.index, bytes: bytes, requestTime: now))
    }

    mutating func addRead(_ ticket: UInt64, at now: Instant, after committed: LogPosition) {
        term = committed.term
        reads.append(PendingRead(ticket: ticket, requestTime: now, committed: committed))
    }

    /// Marks the pending command at this log position as applied, if there is one.
    ///
    /// At most one client waits for each position.
    mutating func markApplied(_ applied: AppliedCommand) {
        guard applied.position.term == term,
            let command = commands.firstIndex(where: { $0.index == applied.position.index })
        else { return }
        commands[command].applied = applied
    }

    /// Returns when to check the pending requests again, even if no input arrives.
    ///
    /// Responses are held back until the leases of all earlier leaders have expired, so that is the
    /// time returned.
    ///
    /// The result is `nil` if no request is pending, or if the requests have already been checked
    /// since that time.
    func nextCheckTime(for node: RaftNode) -> Instant? {
        guard !commands.isEmpty || !reads.isEmpty else { return nil }
        return node.leaseFreeFrom.flatMap { $0 > lastCheckTime ? $0 : nil }
    }

    /// Removes the requests that can be answered now, and returns their responses.
    ///
    /// No request is answered while an earlier leader may still hold a lease, because that leader
    /// answers reads without asking anybody. A read also waits until the state machine has every
    /// entry that was committed before the read arrived. Together, these rules make reads
    /// linearizable.
    ///
    /// Suppose that leader 1 is cut off from the others while `x` is 1, with a lease that lasts
    /// until 300 ms. Peer 2 is elected at 200 ms, and commits `x = 2` at 210 ms. If peer 2
    /// acknowledged that write at once, the client could read from peer 1 at 250 ms and get 1,
    /// although its own write had succeeded. So peer 2 holds the response until shortly after 300
    /// ms, which allows for clock drift. By then, peer 1 has stopped answering reads.
    ///
    /// If this peer no longer leads the term of the requests, all commands end as `unknown`, and
    /// all reads are refused.
    mutating func takeResponses(of node: RaftNode, _ applyState: ApplyState?, at now: Instant)
        -> [ClientResponse]
    {
        lastCheckTime = now
        guard !commands.isEmpty || !reads.isEmpty else { return [] }
        guard let leaseFreeFrom = node.leaseFreeFrom, node.durable.term == term else {
            defer {
                commands = []
                reads = []
            }
            let refusal = ClientResponse.Outcome.refused(.notLeader(node.leader))
            return commands.map { completeCommand($0, .unknown, at: now) }
                + reads.map { ClientResponse(ticket: $0.ticket, outcome: refusal) }
        }
        let mayHaveResponse = commands.first?.applied != nil || !reads.isEmpty
        guard now >= leaseFreeFrom, mayHaveResponse else { return [] }
        let done = commands.prefix { $0.applied != nil }
        let readable = reads.prefix {
            applyState?.canServeRead(after: $0.committed) != false
                && node.mayRead(askedAt: $0.requestTime, at: now)
        }
        commands.removeFirst(done.count)
        reads.removeFirst(readable.count)
        return done.compactMap { command in
            command.applied.map {
                completeCommand(command, .applied($0.position, response: $0.response), at: now)
            }
        } + readable.map { ClientResponse(ticket: $0.ticket, outcome: .readable) }
    }

    private mutating func completeCommand(
        _ command: PendingCommand, _ outcome: ClientResponse.Outcome, at now: Instant
    ) -> ClientResponse {
        bytes -= command.bytes
        if case .applied = outcome {
            commits += 1
            commitTime += now - command.requestTime
        }
        return ClientResponse(ticket: command.ticket, outcome: outcome)
    }
}
