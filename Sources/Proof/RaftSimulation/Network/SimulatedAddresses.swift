internal import Raft
internal import RaftServer

/// The addresses of the peers and their clients.
struct SimulatedAddresses: Sendable {
    /// The peers' addresses now, by their indices.
    private(set) var endpoints: [SocketAddress]

    /// Whether the peers are configured by names, which have to be looked up.
    let areNames: Bool

    private var moves: UInt32 = 0

    /// A client on the peer's own machine.
    static let local = SocketAddress(.ipv4(0x7F00_0001), port: 40_000)

    init(peers: Int, areNames: Bool) {
        endpoints = (0..<peers).map { Self.endpoint(UInt32($0) + 1) }
        self.areNames = areNames
    }

    private static func endpoint(_ host: UInt32) -> SocketAddress {
        SocketAddress(.ipv4(0x0A00_0000 | host), port: 7_001)
    }

    subscript(index: Int) -> SocketAddress { endpoints[index] }

    /// The peer that currently has this address, if any.
    func peer(at endpoint: SocketAddress) -> Int? { endpoints.firstIndex(of: endpoint) }

    /// The peer whose address has this text form, if any.
    func peer(at text: [UInt8]) -> Int? { endpoints.firstIndex { Array("\($0)".utf8) == text } }

    /// The peer list in every peer's configuration.
    func configured(_ settings: Settings) -> [ServerSettings.Peer] {
        endpoints.indices.map { index in
            ServerSettings.Peer(
                id: NodeID(at: index),
                address: areNames ? "peer\(NodeID(at: index)):7001" : "\(self[index])",
                endpoint: areNames ? nil : self[index], priority: settings.priority(of: index))
        }
    }

    /// Gives a peer an unused address, or the address of a dead host, which then gets the unused
    /// one.
    mutating func move(_ index: Int, inPlaceOf gone: Int?) {
        moves += 1
        let fresh = Self.endpoint(moves << 8 | UInt32(index + 1))
        endpoints[index] = gone.map { endpoints[$0] } ?? fresh
        if let gone { endpoints[gone] = fresh }
    }
}
