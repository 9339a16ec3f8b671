package import Raft
package import RaftPOSIX
internal import RaftCommandLine

/// An IP address that moves to whichever machine leads, written as `ADDRESS[/PREFIX][%INTERFACE]`.
package struct FloatingAddress: Hashable, Sendable, CustomStringConvertible {
    /// The IP address, without a port or a scope.
    package let address: SocketAddress

    /// The prefix length of the address's network, or `nil` if none was given.
    ///
    /// It is ignored if the address is in one of the interface's subnets.
    package let prefix: Int?

    /// The name of the network interface for the address.
    ///
    /// If it is `nil`, the interface whose network contains the address is used.
    package let interface: String?

    /// The Linux capabilities that are needed to add and announce an address, in the format of a
    /// systemd unit file.
    package static let capabilities = "CAP_NET_ADMIN CAP_NET_RAW"

    /// The environment variable that lists the cluster's floating addresses for a witness,
    /// separated by commas.
    ///
    /// A witness has no `--floating-ip`, but must ignore those addresses in lookups too.
    package static let witnessVariable = "RAFT_FLOATING_IPS"

    /// The network interface and prefix length with which a floating address is added on this
    /// machine.
    package struct InterfaceAndPrefix: Hashable, Sendable {
        package let interface: NetworkInterface
        package let prefix: Int

        /// Why clients cannot reach the address through this interface, or `nil` if they can.
        package var problem: String? {
            guard interface.isUp else { return "\(interface.name.printable) is down" }
            return interface.hasCarrier ? nil : "\(interface.name.printable) has no carrier"
        }
    }

    /// Parses `ADDRESS[/PREFIX][%INTERFACE]`.
    ///
    /// The result is `nil` for malformed text, a host name, or a wildcard, multicast or broadcast
    /// address.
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
        let isPrefixValid = prefix.map { (1...bitWidth).contains($0) } ?? true
        let isInterfaceValid = interface?.isInterfaceName ?? true
        guard isPrefixValid, isInterfaceValid else { return nil }
    }

    package var description: String {
        host + (prefix.map { "/\($0)" } ?? "") + (interface.map { "%\($0)" } ?? "")
    }

    /// The IP address in its shortest text form, without the prefix and the interface.
    package var host: String { address.hostText }

    var bitWidth: Int { address.family == .ipv4 ? 32 : 128 }

    /// Returns whether a text, such as a shell command, contains this address in any notation.
    package func isMentioned(in command: String) -> Bool {
        let alphabet = address.family == .ipv4 ? "0123456789." : "0123456789abcdefABCDEF:"
        return command.split { !alphabet.contains($0) }
            .contains { SocketAddress(host: String($0), port: 0) == address }
    }

    /// The warning that another program has added this address to the machine.
    package var takeoverWarning: String {
        "this machine has \(host) already, and raftd takes it over; on every machine, stop "
            + "keepalived or whatever adds it, and remove it from the network's configuration"
    }

    /// Returns the error that this address belongs to a peer.
    package func conflictError(with peer: NodeID, mayBeTransient: Bool = false) -> ResourceError {
        ResourceError(
            "--floating-ip \(host) is the address of peer \(peer): choose an address that no "
                + "machine has", mayBeTransient: mayBeTransient)
    }
}

extension String {
    /// Whether Linux allows this string as the name of a network interface.
    fileprivate var isInterfaceName: Bool {
        (1...15).contains(systemBytes.count)
            && !contains { $0 == "/" || $0 == ":" || $0.isWhitespace }
    }
}
