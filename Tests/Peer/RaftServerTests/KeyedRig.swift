import RaftAuthentication
import Raft
import RaftWire
import Testing

@testable import RaftServer

/// A `Rig` whose peer 1 has keys, together with authenticators that sign and verify on behalf of
/// peers 2 and 3.
struct KeyedRig {
    var rig: Rig
    var others: [UInt64: Authenticator] = [:]
    private var generator = SplitMix64(seed: 2)

    init(
        _ unsigned: UnsignedDatagramPolicy = .refused, ring: KeyRing = .test(1),
        others otherRing: KeyRing = .test(1), _ otherPolicy: UnsignedDatagramPolicy = .refused
    ) {
        rig = Rig(Rig.settings(keys: KeySettings(ring, unsigned: unsigned)))
        for id in UInt64(2)...3 { restart(id, ring: otherRing, otherPolicy) }
    }

    /// Gives another peer a fresh authenticator without sessions, as a restart would.
    mutating func restart(
        _ id: UInt64, ring: KeyRing = .test(1), _ policy: UnsignedDatagramPolicy = .refused
    ) {
        others[id] = Authenticator(
            id: id, cluster: "demo", others: [1, 2, 3].filter { $0 != id }, ring: ring,
            unsigned: policy, using: &generator)
    }

    mutating func signed(_ message: Message, from id: UInt64) -> [UInt8] {
        let datagram = Datagram.peer(
            from: NodeID(id), to: NodeID(1), sequence: 7, message,
            configuration: rig.advertisedConfiguration(of: id))
        let bytes = (try? Rig.codec.encode(datagram)) ?? []
        return others[id]?.signDatagram(bytes, to: 1, at: .zero) ?? []
    }

    static func heartbeat(from leader: UInt64, term: UInt64 = 5) -> Message {
        .appendEntries(
            AppendEntries(
                term: Term(term), leader: NodeID(leader), previous: .zero, commit: .zero,
                cause: .timeout))
    }

    mutating func deliver(_ bytes: [UInt8], from id: UInt64, at source: SocketAddress? = nil) {
        rig.take(.datagram(IncomingDatagram(bytes, from: source ?? Rig.endpoint(id))))
    }

    /// Delivers a message and relays all resulting datagrams between the two peers.
    ///
    /// - Returns: The messages that the other peer accepted, and the number of datagrams.
    @discardableResult
    mutating func converse(
        _ bytes: [UInt8], with id: UInt64, at source: SocketAddress? = nil
    ) -> (accepted: [Message], datagramCount: Int) {
        let address = source ?? Rig.endpoint(id)
        deliver(bytes, from: id, at: address)
        var accepted: [Message] = []
        var datagramCount = 1
        while true {
            let datagrams = rig.actions.datagrams.filter { $0.destination == address }
            guard !datagrams.isEmpty, datagramCount < 20 else { return (accepted, datagramCount) }
            var replies: [[UInt8]] = []
            for datagram in datagrams {
                datagramCount += 1
                guard
                    let reception = others[id]?.receiveDatagram(
                        datagram.bytes, from: 1, at: .zero, using: &generator)
                else { continue }
                replies += reception.replies
                guard reception.result == .accepted,
                    case .peer(_, _, _, let message, _)? = try? Rig.codec.decode(datagram.bytes)
                else { continue }
                accepted.append(message)
            }
            guard !replies.isEmpty else { return (accepted, datagramCount) }
            for bytes in replies {
                datagramCount += 1
                deliver(bytes, from: id, at: address)
            }
        }
    }

    /// Sends a query from a remote client and returns all replies.
    mutating func ask(
        _ bytes: [UInt8],
        from client: SocketAddress = SocketAddress(.ipv4(0x0A00_0063), port: 4_000)
    ) -> [[UInt8]] {
        rig.take(.datagram(IncomingDatagram(bytes, from: client)))
        return rig.actions.datagrams.filter { $0.destination == client }.map(\.bytes)
    }

    /// The settings of a peer with keys that was drained when it last stopped.
    static var drainedSettings: ServerSettings {
        var settings = Rig.settings(keys: KeySettings(.test(1)))
        settings.isDrained = true
        return settings
    }

    static func query(_ query: Query) -> [UInt8] {
        (try? Rig.codec.encode(.query(query, sequence: 9))) ?? []
    }

    mutating func authenticationResult(on bytes: [UInt8], by id: UInt64) -> AuthenticationResult? {
        others[id]?.receiveDatagram(bytes, from: 1, at: .zero, using: &generator).result
    }

    mutating func client() -> ClientSession {
        ClientSession(with: 1, cluster: "demo", ring: .test(1), using: &generator)
    }
}

extension KeyRing {
    static func test(_ bytes: UInt8...) -> KeyRing {
        KeyRing(bytes.map { Key(bytes: [UInt8](repeating: $0, count: 32)) })
    }
}
