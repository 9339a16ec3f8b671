import CRaftSystem
import Glibc

/// A network interface of this machine.
package struct NetworkInterface: Hashable, Sendable {
    package let index: UInt32
    package let name: String
    package let isUp: Bool
    package let hasCarrier: Bool

    /// How often the carrier has come or gone, which reveals a loss between two looks.
    let carrierChanges: UInt32

    /// Its Ethernet address; `nil` if its link has no neighbours to tell, as with a tunnel.
    package let hardwareAddress: [UInt8]?
}

/// An address on an interface, and the length of its network's prefix.
package struct InterfaceAddress: Hashable, Sendable {
    /// The address, without a port and without a scope.
    package let address: SocketAddress
    package let prefix: Int
    package let interface: UInt32

    /// Whether the address has no lifetime.
    package let isPermanent: Bool

    package init(_ address: SocketAddress, prefix: Int, on interface: UInt32, isPermanent: Bool) {
        self.address = address
        self.prefix = prefix
        self.interface = interface
        self.isPermanent = isPermanent
    }

    /// Whether another address lies in the network of this one.
    package func networkContains(_ other: SocketAddress) -> Bool {
        guard other.family == address.family else { return false }
        return zip(address.hostBytes, other.hostBytes).enumerated().allSatisfy { index, bytes in
            let ignored = max(0, (index + 1) * 8 - prefix)
            return (bytes.0 ^ bytes.1) >> ignored == 0
        }
    }
}

extension SocketAddress {
    /// The 4 or 16 bytes of the host, in the order of the network.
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

    /// The host with these 4 or 16 bytes, at port 0.
    init?(hostBytes bytes: ArraySlice<UInt8>) {
        func bits(_ part: ArraySlice<UInt8>) -> UInt64 { part.reduce(0) { $0 << 8 | UInt64($1) } }
        switch bytes.count {
        case 4: self.init(.ipv4(UInt32(bits(bytes))), port: 0)
        case 16: self.init(.ipv6(high: bits(bytes.prefix(8)), low: bits(bytes.suffix(8))), port: 0)
        case _: return nil
        }
    }
}

/// Sends and receives Ethernet frames, which needs `CAP_NET_RAW`.
///
/// Keep it open: Linux takes about 10 ms to close such a socket.
package final class FrameSocket {
    private let owner: FileDescriptor

    /// The descriptor to wait on with ``Poll``.
    package var descriptor: CInt { owner.rawValue }

    /// Opens a socket that receives the frames of an EtherType on an interface; by default, none.
    package init(receiving kind: UInt16 = 0, on interface: UInt32 = 0) throws(SystemError) {
        owner = try FileDescriptor("socket", "AF_PACKET") {
            csystem_frame_socket(CInt(interface), kind)
        }
    }

    /// Sends a frame, which begins with its Ethernet header.
    package func send(_ frame: [UInt8], through interface: UInt32) throws(SystemError) {
        precondition(frame.count >= 14, "a frame has a header")
        try retrying("sendto", "AF_PACKET") {
            unsafe csystem_send_frame(descriptor, CInt(interface), frame, frame.count)
        }
    }

    /// The beginning of the oldest frame; `nil` if there is none.
    package func next() -> [UInt8]? {
        guard case .bytes(let frame)? = try? owner.read(maximumBytes: 128) else { return nil }
        return frame
    }
}
