internal import RaftServer

/// The addresses of the machines and their clients, and the name server.
struct SimulatedAddresses: Sendable {
    /// The machines' addresses now, by their indices.
    private(set) var endpoints: [SocketAddress] = []

    /// The machine that each name leads to.
    var names: [String: Int] = [:]

    private var moves: UInt32 = 0

    /// A client on the peer's own machine.
    static let local = SocketAddress(.ipv4(0x7F00_0001), port: 40_000)

    /// The addresses of this many machines, on the hosts from 1 on.
    init(peers: Int) { for index in 0..<peers { add(host: index + 1) } }

    static func endpoint(_ host: UInt32) -> SocketAddress {
        SocketAddress(.ipv4(0x0A00_0000 | host), port: 7_001)
    }

    static func name(_ host: Int) -> String { "peer\(host):7001" }

    subscript(index: Int) -> SocketAddress { endpoints[index] }

    /// The number of the host whose address a machine has.
    func host(of index: Int) -> Int {
        guard case .ipv4(let bits) = endpoints[index].host else { return 0 }
        return Int(bits & 0xFF_FFFF)
    }

    /// The machine that currently has this address, if any.
    func peer(at endpoint: SocketAddress) -> Int? { endpoints.firstIndex(of: endpoint) }

    /// The machine whose address has this text form, if any.
    func peer(at text: [UInt8]) -> Int? { endpoints.firstIndex { Array("\($0)".utf8) == text } }

    /// The machine that a file means by an id, if there is one.
    func peer(_ id: Int, in file: SimulatedFile) -> Int? {
        file.hosts[id].flatMap { host in
            file.usesNames ? names[Self.name(host)] : peer(at: Self.endpoint(UInt32(host)))
        }
    }

    /// The address that a text spells out; `nil` for a name.
    static func endpoint(spelled text: String) -> SocketAddress? {
        let parts = text.split { $0 == "." || $0 == ":" }.compactMap { UInt32($0) }
        return parts.count == 5 ? endpoint(parts[1] << 16 | parts[2] << 8 | parts[3]) : nil
    }

    mutating func add(host: Int) {
        names[Self.name(host)] = endpoints.count
        endpoints.append(Self.endpoint(UInt32(host)))
    }

    /// Gives a machine the address of a host; its names follow it.
    mutating func move(_ index: Int, to host: Int) {
        endpoints[index] = Self.endpoint(UInt32(host))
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
