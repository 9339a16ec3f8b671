import Raft
import RaftJSON
import RaftPOSIX
import RaftStore
import RaftWire

/// The playground's client of the store, which sets the key `x` to 1, 2, 3 and so on.
///
/// It sends each write once, to one peer. Unlike `raftctl`, it never retries, because a write that
/// is lost in a minority would then succeed on the other side.
final class Writer {
    /// One write, and what has become of it.
    struct Write {
        /// Whether the write's entry is committed, or a different entry with the same index.
        enum Fate: String { case open, committed, lost }

        /// The value that the write gives to `x`.
        let number: UInt64

        let receiver: NodeID

        /// The write's entry, or `nil` until an AppendEntries has carried it.
        var position: LogPosition?

        var holders: [NodeID] = []

        /// The peers on which another entry has taken the place of this one.
        var replacedOn: [NodeID] = []

        /// Whether the same leader has appended later writes, which are lost if this one is.
        var hasLaterWrites = false

        var fate = Fate.open

        /// Whether the receiver has replied that the write has succeeded.
        var isConfirmed = false
    }

    private static let key = {
        guard let key = StoreKey("x") else { preconditionFailure("x is a valid key") }
        return key
    }()

    /// How many of the latest writes are remembered, besides those that are ``pinned``.
    private static let rememberedWrites: UInt64 = 8

    /// The numbers of the writes that must not be forgotten.
    var pinned: [UInt64] = []

    private var writes: [Write] = []
    private let socket: UDPSocket
    private let codec: DatagramCodec

    init(codec: DatagramCodec) throws(SystemError) {
        self.codec = codec
        socket = try UDPSocket(boundTo: .anyLoopbackPort)
    }

    var descriptor: CInt { socket.descriptor }

    var latestWrite: Write? { writes.last }

    subscript(number: UInt64?) -> Write? { writes.last { $0.number == number } }

    /// Sends the next write to a peer, and returns its number.
    ///
    /// The write bypasses the relay, as if its client were on the peer's side of any split.
    @discardableResult
    func sendWrite(to peer: PlaygroundPeer) throws(WireError) -> UInt64 {
        let number = (writes.last?.number ?? 0) + 1
        let transaction = StoreTransaction(
            term: nil, changes: [.put(Self.key, value: Array("\(number)".utf8))])
        let piece = PayloadPiece(of: StoreRequest.change(transaction).encoded, at: 0)
        let query = Query.store(StoreDatagram(requestID: number, .request(piece)))
        _ = socket.send(try codec.encode(.query(query, sequence: number)), to: peer.privateAddress)
        writes.append(Write(number: number, receiver: peer.id))
        writes.removeAll {
            $0.number + Self.rememberedWrites <= number && !pinned.contains($0.number)
        }
        return number
    }

    /// Returns the number of a write that this type has sent, or `nil` for another client's.
    static func number(of transaction: StoreTransaction) -> UInt64? {
        // Every write of raftctl has an idempotency token.
        guard transaction.idempotencyToken == nil,
            case .put(key, let value)? = transaction.changes.first
        else { return nil }
        return UInt64(String(decoding: value, as: UTF8.self))
    }

    /// Reads the peers' replies, and follows the writes' entries through the logs.
    func advance(_ logs: ObservedLogs, of peers: [PlaygroundPeer]) throws(SystemError) {
        for datagram in try socket.receiveWaiting(atMost: 64) {
            guard peers.contains(where: { $0.privateAddress == datagram.source }),
                case .reply(.store(.response(let piece)), _, let number)? = try? codec.decode(
                    datagram.bytes),
                case .outcome(.done)? = StoreResponse(piece.data),
                let index = writes.lastIndex(where: { $0.number == number })
            else { continue }
            writes[index].isConfirmed = true
            writes[index].fate = .committed
        }
        for index in writes.indices {
            writes[index].update(from: logs, of: peers.map(\.id))
            guard let term = writes[index].position?.term else { continue }
            if writes[(index + 1)...].contains(where: { $0.position?.term == term }) {
                writes[index].hasLaterWrites = true
            }
        }
    }
}

extension Writer.Write {
    fileprivate mutating func update(from logs: ObservedLogs, of peers: [NodeID]) {
        position = position ?? logs.position(of: .write(number))
        guard let position else { return }
        let formerHolders = holders + replacedOn
        holders = peers.filter { logs.log(of: $0, contains: position) }
        // A peer that crashed before it saved the entry has an older log, and has replaced nothing.
        replacedOn = peers.filter {
            formerHolders.contains($0) && !holders.contains($0) && logs[$0].last > position
        }
        if let term = logs.committedTerm(at: position.index) {
            fate = term == position.term ? .committed : .lost
        }
    }

    func write(to json: inout JSONWriter, _ key: String) {
        json.writeObject(key) { json in
            json.write(number, "number")
            json.write(receiver.number, "receiver")
            json.write(position?.index.number, "index")
            json.write(position?.term.number, "term")
            json.write(holders.map(\.number), "holders")
            json.write(replacedOn.map(\.number), "replacedOn")
            json.write(hasLaterWrites, "hasLaterWrites")
            json.write(fate.rawValue, "fate")
            json.write(isConfirmed, "isConfirmed")
        }
    }
}
