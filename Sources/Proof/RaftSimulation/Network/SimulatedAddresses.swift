internal import RaftServer

/// The network addresses of the simulated machines and their clients, and the name server that
/// resolves host names.
///
/// A host is identified by a number. For example, host 3 has the address `10.0.0.3:7001` and the
/// name `peer3:7001`.
struct SimulatedAddresses: Sendable {
    /// The current address of each machine, by machine index.
    private(set) var endpoints: [SocketAddress] = []

    /// The index of the machine to which each host name resolves.
    var names: [String: Int] = [:]

    /// The address that each moved machine had before its last move, by machine index.
    private(set) var formerEndpoints: [Int: SocketAddress] = [:]

    var nameServer = NameServerState.working

    /// What the name server does once the random faults have ended.
    enum NameServerState {
        case working
        case down
        /// Each answer is 127.0.1.1, which a dnsmasq takes from Debian's `/etc/hosts`.
        case loopback
        /// Each answer begins with addresses at which the peer does not listen.
        case cluttered
    }

    /// The floating address of the service, with the peers' port.
    static let floating = endpoint(0xFF_FF63)

    /// An address that no machine has.
    static let unused = endpoint(0xFF_FF64)

    /// The number of address changes so far, which is used to generate fresh addresses.
    private var moves: UInt32 = 0

    /// The address of a client that runs on the same machine as the peer.
    static let local = SocketAddress(.ipv4(0x7F00_0001), port: 40_000)

    /// Creates the addresses of this many machines, on hosts 1, 2, 3 and so on.
    init(peers: Int) { for index in 0..<peers { add(host: index + 1) } }

    static func endpoint(_ host: UInt32) -> SocketAddress {
        SocketAddress(.ipv4(0x0A00_0000 | host), port: 7_001)
    }

    static func hostName(_ host: Int) -> String { "peer\(host):7001" }

    subscript(index: Int) -> SocketAddress { endpoints[index] }

    /// Returns the number of the host whose address a machine currently has.
    func host(of index: Int) -> Int {
        guard case .ipv4(let bits) = endpoints[index].host else { return 0 }
        return Int(bits & 0xFF_FFFF)
    }

    /// Returns the index of the machine that currently has this address, if any.
    func machineIndex(at endpoint: SocketAddress) -> Int? { endpoints.firstIndex(of: endpoint) }

    /// Returns the index of the machine whose address is written as this UTF-8 text, if any.
    func machineIndex(at text: [UInt8]) -> Int? {
        endpoints.firstIndex { Array("\($0)".utf8) == text }
    }

    /// Returns the index of the machine that a cluster file lists under this id, if that machine
    /// exists.
    func machineIndex(ofPeer id: Int, in file: SimulatedClusterFile) -> Int? {
        file.hosts[id].flatMap { host in
            file.usesNames
                ? names[Self.hostName(host)] : machineIndex(at: Self.endpoint(UInt32(host)))
        }
    }

    /// Parses a numeric address such as `10.0.0.3:7001`, or returns `nil` if the text is a host
    /// name.
    static func endpoint(parsing text: String) -> SocketAddress? {
        let parts = text.split { $0 == "." || $0 == ":" }.compactMap { UInt32($0) }
        return parts.count == 5 ? endpoint(parts[1] << 16 | parts[2] << 8 | parts[3]) : nil
    }

    mutating func add(host: Int) {
        names[Self.hostName(host)] = endpoints.count
        endpoints.append(Self.endpoint(UInt32(host)))
    }

    /// Gives a machine the address of the host with this number.
    ///
    /// The machine's host names then resolve to the new address.
    mutating func moveMachine(_ index: Int, to host: Int) {
        formerEndpoints[index] = endpoints[index]
        endpoints[index] = Self.endpoint(UInt32(host))
    }

    /// Gives a machine a new address.
    ///
    /// If `deadMachine` is `nil`, the new address is an unused one. Otherwise, the machine takes
    /// over the address of that dead machine, which gets the unused address instead.
    mutating func moveMachine(_ index: Int, inPlaceOf deadMachine: Int?) {
        moves += 1
        formerEndpoints[index] = endpoints[index]
        let fresh = Self.endpoint(moves << 8 | UInt32(index + 1))
        endpoints[index] = deadMachine.map { endpoints[$0] } ?? fresh
        if let deadMachine { endpoints[deadMachine] = fresh }
    }
}
