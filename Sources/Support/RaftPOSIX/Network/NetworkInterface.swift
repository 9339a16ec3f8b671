import CRaftSystem
import Glibc

/// A network interface of this machine.
package struct NetworkInterface: Hashable, Sendable {
    package let index: UInt32
    package let name: String
    package let isUp: Bool
    package let hasCarrier: Bool

    /// How many times the interface has gained or lost its carrier.
    ///
    /// Comparing two readings reveals a loss of the link that began and ended between them.
    let carrierChanges: UInt32

    /// The Ethernet address of the interface.
    ///
    /// The value is `nil` if the interface is not Ethernet or does not use ARP, as with a tunnel.
    /// On such a link, a new IP address cannot be announced to neighbouring machines.
    package let hardwareAddress: [UInt8]?
}

/// An IP address that is assigned to a network interface, with the prefix length of its subnet.
package struct InterfaceAddress: Hashable, Sendable {
    /// The IP address, without a port or a scope.
    package let address: SocketAddress
    package let prefix: Int
    package let interface: UInt32

    /// Whether the address stays until it is removed, instead of expiring after a lifetime.
    package let isPermanent: Bool

    package init(_ address: SocketAddress, prefix: Int, on interface: UInt32, isPermanent: Bool) {
        self.address = address
        self.prefix = prefix
        self.interface = interface
        self.isPermanent = isPermanent
    }

    /// Returns whether `other` lies in the subnet of this address.
    package func networkContains(_ other: SocketAddress) -> Bool {
        Subnet(of: other, prefix: prefix) == Subnet(of: address, prefix: prefix)
    }
}

/// The IP addresses that begin with the same bits.
package struct Subnet: Hashable, Sendable {
    private let family: SocketAddress.Family
    private let prefix: Int
    private let leadingBits: UInt128

    /// Creates the subnet with this prefix length that contains an address.
    package init(of address: SocketAddress, prefix: Int) {
        family = address.family
        self.prefix = prefix
        leadingBits =
            switch address.host {
            case .ipv4(let bits): UInt128(bits) >> (32 - prefix)
            case .ipv6(let high, let low, _): (UInt128(high) << 64 | UInt128(low)) >> (128 - prefix)
            }
    }
}

extension SocketAddress {
    /// The 4 or 16 bytes of the IP address, in network byte order.
    package var hostBytes: [UInt8] {
        func bytes(of bits: some FixedWidthInteger) -> [UInt8] {
            stride(from: bits.bitWidth - 8, through: 0, by: -8).map {
                UInt8(truncatingIfNeeded: bits >> $0)
            }
        }
        return switch host {
        case .ipv4(let bits): bytes(of: bits)
        case .ipv6(let high, let low, _): bytes(of: high) + bytes(of: low)
        }
    }

    /// Creates an address with port 0 from the bytes of an IP address, and fails unless there are 4
    /// or 16 bytes.
    init?(hostBytes bytes: ArraySlice<UInt8>) {
        func bigEndianValue(_ part: ArraySlice<UInt8>) -> UInt64 {
            part.reduce(0) { $0 << 8 | UInt64($1) }
        }
        switch bytes.count {
        case 4: self.init(.ipv4(UInt32(bigEndianValue(bytes))), port: 0)
        case 16:
            self.init(
                .ipv6(high: bigEndianValue(bytes.prefix(8)), low: bigEndianValue(bytes.suffix(8))),
                port: 0)
        case _: return nil
        }
    }
}

/// A raw socket that sends and receives Ethernet frames, which requires `CAP_NET_RAW`.
///
/// Keep the socket open between uses, because Linux takes about 10 ms to close one.
package final class EthernetSocket {
    private let ownedDescriptor: FileDescriptor

    /// The descriptor to wait on with ``Poll``, which is readable when a frame has arrived.
    package var descriptor: CInt { ownedDescriptor.rawValue }

    /// Opens a socket that receives the frames of the given EtherType on an interface.
    ///
    /// With the default arguments, the socket receives nothing and can only send.
    package init(receiving etherType: UInt16 = 0, on interface: UInt32 = 0) throws(SystemError) {
        ownedDescriptor = try FileDescriptor("socket", "AF_PACKET") {
            csystem_frame_socket(CInt(interface), etherType)
        }
    }

    /// Sends a frame, which must begin with its Ethernet header, through the interface with this
    /// index.
    package func send(_ frame: [UInt8], through interface: UInt32) throws(SystemError) {
        precondition(frame.count >= 14, "a frame has a header")
        try systemCall("sendto", "AF_PACKET") {
            unsafe csystem_send_frame(descriptor, CInt(interface), frame, frame.count)
        }
    }

    /// Receives the next frame and returns its first 128 bytes, or `nil` if no frame is waiting.
    package func receive() -> [UInt8]? {
        guard case .bytes(let frame)? = try? ownedDescriptor.read(maximumBytes: 128) else {
            return nil
        }
        return frame
    }
}
