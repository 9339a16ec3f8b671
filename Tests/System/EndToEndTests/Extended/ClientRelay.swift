import Foundation
import RaftPOSIX
import Raft
import RaftClient
import RaftConfiguration
import RaftTesting
import RaftWire
import Synchronization

/// An unreliable network between clients and peers, which drops, duplicates and delays datagrams.
///
/// The relay runs on its own thread until ``end()`` is called.
final class ClientRelay: Sendable {
    /// The cluster as clients see it through the relay.
    let configuration: ClusterConfiguration

    /// The longest delay of a datagram.
    ///
    /// A third of the datagrams are delayed.
    static let delay = Duration.milliseconds(400)

    /// The sockets that stand in for the peers.
    private let peerStandIns: [Path]
    private let peers: [SocketAddress]
    private let isOver = Mutex(false)

    /// The most recent datagrams that the clients have sent.
    private let sent = Mutex<[[UInt8]]>([])

    init(to cluster: Cluster) throws {
        let peers = cluster.peers.map(\.address)
        let fronts = try peers.indices.map { try Path(to: $0, from: peers[$0]) }
        let list = zip(cluster.ids, fronts).map {
            #"{ "id": \#($0), "address": "\#($1.socket.localAddress)" }"#
        }
        let json = #"{ "cluster": "test", "peers": [\#(list.joined(separator: ", "))] }"#
        configuration = try ClusterConfiguration(json: Array(json.utf8), fileName: "relay.json")
        self.peers = peers
        self.peerStandIns = fronts
        Thread.detachNewThread { [self] in serve() }
    }

    func end() { isOver.withLock { $0 = true } }

    /// Sends the most recent datagrams of all clients again, to a peer that is not necessarily
    /// their original receiver.
    func replayAll(to peer: SocketAddress) throws {
        let socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        for (index, bytes) in sent.withLock({ $0 }).enumerated() {
            _ = socket.send(bytes, to: peer)
            // The buffer of a socket has room for about 90 datagrams.
            if index % 30 == 29 { Poll.sleep(for: .milliseconds(30)) }
        }
    }

    /// A socket that carries the datagrams of one client to one peer.
    private final class Path: Sendable {
        let peer: Int
        let client: SocketAddress
        let socket: UDPSocket

        init(to peer: Int, from client: SocketAddress) throws {
            self.peer = peer
            self.client = client
            socket = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        }
    }

    private struct Delivery {
        let due: Instant
        let bytes: [UInt8]
        let path: Int
        let isReply: Bool
    }

    private func serve() {
        var paths: [Path] = []
        var deliveries: [Delivery] = []
        while !isOver.withLock({ $0 }) {
            let descriptors = (peerStandIns + paths).map { $0.socket.descriptor }
            _ = try? Poll.wait(for: descriptors, until: .now + .milliseconds(1))
            for (peer, standIn) in peerStandIns.enumerated() {
                while let datagram = try? standIn.socket.receive(maximumBytes: Limits.datagramBytes)
                {
                    sent.withLock { $0 = $0.suffix(599) + [datagram.bytes] }
                    if !paths.contains(where: { $0.client == datagram.source && $0.peer == peer }),
                        let path = try? Path(to: peer, from: datagram.source)
                    {
                        paths.append(path)
                    }
                    let path = paths.firstIndex { $0.client == datagram.source && $0.peer == peer }
                    deliveries +=
                        path.map { copies(of: datagram.bytes, on: $0, isReply: false) } ?? []
                }
            }
            for path in paths.indices {
                while paths[path].socket.nextDeliveryFailure() != nil {}
                while let datagram = try? paths[path].socket.receive(
                    maximumBytes: Limits.datagramBytes)
                {
                    deliveries += copies(of: datagram.bytes, on: path, isReply: true)
                }
            }
            let now = Instant.now
            for delivery in deliveries where delivery.due <= now {
                let path = paths[delivery.path]
                _ =
                    delivery.isReply
                    ? peerStandIns[path.peer].socket.send(delivery.bytes, to: path.client)
                    : path.socket.send(delivery.bytes, to: peers[path.peer])
            }
            deliveries.removeAll { $0.due <= now }
        }
    }

    /// Makes zero, one or two copies of a datagram, each of which is sent at once or late.
    private func copies(of bytes: [UInt8], on path: Int, isReply: Bool) -> [Delivery] {
        let count = [0, 1, 1, 1, 2, 2][Int.random(in: 0..<6)]
        return (0..<count).map { _ in
            let delay = Int.random(in: 0..<3) == 0 ? Self.delay * .random(in: 0.0...1) : .zero
            return Delivery(
                due: .now + delay, bytes: bytes, path: path, isReply: isReply)
        }
    }
}
