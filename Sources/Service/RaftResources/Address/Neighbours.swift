internal import RaftPOSIX

/// Builds the Ethernet frames with which a machine announces an IP address or asks who
/// has it.
///
/// IPv4 uses ARP (RFC 5227), and IPv6 uses neighbour discovery (RFC 4861).
struct AddressResolutionFrames {
    private let address: [UInt8]
    private let ownHardwareAddress: [UInt8]

    /// Creates a builder for frames about the given IP address.
    ///
    /// `ownHardwareAddress` is the Ethernet address of the interface that will send them.
    init(about address: SocketAddress, from ownHardwareAddress: [UInt8]) {
        self.address = address.hostBytes
        self.ownHardwareAddress = ownHardwareAddress
    }

    private var isIPv4: Bool { address.count == 4 }

    /// The EtherType of the frames, which selects ARP for an IPv4 address and IPv6 for an IPv6
    /// address.
    var etherType: UInt16 { isIPv4 ? 0x0806 : 0x86DD }

    /// Returns the frame that tells the neighbours to send traffic for the address to this machine.
    ///
    /// `isRouter` must be true on an IPv6 router, because hosts stop using a router whose
    /// advertisement lacks the router flag.
    func announcement(isRouter: Bool) -> [UInt8] {
        guard !isIPv4 else { return arpRequest(from: address) }
        let flags: UInt8 = isRouter ? 0xA0 : 0x20
        let allNodes: [UInt8] = [0xFF, 2] + zeros(13) + [1]
        let message = [[136, 0, 0, 0, flags, 0, 0, 0], address, [2, 1], ownHardwareAddress].flatMap(
            \.self)
        return icmpv6Frame(message, from: address, to: allNodes)
    }

    /// The frame that asks which machine has the address.
    ///
    /// Its source IP address is unspecified, so it does not change any neighbour's cache.
    var probe: [UInt8] {
        guard !isIPv4 else { return arpRequest(from: zeros(4)) }
        let group = [[0xFF, 2], zeros(9), [1, 0xFF], Array(address.suffix(3))].flatMap(\.self)
        return icmpv6Frame([135] + zeros(7) + address, from: zeros(16), to: group)
    }

    private func zeros(_ count: Int) -> [UInt8] { Array(repeating: 0, count: count) }

    /// Returns a broadcast ARP request for the address, with the given sender IP address.
    private func arpRequest(from sender: [UInt8]) -> [UInt8] {
        let broadcastAddress = [UInt8](repeating: 0xFF, count: 6)
        return [
            broadcastAddress, ownHardwareAddress, [8, 6], [0, 1, 8, 0, 6, 4, 0, 1],
            ownHardwareAddress,
            sender, zeros(6), address,
        ]
        .flatMap(\.self)
    }

    /// Wraps an ICMPv6 message in a frame to a multicast group, and fills in its checksum.
    private func icmpv6Frame(_ message: [UInt8], from source: [UInt8], to group: [UInt8]) -> [UInt8]
    {
        let length = UInt8(message.count)
        let covered = [source, group, [0, length, 0, 58], message].flatMap(\.self)
        var sum = covered.enumerated().reduce(0) { $0 + Int($1.element) << (8 - $1.offset % 2 * 8) }
        while sum > 0xFFFF { sum = sum & 0xFFFF + sum >> 16 }
        var message = message
        message[2] = ~UInt8(sum >> 8)
        message[3] = ~UInt8(sum & 0xFF)
        let ethernet = [[0x33, 0x33], Array(group.suffix(4)), ownHardwareAddress, [0x86, 0xDD]]
        return (ethernet + [[0x60, 0, 0, 0, 0, length, 58, 255], source, group, message])
            .flatMap(\.self)
    }
}

/// The statement of an ARP frame or a neighbour advertisement that its sender has an IP address.
struct AddressClaim {
    let hostBytes: [UInt8]
    let hardwareAddress: [UInt8]

    /// Parses an Ethernet frame, and fails if it is of another kind or comes from this machine.
    init?(_ frame: [UInt8], ownHardwareAddress: [UInt8]) {
        func bytes(_ start: Int, _ count: Int) -> [UInt8] {
            Array(frame.dropFirst(start).prefix(count))
        }
        let isARP = bytes(12, 2) == [8, 6]
        let isAdvertisement = bytes(20, 1) == [58] && bytes(54, 1) == [136]
        guard isARP || isAdvertisement, bytes(6, 6) != ownHardwareAddress else { return nil }
        hostBytes = isARP ? bytes(28, 4) : bytes(62, 16)
        hardwareAddress = bytes(6, 6)
    }
}
