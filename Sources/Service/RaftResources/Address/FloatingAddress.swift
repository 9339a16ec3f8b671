package import RaftPOSIX
internal import RaftCommandLine

/// An address that moves with the leader: `ADDRESS[/PREFIX][%INTERFACE]`.
package struct FloatingAddress: Hashable, Sendable, CustomStringConvertible {
    /// The address, without a port and without a scope.
    package let address: SocketAddress

    /// The length of its network's prefix, which counts only if the interface lacks that network.
    package let prefix: Int?

    /// The name of its interface; `nil` for the one whose network contains the address.
    package let interface: String?

    /// The rights to add an address and to announce it, as systemd writes them.
    package static let capabilities = "CAP_NET_ADMIN CAP_NET_RAW"

    /// Where an address belongs on this machine.
    package struct Placement: Hashable, Sendable {
        package let interface: NetworkInterface
        package let prefix: Int

        /// Why clients cannot reach the address there; `nil` if they can.
        package var problem: String? {
            guard interface.isUp else { return "\(interface.name.printable) is down" }
            return interface.hasCarrier ? nil : "\(interface.name.printable) has no carrier"
        }
    }

    /// Parses an address; `nil` for a name, and for an address that no single machine can have.
    package init?(_ text: String) {
        let named = text.split(separator: "%", omittingEmptySubsequences: false)
        let parts = named[0].split(separator: "/", omittingEmptySubsequences: false)
        guard named.count <= 2, parts.count <= 2,
            let address = SocketAddress(host: String(parts[0]), port: 0), !address.isWildcard,
            !address.isMulticast, !address.isBroadcast
        else { return nil }
        self.address = address
        prefix = parts.count == 2 ? UInt8(parts[1]).map(Int.init) ?? 0 : nil
        interface = named.count == 2 ? String(named[1]) : nil
        guard (1...bits).contains(prefix ?? bits), interface?.isInterfaceName ?? true else {
            return nil
        }
    }

    package var description: String {
        host + (prefix.map { "/\($0)" } ?? "") + (interface.map { "%\($0)" } ?? "")
    }

    /// The address alone, in its shortest form.
    package var host: String { address.hostText }

    private var bits: Int { address.family == .ipv4 ? 32 : 128 }

    /// Whether a shell command contains the address, in any spelling.
    package func isNamed(in command: String) -> Bool {
        let alphabet = address.family == .ipv4 ? "0123456789." : "0123456789abcdefABCDEF:"
        return command.split { !alphabet.contains($0) }
            .contains { SocketAddress(host: String($0), port: 0) == address }
    }

    /// Finds the interface for the address.
    ///
    /// - Throws: ``ResourceProblem``, if this machine lacks the interface or the network.
    package func place() throws(ResourceProblem) -> Placement {
        let routing = try ResourceProblem.calling(for: host, RoutingSocket.init)
        return try place(among: present(routing), routing)
    }

    /// Why this machine cannot serve at the address at present; `nil` if it can.
    package var problem: String? {
        do { return try place().problem } catch { return "\(error)" }
    }

    /// Whether this machine has the address, on any interface and from any program.
    package var isHere: Bool { present.contains { $0.address == address } }

    /// Whether this machine has the address with a lifetime, as from another `raftd` or from DHCP.
    package var isLeasedHere: Bool { present.contains { $0.address == address && !$0.isPermanent } }

    /// Whether this machine has the address, and no other one with which it could reach these peers.
    package func isNeeded(toReach peers: [SocketAddress]) -> Bool {
        let present = present.filter { !$0.address.isLoopback }
        guard let own = present.first(where: { $0.address == address }),
            !present.contains(where: { $0.address != address && $0.networkContains(address) })
        else { return false }
        return peers.contains(where: own.networkContains) || own.isPermanent && present == [own]
    }

    /// Whether it is the last address of its IPv4 network; a /31 has no broadcast (RFC 3021).
    package var isBroadcast: Bool {
        let known = present.filter { $0.address != address && $0.networkContains(address) }
        let ones = (~address.hostBytes.reduce(0) { $0 << 8 | UInt32($1) }).trailingZeroBitCount
        let length = known.map(\.prefix).max() ?? prefix ?? bits
        return bits == 32 && length < 31 && length + ones >= 32
    }

    private var present: [InterfaceAddress] { (try? present(RoutingSocket())) ?? [] }

    /// The addresses of this machine that are of the same family.
    func present(_ routing: RoutingSocket) throws(ResourceProblem) -> [InterfaceAddress] {
        try ResourceProblem.calling(for: host) { () throws(SystemError) in
            try routing.addresses(address.family)
        }
    }

    func place(
        among present: [InterfaceAddress], _ routing: RoutingSocket
    ) throws(ResourceProblem) -> Placement {
        let networks = present.filter { $0.address != address && $0.networkContains(address) }
        let nearest = networks.max { $0.prefix < $1.prefix }
        guard interface != nil || nearest != nil else {
            throw ResourceProblem("no interface has a network that contains \(host)")
        }
        let found = try ResourceProblem.calling(for: host) { () throws(SystemError) in
            try routing.interface(
                named: interface, index: interface == nil ? nearest?.interface ?? 0 : 0)
        }
        guard let found else {
            throw ResourceProblem("there is no interface \((interface ?? "for \(host)").printable)")
        }
        // With the network's own prefix, it could become the primary address. It would then be the
        // source of outgoing traffic, and its removal would take the machine's own address along.
        let hasNetwork = networks.contains { $0.interface == found.index }
        return Placement(interface: found, prefix: hasNetwork ? bits : prefix ?? bits)
    }
}

extension String {
    /// Whether Linux allows this name for an interface.
    fileprivate var isInterfaceName: Bool {
        (1...15).contains(systemBytes.count)
            && !contains { $0 == "/" || $0 == ":" || $0.isWhitespace }
    }
}
