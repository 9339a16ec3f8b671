internal import Raft
internal import RaftPOSIX
internal import RaftServer

/// The network partition of `run-cluster.sh cut`, as one peer applies it to whatever it receives.
///
/// Every peer of the script drops what comes from the other side, so datagrams are lost in both
/// directions. A peer's queries and its guard's last will come from the peer's own port, and are
/// lost too. Clients use other ports, and reach both sides.
///
/// The script describes the cut in a file, which is missing while nothing is cut. Each line has a
/// peer's id, the name of its side, and its addresses:
///
/// ```text
/// 1 cut 127.0.0.1:7001
/// 2 rest 127.0.0.1:7002
/// 3 rest 127.0.0.1:7003
/// ```
struct NetworkCut {
    private struct Peer {
        let id: NodeID
        let side: Substring
        let addresses: [SocketAddress]

        init?(line: Substring) {
            let words = line.split(separator: " ")
            guard words.count > 2, let number = UInt64(words[0]) else { return nil }
            id = NodeID(number)
            side = words[1]
            addresses = words.dropFirst(2).compactMap { SocketAddress(text: String($0)) }
        }
    }

    private let path: String
    private let id: NodeID
    private var contents: [UInt8] = []
    private var peers: [Peer] = []
    private var otherSide: [NodeID] = []

    /// Far more than five peers need.
    private static let maximumFileBytes = 4_096

    init(describedAt path: String, for id: NodeID) {
        self.path = path
        self.id = id
    }

    /// Reads the file again, and returns a log line if this peer now loses other peers than before.
    ///
    /// The caller does this before each datagram, so that a cut is complete once it is written.
    mutating func reload() -> LogLine? {
        let latest = (try? FileUtilities.read(path, atMost: Self.maximumFileBytes)) ?? []
        guard latest != contents else { return nil }
        contents = latest
        peers = String(decoding: latest, as: UTF8.self).split(separator: "\n").compactMap(Peer.init)
        let before = otherSide
        let ownSide = peers.first { $0.id == id }?.side
        otherSide = peers.filter { $0.side != ownSide }.map(\.id).sorted()
        guard otherSide != before else { return nil }
        return otherSide.isEmpty ? .networkHealed : .networkCut(from: otherSide)
    }

    /// Returns whether an input has come across the cut.
    ///
    /// That includes the report of a closed port, which would reveal a death on the other side.
    func drops(_ input: ServerInput) -> Bool {
        switch input {
        case .datagram(let datagram): separates(from: datagram.source)
        case .refused(let address): separates(from: address)
        default: false
        }
    }

    /// Returns whether an address belongs to a peer on the other side.
    func separates(from address: SocketAddress) -> Bool {
        // A peer that has a host name may send from another address of this machine.
        let peer =
            peers.first { $0.addresses.contains(address) }
            ?? peers.first { $0.addresses.first?.port == address.port }
        return peer.map { otherSide.contains($0.id) } ?? false
    }
}
