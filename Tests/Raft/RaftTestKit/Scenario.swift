import Raft
import Testing

/// All effects of one step, so that a test can check that nothing else happened.
struct Outcome: Equatable {
    var messages: [Envelope] = []
    var observations: [Observation] = []
    var saved: DurableChange?
    var committed: [LogEntry] = []
    var proposal: ProposalOutcome?

    /// Nothing was sent, saved or observed.
    static let nothing = Outcome()

    func messages(to peer: NodeID) -> [Message] {
        messages.filter { $0.to == peer }.map(\.message)
    }
}

/// A test bench for a single `RaftNode`, in which the test plays all the other peers.
///
/// Only the test advances the clock. After each step, the scenario checks that the disk matches the
/// peer's state in memory.
struct Scenario {
    private(set) var node: RaftNode
    var now: Instant
    private(set) var disk: DurableState
    private(set) var diskLog: Log
    var generator: SplitMix64
    private var waits = 0

    /// The remaining lease time that the peer reported with its last vote.
    ///
    /// It is stripped from the messages in an `Outcome`.
    private(set) var reportedLease: Duration?

    /// The match index that the peer reported in its last AppendEntries reply.
    ///
    /// It is stripped from the messages in an `Outcome`.
    private(set) var reportedMatch: LogIndex?

    /// What the peer reported about its links in its last AppendEntries reply.
    private(set) var reportedLinks: LinkRating?

    /// Whether the peer said in that reply that it could vote.
    private(set) var reportedCanVote: Bool?

    /// The time at which the peer starts.
    static let start = Instant(microseconds: 10_000_000)

    /// Starts a peer, by default with saved state and the right to vote.
    init(
        _ id: NodeID = 0, peers: [NodeID] = [0, 1, 2],
        priorities: [NodeID: Int] = [:], restoring state: DurableState = .remembering(5),
        log: Log = Log(), timing: Timing = .withoutProbes, seed: UInt64 = 1
    ) {
        generator = SplitMix64(seed: seed)
        now = Scenario.start
        disk = state
        diskLog = log
        node = RaftNode(
            id, in: Membership(peers, priorities: priorities), timing: timing, limits: .small,
            restoring: state, log: log, at: now, using: &generator)
    }

    /// Starts a peer with the given membership record on its disk, and lets the minimum election
    /// timeout pass.
    init(
        _ id: NodeID = 0, disk diskID: UInt64? = nil, under record: MembershipRecord?,
        restoring state: DurableState = .remembering(5), log: Log = Log()
    ) {
        self.init(id, restoring: state, log: log)
        node = RaftNode(
            id, disk: diskID ?? MembershipRecord.disk(of: id), file: Membership([0, 1, 2]),
            record: record, timing: .withoutProbes, limits: .small, restoring: state, log: log,
            at: now, using: &generator)
        now = now + node.timing.electionTimeout.lowerBound
    }

    /// Simulates a cluster file that lists other members than the peer remembers, which stops the
    /// peer from voting.
    mutating func suspendVoting(_ mismatch: MembershipMismatch = .resolvedByAllReplies) {
        node.suspendVoting(for: mismatch, at: now)
        step(.clockAdvanced)
    }

    /// Applies a reconfiguration to the peer, and saves any resulting change.
    @discardableResult
    mutating func reconfigure(_ change: Reconfiguration) -> Outcome {
        saving(outcome(of: node.reconfigure(change, at: now, using: &generator)))
    }

    /// Delivers a message together with the sender's membership header.
    ///
    /// By default, the header has the disk id and the version that the receiver's own membership
    /// record expects.
    @discardableResult
    mutating func receiveWithHeader(
        _ message: Message, from peer: NodeID, _ header: MembershipHeader? = nil,
        asked: Instant? = nil
    ) -> Outcome {
        let output = node.receiveMessage(
            message, from: peer, header ?? node.record?.membershipHeader(of: peer),
            sequence: node.sequenceNumber(at: asked ?? now), at: now, using: &generator)
        return saving(outcome(of: output))
    }

    mutating func restoreEarlierPromise(savedTimeout duration: Duration?) {
        node.restoreEarlierLeasePromise(savedTimeout: duration, at: now)
    }

    /// Sets how soon the service would be available on this peer.
    mutating func setReadiness(_ readiness: Fitness.ServiceReadiness) {
        var fitness = node.host.fitness
        fitness.readiness = readiness
        report(.fitness(fitness))
    }

    mutating func setFailure(_ failure: Fitness.ServiceFailure) {
        report(.fitness(Fitness(node.host.fitness.readiness, failure: failure)))
    }

