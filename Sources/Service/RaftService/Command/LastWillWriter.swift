internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

/// Prepares the leader's last will: the datagrams that its guard process sends if `raftd` dies.
///
/// The last will orders the best successor to start an election at once. The second-best successor
/// gets the same order a little later, unless the followers probe the leader and so notice its
/// death by themselves. The guard knows nothing about Raft and cannot sign datagrams. So `raftd`
/// signs them in advance, and replaces the last will whenever it is out of date.
///
/// Suppose that peer 1 leads term 5, peer 2 is its best successor, and `raftd` on peer 1 is killed.
/// Without a last will, the next leader would have to assume that the service still runs on peer 1,
/// and wait until the lease has expired. With a last will, the guard kills the service, and then
/// sends peer 2 a `TimeoutNow` which says that no lease is in use. Peer 2 wins term 6 and starts
/// the service right away.
///
/// Each order comes in up to three versions, and the guard sends the first one that applies:
///
/// 1. The service has ended, and nobody relies on a lease. The successor does not wait.
/// 2. The service has ended, but a client was promised the lease for, say, another 200 ms, or the
///    lease of an earlier leader is still running. The successor waits for that time.
/// 3. Neither is certain, for example because the service has not exited yet. The successor waits
///    for the full lease.
struct LastWillWriter: Hashable, Sendable {
    /// The inputs from which the current last will was made.
    private var writtenInputs = LastWillInputs()
    /// The longest round trip to a successor in `term`, rounded up to a multiple of
    /// `roundTripIncrement`.
    private var roundTrip = LastWillWriter.roundTripIncrement
    private var term = Term.zero

    /// All the values that the last will depends on.
    ///
    /// A new last will is written whenever one of them changes.
    private struct LastWillInputs: Hashable {
        /// The leader's term, or `nil` if the last will is empty.
        var term: Term?
        var successors: [NodeID] = []
        /// The time by which every lease of an earlier leader has expired, as has any lease that
        /// was reported to a client.
        var leaseFreeFrom = Instant.zero
        var roundTrip = Duration.zero
        var addresses: [SocketAddress?] = []
        /// Each datagram carries this digest, and its receiver warns about one that is out of date.
        var fileDigest: ConfigurationDigest?
        var signingKeysAndSessions: [SigningKeyAndSession?] = []
    }

    private static let roundTripIncrement = Duration.milliseconds(20)

    /// The longest time after the leader's death at which it is still useful to send a takeover
    /// order.
    ///
    /// By then, the followers have long since noticed the death by themselves.
    private static let maximumDelay = Duration.milliseconds(500)

    /// Records a round trip, and returns the longest round trip of this term, rounded up to a
    /// multiple of 20 ms.
    ///
    /// The value grows in coarse increments, because every change causes a new last will to be
    /// written.
    private mutating func updateLongestRoundTrip(with sample: Duration, in term: Term) -> Duration {
        if term != self.term {
            self.term = term
            roundTrip = Self.roundTripIncrement
        }
        while roundTrip < sample, roundTrip < Self.maximumDelay {
            roundTrip += Self.roundTripIncrement
        }
        return roundTrip
    }

    /// Sends the guard process a new last will if the previous one is out of date.
    ///
    /// The last will is empty if this peer does not lead, or if the fast failover is off.
    mutating func updateLastWill<Machine>(
        for peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        guard peer.node.isLeader || writtenInputs.term != nil else { return }
        let inputs = currentLastWillInputs(of: peer, peer.node, at: step.now)
        guard inputs != writtenInputs else { return }
        writtenInputs = inputs
        var messages: [LastWill.Message] = []
        for (successor, address) in zip(inputs.successors, inputs.addresses) {
            guard let address else { continue }
            messages.append(
                LastWill.Message(
                    to: Array("\(address)".utf8), after: sendDelays(for: successor, inputs),
                    alternatives: signTakeoverOrders(
                        for: successor, inputs, by: &peer, at: step.now)))
        }
        step.actions.guardOrders.append(.lastWill(LastWill(messages)))
    }

    /// Collects the current values that the last will depends on.
    ///
    /// `node` is passed separately from `peer` for speed. Reading it into a local constant would
    /// copy it in every iteration of the event loop.
    private mutating func currentLastWillInputs<Machine>(
        of peer: RaftServer<Machine>, _ node: RaftNode, at now: Instant
    ) -> LastWillInputs {
        guard node.isLeader, node.timing.failover != .timeoutOnly,
            case let successors = node.successorsIfLeaderDies(at: now), !successors.isEmpty,
            let leaseFreeFrom = node.leaseFreeFrom
        else { return LastWillInputs() }
        // If the followers probe the leader, they notice its death by themselves as soon as the
        // guard has closed the socket. A second order would only keep the socket open for longer,
        // and could split the votes.
        let recipients = Array(successors.prefix(node.timing.isProbing ? 1 : 2))
        let roundTrip = recipients.compactMap { node.roundTrip(to: $0) }.max() ?? Self.maximumDelay
        return LastWillInputs(
            term: node.durable.term, successors: recipients,
            leaseFreeFrom: max(leaseFreeFrom, peer.reportedLeaseEnd),
            roundTrip: updateLongestRoundTrip(with: roundTrip, in: node.durable.term),
            addresses: recipients.map { peer.endpoint(of: $0, at: now) }, fileDigest: peer.digest,
            signingKeysAndSessions: recipients.map { peer.signingKeyAndSession(with: $0) })
    }

    /// Returns the delays after the leader's death at which `successor` is sent the order to take
    /// over.
    ///
    /// The order is sent several times, because datagrams can get lost.
    ///
    /// The best successor gets its order at once. The second-best gets its order later, so that the
    /// best one has time to win. If both started an election at the same time, they would split the
    /// votes.
    private func sendDelays(for successor: NodeID, _ inputs: LastWillInputs) -> [Duration] {
        guard successor != inputs.successors.first else {
            return [.zero, .milliseconds(5), .milliseconds(15)]
        }
        let start = max(inputs.roundTrip * 2, .milliseconds(100))
        return start > Self.maximumDelay ? [] : [start, start + .milliseconds(10)]
    }

    /// Signs up to three versions of the order that tells `successor` to take over, and returns
    /// them with the best one first.
    ///
    /// The versions differ in how long the successor must wait for old leases to expire. The best
    /// version lets it start the service at once. The guard process may send that version only
    /// after the service has ended and `inputs.leaseFreeFrom` has passed.
    private func signTakeoverOrders<Machine>(
        for successor: NodeID, _ inputs: LastWillInputs, by peer: inout RaftServer<Machine>,
        at now: Instant
    ) -> [LastWill.ConditionalDatagram] {
        let leaseLeft = inputs.leaseFreeFrom - now
        // The best version is signed last. A successor that has accepted one version rejects all
        // that were signed before it, so this order lets a better version follow a worse one.
        let unknown = peer.makeTimeoutNowDatagram(to: successor, lease: nil, at: now)
            .map { LastWill.ConditionalDatagram($0, requiresServiceEnd: false) }
        let running =
            (leaseLeft > .zero
            ? peer.makeTimeoutNowDatagram(to: successor, lease: leaseLeft, at: now) : nil)
            .map { LastWill.ConditionalDatagram($0, requiresServiceEnd: true) }
        let free = peer.makeTimeoutNowDatagram(to: successor, lease: .zero, at: now)
            .map {
                LastWill.ConditionalDatagram(
                    $0, validFrom: inputs.leaseFreeFrom, requiresServiceEnd: true)
            }
        return [free, running, unknown].compactMap(\.self)
    }
}
