internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// Requests of the leader that arrive in one turn, and whose entries continue each other.
///
/// The algorithm takes them in one step, because a large value has 150 of them. To the follower, it
/// is as if the leader had sent all entries with its last request.
struct JoinedRequests {
    private let previous: LogPosition
    private var entries: [LogEntry]
    let standing: Standing?

    /// The last request, its sequence number, and the position of its datagram among the inputs.
    private var last: AppendEntries
    private(set) var sequence: UInt64
    private(set) var input: Int

    /// The datagram of the last request that the codec has read, and its frame once that is needed.
    private var origin: (datagram: ArrivedDatagram, proof: Proof)?
    private var frame: BurstFrame?

    init(_ request: AppendEntries, _ standing: Standing?, sequence: UInt64, input: Int) {
        previous = request.previous
        entries = request.entries
        self.standing = standing
        last = request
        self.sequence = sequence
        self.input = input
    }

    /// Adds a request of the same leader and term; false if it does not continue the others.
    mutating func add(_ request: AppendEntries, sequence: UInt64, input: Int) -> Bool {
        guard request.previous == entries.last?.position else { return false }
        entries += request.entries
        last = request
        self.sequence = sequence
        self.input = input
        return true
    }

    mutating func noteOrigin(_ datagram: ArrivedDatagram, _ proof: Proof) {
        origin = (datagram, proof)
        frame = nil
    }

    /// Adds a datagram that differs from the last one only in its entries, which continue the others.
    ///
    /// Everything else that it says has just been checked.
    mutating func add(_ datagram: ArrivedDatagram, _ proof: Proof, input: Int) -> Bool {
        guard origin?.datagram.source == datagram.source, origin?.proof == proof else {
            return false
        }
        if frame == nil, let first = origin?.datagram.bytes {
            frame = BurstFrame(
                of: first, signatureBytes: proof == .signed ? Authenticator.signatureBytes + 1 : 0)
        }
        guard frame?.read(datagram.bytes, into: &entries, in: last.term) == true else {
            return false
        }
        self.input = input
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

extension RaftServer {
    /// Hands a peer's message to the algorithm, or keeps it to join it with the next ones.
    ///
    /// Only entries of the known leader wait, so neither a term nor a role changes late.
    mutating func deliver(
        _ message: Message, from peer: NodeID, _ standing: Standing?, sequence: UInt64,
        in datagram: ArrivedDatagram,
        _ proof: Proof, _ turn: inout Turn
    ) {
        let input = turn.input
        guard case .appendEntries(let request) = message, !request.entries.isEmpty,
            request.snapshot == nil, request.term == node.durable.term, node.leader == peer,
            turn.joined?.add(request, sequence: sequence, input: input) != false
        else {
            return step(message, from: peer, standing, sequence: sequence, &turn)
        }
        if turn.joined == nil {
            turn.joined = JoinedRequests(request, standing, sequence: sequence, input: input)
        }
        turn.joined?.noteOrigin(datagram, proof)
    }

    /// Takes the step for the requests that wait; that comes before any other step, or else
    /// after the last input of the turn.
    mutating func deliverJoinedRequests(_ turn: inout Turn) {
        guard let joined = turn.joined.take() else { return }
        let input = turn.input
        turn.input = joined.input
        step(joined.message, from: joined.leader, joined.standing, sequence: joined.sequence, &turn)
        noteCatchUp(after: joined.message)
        turn.input = input
    }
}
