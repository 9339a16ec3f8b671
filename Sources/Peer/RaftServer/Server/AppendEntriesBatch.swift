internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// A run of consecutive AppendEntries requests from the leader, merged into one request.
///
/// Only requests that arrive in the same server step are merged. A large value is split over as
/// many as 150 requests, and merging them lets the Raft node handle all of them at once. To the
/// follower, it is as if the leader had sent all the entries in its last request.
struct AppendEntriesBatch {
    private let previous: LogPosition
    private var entries: [LogEntry]
    let membershipHeader: MembershipHeader?

    /// The most recent request that was fully decoded.
    private var last: AppendEntries
    /// The sequence number of the most recent request that was fully decoded.
    private(set) var sequence: UInt64
    /// The position of the batch's last datagram in the step's list of inputs.
    private(set) var inputIndex: Int
    /// The position of the last datagram that did not have to be fully decoded, if any.
    fileprivate private(set) var lastBurstInput: Int?

    /// The last fully decoded datagram, and how its sender was authenticated.
    ///
    /// Later datagrams are compared with it, so that they do not have to be fully decoded.
    private var template: (datagram: IncomingDatagram, proof: SenderProof)?
    /// A decoder that extracts just the entries from datagrams that otherwise match `template`.
    ///
    /// It is created when first needed.
    private var burstCodec: AppendEntriesBurstCodec?

    init(
        _ request: AppendEntries, _ membershipHeader: MembershipHeader?, sequence: UInt64,
        inputIndex: Int
    ) {
        previous = request.previous
        entries = request.entries
        self.membershipHeader = membershipHeader
        last = request
        self.sequence = sequence
        self.inputIndex = inputIndex
    }

    /// Appends a request from the same leader and term.
    ///
    /// Returns `false` if its entries do not directly follow those in the batch.
    mutating func add(_ request: AppendEntries, sequence: UInt64, input inputIndex: Int) -> Bool {
        guard request.previous == entries.last?.position else { return false }
        entries += request.entries
        last = request
        self.sequence = sequence
        self.inputIndex = inputIndex
        return true
    }

    mutating func setTemplateDatagram(_ datagram: IncomingDatagram, _ proof: SenderProof) {
        template = (datagram, proof)
        burstCodec = nil
    }

    /// Appends the entries of a datagram without fully decoding it, and returns whether that was
    /// possible.
    ///
    /// The datagram must differ from `template` only in its entries, which must directly follow
    /// those in the batch. Everything else in it has then already been checked.
    mutating func add(_ datagram: IncomingDatagram, _ proof: SenderProof, input inputIndex: Int)
        -> Bool
    {
        guard template?.datagram.source == datagram.source, template?.proof == proof else {
            return false
        }
        if burstCodec == nil, let first = template?.datagram.bytes {
            burstCodec = AppendEntriesBurstCodec(
                of: first, signatureBytes: proof == .signed ? Authenticator.signatureBytes + 1 : 0)
        }
        guard burstCodec?.decodeEntries(datagram.bytes, into: &entries, in: last.term) == true
        else {
            return false
        }
        self.inputIndex = inputIndex
        lastBurstInput = inputIndex
        return true
    }

    var leader: NodeID { last.leader }

    var message: Message {
        .appendEntries(
            AppendEntries(
                term: last.term, leader: last.leader, previous: previous, entries: entries,
                commit: last.commit, cause: last.cause, roundTrip: last.roundTrip))
    }
}

extension ServerStep {
    /// Whether the current input has done nothing but add its entries to the batch.
    package var hasOnlyExtendedBatch: Bool { appendEntriesBatch?.lastBurstInput == inputIndex }
}

extension RaftServer {
    /// Adds an AppendEntries request to the current batch, and returns `false` if the message has to
    /// be delivered at once.
    ///
    /// Only entries from the known leader of the current term are batched, so batching never delays
    /// a change of term or role.
    func batchEntries(of received: PeerMessage, _ step: inout ServerStep) -> Bool {
        let inputIndex = step.inputIndex
        let sequence = received.sequence
        guard case .appendEntries(let request) = received.message, !request.entries.isEmpty,
            request.snapshot == nil, request.term == node.durable.term,
            node.leader == received.sender,
            step.appendEntriesBatch?.add(request, sequence: sequence, input: inputIndex) != false
        else { return false }
        if step.appendEntriesBatch == nil {
            step.appendEntriesBatch = AppendEntriesBatch(
                request, received.membershipHeader, sequence: sequence, inputIndex: inputIndex)
        }
        step.appendEntriesBatch?.setTemplateDatagram(
            received.datagram.incoming, received.datagram.proof)
        return true
    }

    /// Passes the current batch of AppendEntries requests to the Raft node, if there is one.
    ///
    /// This happens before the node handles anything else, and at the latest after the last input
    /// of the server step.
    mutating func flushAppendEntriesBatch(_ step: inout ServerStep) {
        guard let appendEntriesBatch = step.appendEntriesBatch.take() else { return }
        let inputIndex = step.inputIndex
        step.inputIndex = appendEntriesBatch.inputIndex
        stepNode(
            appendEntriesBatch.message, from: appendEntriesBatch.leader,
            appendEntriesBatch.membershipHeader, sequence: appendEntriesBatch.sequence, &step)
        checkIfStateMachineCaughtUp(after: appendEntriesBatch.message)
        step.inputIndex = inputIndex
    }
}