    mutating func report(_ report: HostReport) { node.report(report) }

    /// Tells the peer that the work of `term` was stopped for lack of a lease.
    mutating func interruptWork(in term: Term) {
        _ = saving(outcome(of: node.handleWorkInterruption(in: term, at: now, using: &generator)))
    }

    /// Takes one step, saves its change, and notifies the peer of the save.
    @discardableResult
    mutating func step(_ event: Event) -> Outcome { saving(stepWithoutDisk(event)) }

    private mutating func saving(_ outcome: Outcome) -> Outcome {
        var outcome = outcome
        guard let change = outcome.saved else { return outcome }
        if let state = change.state { disk = state }
        diskLog.apply(change)
        let drawn = generator
        let next = stepWithoutDisk(.persisted(change))
        generator = drawn
        outcome.messages += next.messages
        outcome.observations += next.observations
        outcome.committed += next.committed
        #expect(disk == node.durable, "what the peer believes is on the disk")
        #expect(diskLog == node.log, "what the peer believes is on the disk")
        return outcome
    }

    /// Returns the raw output that a step would produce, without changing the peer.
    func output(_ event: Event) -> Output {
        var node = node
        var generator = generator
        return node.handle(event, at: now, using: &generator)
    }

    /// Takes one step without saving its change, as if the disk were still busy.
    @discardableResult
    mutating func stepWithoutDisk(_ event: Event) -> Outcome {
        outcome(of: node.handle(event, at: now, using: &generator))
    }

    private mutating func outcome(of output: consuming Output) -> Outcome {
        var outcome = Outcome(observations: output.observations, proposal: output.proposal)
        let requests = output.requests
        let promises = output.release { outcome.saved = $0 }
        outcome.committed = promises.committed
        outcome.messages = (requests + promises.replies).map { envelope in
            Envelope(
                to: envelope.to, sequence: envelope.sequence,
                message: strippingRarelyCheckedFields(envelope.message))
        }
        return outcome
    }

    /// Strips the fields that few tests check, and records them separately.
    private mutating func strippingRarelyCheckedFields(_ message: Message) -> Message {
        switch message {
        case .requestVoteReply(let reply):
            reportedLease = reply.lease
            return .requestVoteReply(
                .init(
                    term: reply.term, isGranted: reply.isGranted, isPreVote: reply.isPreVote,
                    isLeader: reply.isLeader))
        case .appendEntriesReply(let reply):
            reportedMatch = reply.match
            reportedLinks = reply.links
            reportedCanVote = reply.canVote
            return .appended(
                reply.isSuccess, reply.term, conflict: reply.conflict, isWilling: reply.isWilling)
        default: return message
        }
    }

    /// Delivers a message with the sequence number of a request sent at `asked`, by default now.
    @discardableResult
    mutating func receive(
        _ message: Message, from peer: NodeID, asked: Instant? = nil
    ) -> Outcome {
        step(.received(message, from: peer, sequence: node.sequenceNumber(at: asked ?? now)))
    }

    /// Lets time pass, and calls the peer once at the end of it.
    @discardableResult
    mutating func wait(_ duration: Duration) -> Outcome {
        now = now + duration
        return step(.clockAdvanced)
    }

    /// Advances the clock to the peer's deadline and calls the peer.
    ///
    /// Traps after ten thousand calls, because the test must be stuck.
    @discardableResult
    mutating func waitForDeadline() -> Outcome {
        waits += 1
        precondition(waits < 10_000, "the test waits for something that never happens: \(node)")
        now = max(now, node.deadline)
        return step(.clockAdvanced)
    }

    /// The time until the peer's deadline.
    var timeUntilDeadline: Duration { node.deadline - now }

    /// Returns the expected reply to `peer`, with the request's sequence number.
    func reply(_ message: Message, to peer: NodeID) -> [Envelope] {
        [Envelope(to: peer, sequence: node.sequenceNumber(at: now), message: message)]
    }

    /// Returns the expected request to each of the given peers, with the current sequence number.
    func requests(_ message: Message, to peers: [NodeID]) -> [Envelope] {
        peers.map { Envelope(to: $0, sequence: node.sequenceNumber(at: now), message: message) }
    }
}

extension Log {
    /// Applies a change of the in-memory log to the log on disk.
    mutating func apply(_ change: DurableChange) {
        if let last = change.snapshot?.last {
            self = Log(
                last.index > self.last.index ? [] : Array(suffix(after: last.index)), after: last)
        }
        guard let change = change.log else { return }
        removeAll(from: change.start)
        for entry in change.entries { append(entry) }
    }
}
