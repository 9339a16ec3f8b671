/// Maintains a peer's ``ClusterMemory``, and uses it to detect disks that were restored from an old
/// copy.
///
/// A restored disk is more dangerous than an empty one, because the peer cannot tell from the disk
/// that it has forgotten anything. So each peer remembers the latest term in which each other peer
/// has replied to it, and includes that term in its probes and probe replies.
///
/// Suppose that the disk of peer 2 is backed up in term 4. Peer 2 later votes for peer 1 in term 7,
/// and is then restored from the backup. It restarts in term 4, and would be willing to vote for
/// peer 3 in term 7, which would give that term two leaders. But peer 1 tells it: "You have replied
/// to me in term 7." The new process has sent no such reply, so peer 2 knows that its disk was
/// rolled back. It gives up its voting rights and recovers them as if its disk were empty. This
/// works only if a peer that remembers the later term is reachable.
///
/// The server passes every outgoing and incoming message through the tracker. Changes to the memory
/// are saved after a short delay, so that saving them never holds up a vote.
package struct ClusterMemoryTracker: Hashable, Sendable {
    /// Evidence that the disk of some peer was rolled back to an earlier state.
    package enum DiskRollbackEvidence: Hashable, Sendable {
        /// This peer's own disk was rolled back.
        ///
        /// The `Term` is the term that was on disk at startup. The `NodeID` is the peer that
        /// revealed the rollback, because it remembers a reply from this peer in the later term
        /// `remembers`.
        case ownDisk(Term, NodeID, remembers: Term)
        /// Two different processes have led the same term.
        case termLedTwice(Term, by: NodeID, and: NodeID)
    }

    package private(set) var memory: ClusterMemory

    /// The term that was on disk at startup.
    ///
    /// The value is `nil` if the peer started without voting rights. Such a peer needs no check for
    /// a rollback, because it already assumes that it has forgotten its votes.
    private let restoredTerm: Term?

    /// The latest term in which this process has replied to each of the other peers.
    private var lastTermsSent: [NodeID: Term] = [:]

    /// The latest term in which this process was the leader, or `nil` if it has never led.
    ///
    /// The term serves as proof that this peer has the committed entries, so it is deliberately not
    /// saved. In a crash, a leader can lose entries that its followers have already saved.
    private var ledTerm: Term?

    /// When this process started.
    private let start: Instant

    /// For each peer, when this peer first received a reply from it in its latest term.
    private var firstReplyTimes: [NodeID: Instant] = [:]

    /// The time until which to keep probing each peer that has not answered since startup.
    ///
    /// The answer says which term the peer remembers for this peer, which can reveal a rollback of
    /// this peer's disk.
    private var probeDeadlines: [NodeID: Instant] = [:]

    /// The last version of `memory` that was handed to the caller for saving.
    private var saved: ClusterMemory

    /// When the memory first differed from `saved`, or `nil` if there is nothing to save.
    private var unsavedSince: Instant?

    /// The last term that was reported as having had two leaders, so that it is reported only once.
    private var disputedTerm: Term?

    /// Whether this peer has learned that its own disk was rolled back to an earlier state.
    package private(set) var isRolledBack = false

    /// Whether a rollback of this peer's disk has been detected, but the node has not given up its
    /// voting rights yet.
    package private(set) var isRollbackPending = false

    /// How long to wait for further changes before saving the memory.
    ///
    /// An election changes the terms of all peers in quick succession, and the delay combines these
    /// changes into one write. The value is also the interval between the probes that check for a
    /// rollback.
    package static let saveDelay = Duration.milliseconds(100)

    package init(
        _ memory: ClusterMemory, restoring durable: DurableState, others: [NodeID], at now: Instant
    ) {
        self.memory = memory
        saved = memory
        start = now
        restoredTerm = durable.votingRights == nil ? nil : durable.term
        guard restoredTerm != nil else { return }
        for peer in others { probeDeadlines[peer] = now }
    }

    /// Returns the peers to probe in order to learn whether this peer's disk was rolled back.
    ///
    /// A probe reply says in which term its sender last heard from this peer. The result lists the
    /// recently heard peers that have not sent such a reply yet. The server has to probe them,
    /// because the node stops its own startup probes when it hears from a leader.
    package func peersToProbe(at now: Instant) -> [NodeID] {
        probeDeadlines.isEmpty ? [] : probeDeadlines.filter { now < $0.value }.keys.sorted()
    }

    /// Adds to an outgoing probe or probe reply the latest term in which `peer` has replied to this
    /// peer.
    ///
    /// With that term, `peer` can detect that its disk was rolled back. Other messages are returned
    /// unchanged. Every outgoing message must still pass through this method, because it also
    /// records the terms in which this process replies.
    package mutating func attachRememberedTerm(
        to message: Message, for peer: NodeID, at now: Instant
    ) -> Message {
        if message.hasSavedTerm, lastTermsSent[peer].map({ $0 < message.term }) ?? true {
            lastTermsSent[peer] = message.term
        }
        switch message {
        case .probe(var probe):
            probe.rememberedTerm = memory.latestTerm(of: peer)
            return .probe(probe)
        case .probeReply(var reply):
            if reply.hasWholeLog == true { reply.ledTerm = ledTerm }
            if let term = memory.latestTerm(of: peer) {
                reply.rememberedTerm = term
                reply.rememberedSpan = .milliseconds(
                    (now - (firstReplyTimes[peer] ?? start)).milliseconds)
            }
            return .probeReply(reply)
        default: return message
        }
    }

    /// Records the sender's term, and returns any new evidence that a disk was restored from an old
    /// copy.
    package mutating func checkForRollback(
        _ message: Message, from peer: NodeID, disk: UInt64?, _ sequence: UInt64, to node: RaftNode,
        at now: Instant
    ) -> DiskRollbackEvidence? {
        // A reply from a different disk under the same id says nothing about the member's own disk.
        let isOtherDisk = node.record?[peer].map { $0.disk != disk } ?? false
        if message.hasSavedTerm, !isOtherDisk, memory.recordReply(from: peer, in: message.term) {
            firstReplyTimes[peer] = now
        }
        // Do not probe again right after startup, because the replies to the first probes may still
        // be in flight.
        if probeDeadlines[peer] != nil, now >= start + Self.saveDelay {
            probeDeadlines[peer] = now + Self.saveDelay
        }
        switch message {
        case .probe(let probe):
            return checkOwnDiskForRollback(probe.rememberedTerm, for: .zero, by: peer, at: now)
        case .probeReply(let reply):
            probeDeadlines[peer] = nil
            return checkOwnDiskForRollback(
                reply.rememberedTerm, for: reply.rememberedSpan, by: peer, at: now)
        case .appendEntries(let request):
            return checkForSecondLeader(.init(of: peer, in: request.term, sequence: sequence))
        default: return nil
        }
    }

    /// Returns evidence of a rollback if `peer` remembers a term that this peer's disk has
    /// forgotten.
    ///
    /// `remembered` is the latest term in which `peer` has received a reply from this peer, and
    /// `age` is how old that reply is. The disk was rolled back if both of these hold:
    ///
    /// - `remembered` is later than the term that was on disk at startup.
    /// - The reply was sent before this process started. That is certain if this process has sent
    ///   no reply in that term, or if `age` exceeds its uptime.
    private mutating func checkOwnDiskForRollback(
        _ remembered: Term?, for age: Duration, by peer: NodeID, at now: Instant
    ) -> DiskRollbackEvidence? {
        guard !isRolledBack, let restoredTerm, let remembered, remembered > restoredTerm else {
            return nil
        }
        // The margin of 2 % allows for the rates of the two clocks, which differ by less than 1 %.
        let predatesThisProcess = age > (now - start) * 102 / 100
        let lastTermSent = lastTermsSent[peer] ?? .zero
        guard predatesThisProcess || remembered > lastTermSent else { return nil }
        isRolledBack = true
        isRollbackPending = true
        return .ownDisk(restoredTerm, peer, remembers: remembered)
    }

    private mutating func checkForSecondLeader(_ leadership: ClusterMemory.ObservedLeadership)
        -> DiskRollbackEvidence?
    {
        guard let other = memory.recordLeadership(leadership), leadership.term != disputedTerm
        else {
            return nil
        }
        disputedTerm = leadership.term
        return .termLedTwice(leadership.term, by: other.leader, and: leadership.leader)
    }

    /// Records that the node has been informed that its disk was rolled back.
    package mutating func markRollbackHandled() { isRollbackPending = false }

    /// Updates the memory from the node's current leadership and members, and returns the memory if
    /// it should be saved now.
    ///
    /// A new set of members is saved immediately. Other changes are saved after ``saveDelay``.
    package mutating func updateMemory(from node: RaftNode, at now: Instant) -> ClusterMemory? {
        if node.isLeader { ledTerm = node.durable.term }
        let rememberedTerm = memory.leadership?.term ?? .zero
        if node.isLeader, rememberedTerm < node.durable.term {
            _ = memory.recordLeadership(
                .init(of: node.id, in: node.durable.term, sequence: node.sequenceNumber(at: now)))
        }
        if node.leader != nil { memory.updateMembers(node.membership) }
        guard memory != saved else { return nil }
        let since = unsavedSince ?? now
        unsavedSince = since
        guard now >= since + Self.saveDelay || memory.members != saved.members else { return nil }
        saved = memory
        unsavedSince = nil
        return memory
    }
}

extension Message {
    /// Whether the sender must have saved this message's term to disk before sending the message.
    ///
    /// That holds for every reply except the reply to a pre-vote. It does not hold for requests.
    fileprivate var hasSavedTerm: Bool {
        if case .requestVoteReply(let reply) = self, reply.isPreVote { return false }
        return kind != .request
    }
}
