import CRaftSystem
import Glibc

/// A netlink socket that queries this machine's network interfaces and changes their addresses (see
/// `rtnetlink(7)`).
///
/// A request can block for seconds, although the socket is non-blocking. It waits for the kernel's
/// lock on the network configuration (the RTNL), which a driver may hold during a self-test or a
/// reset. So an event loop must not make a request while the service runs.
package final class RoutingSocket {
    private let ownedDescriptor: FileDescriptor
    private var sequence: UInt32 = 0

    /// The netlink message types in use: `NLMSG_ERROR`, `NLMSG_DONE`, and several that begin with
    /// `RTM_`.
    private enum MessageType: UInt16 {
        case outcome = 2, done = 3
        case getLink = 18, setLink = 19
        case newAddress = 20, deleteAddress = 21, getAddress = 22, newRoute = 24
    }

    /// The flags of a netlink request.
    ///
    /// Each case combines `NLM_F_REQUEST` with other flags: `single` with `NLM_F_ACK`, `all` with
    /// `NLM_F_DUMP`, and `upsert` with `NLM_F_ACK`, `NLM_F_CREATE` and `NLM_F_REPLACE`.
    private enum RequestFlags: UInt16 { case single = 0x005, all = 0x301, upsert = 0x505 }

    /// The type numbers of the netlink attributes of addresses (`IFA_`), links (`IFLA_`) and routes
    /// (`RTA_`).
    private enum AttributeType {
        static let address: UInt16 = 1, local: UInt16 = 2, lifetimes: UInt16 = 6, flags: UInt16 = 8
        static let hardwareAddress: UInt16 = 1, name: UInt16 = 3, carrierChanges: UInt16 = 35
        static let destination: UInt16 = 1, interface: UInt16 = 4, metric: UInt16 = 6
        static let source: UInt16 = 7, expiry: UInt16 = 23
        static let families: UInt16 = 26, settings: UInt16 = 1, promoteSecondaries: UInt16 = 20
    }

    /// The address flags `IFA_F_NODAD`, which skips duplicate address detection, and
    /// `IFA_F_PERMANENT`.
    private static let noDuplicateDetection: UInt8 = 0x02, permanent: UInt8 = 0x80

    /// The flag `IFA_F_NOPREFIXROUTE`, which only fits into an attribute.
    private static let noPrefixRoute: UInt32 = 0x200

    /// The maximum number of bytes that the kernel puts into one reply.
    private static let maximumReplySize = 32_768

    package init() throws(SystemError) {
        ownedDescriptor = try FileDescriptor("socket", "AF_NETLINK") {
            csystem_routing_socket(false)
        }
    }

    /// Returns all addresses of this family that are assigned to the machine's interfaces.
    package func addresses(_ family: SocketAddress.Family) throws(SystemError) -> [InterfaceAddress]
    {
        let header = [UInt8(family.number), 0, 0, 0, 0, 0, 0, 0]
        return try sendNetlinkRequest(.getAddress, .all, header).compactMap { body in
            let attributes = body.dropFirst(header.count)
            let bytes =
                attributes.attribute(AttributeType.local)
                ?? attributes.attribute(AttributeType.address)
            // A kernel without IPv6 replies with the addresses of the other families.
            guard body.first == header[0], let address = bytes.flatMap(SocketAddress.init)
            else { return nil }
            return InterfaceAddress(
                address, prefix: Int(body.number(at: 1) as UInt8), on: body.number(at: 4),
                isPermanent: body.number(at: 2) & Self.permanent != 0)
        }
    }

    /// Looks up an interface by its name, or by its index if `name` is `nil`.
    ///
    /// The result is `nil` if there is no such interface.
    package func lookUpInterface(
        named name: String?, index: UInt32 = 0
    ) throws(SystemError) -> NetworkInterface? {
        let header: [UInt8] = [0, 0, 0, 0] + index.hostOrder + [0, 0, 0, 0, 0, 0, 0, 0]
        let selector =
            name.map { Self.encodeAttribute(AttributeType.name, $0.systemBytes + [0]) } ?? []
        let body: ArraySlice<UInt8>?
        do {
            body = try sendNetlinkRequest(.getLink, .single, header + selector).first
        } catch {
            guard error.number == .noSuchDevice else { throw error }
            return nil
        }
        guard let body else { return nil }
        let attributes = body.dropFirst(header.count)
        let flags = body.number(at: 8) as UInt32
        let up: UInt32 = 0x1
        let noARP: UInt32 = 0x80
        let lowerUp: UInt32 = 0x1_0000
        let isEthernet = body.number(at: 2) == 1 as UInt16 && flags & noARP == 0
        return NetworkInterface(
            index: body.number(at: 4),
            name: String(systemBytes: attributes.attribute(AttributeType.name)?.dropLast() ?? []),
            isUp: flags & up != 0, hasCarrier: flags & lowerUp != 0,
            carrierChanges: attributes.attribute(AttributeType.carrierChanges)?.number(at: 0) ?? 0,
            hardwareAddress: isEthernet
                ? attributes.attribute(AttributeType.hardwareAddress).map(Array.init) : nil)
    }

    /// Adds an address that the kernel removes after `lifetime` seconds, or renews the lifetime if
    /// the address exists.
    ///
    /// An IPv6 address is usable immediately, and is never preferred as the source address of
    /// outgoing traffic. It brings no route, because the kernel has only one such route for all
    /// addresses in a subnet. That route would get this lifetime, and the machine would then lose
    /// its own network.
    package func add(_ address: InterfaceAddress, forSeconds lifetime: UInt32) throws(SystemError) {
        let isIPv6 = address.address.family == .ipv6
        let lifetimes = [isIPv6 ? 0 : lifetime, lifetime, 0, 0].flatMap(\.hostOrder)
        var body = Self.addressMessageBody(
            for: address, flags: isIPv6 ? Self.noDuplicateDetection : 0)
        if isIPv6 {
            let flags = UInt32(Self.noDuplicateDetection) | Self.noPrefixRoute
            body += Self.encodeAttribute(AttributeType.flags, flags.hostOrder)
        }
        _ = try sendNetlinkRequest(
            .newAddress, .upsert, body + Self.encodeAttribute(AttributeType.lifetimes, lifetimes))
    }

    /// Adds or renews a route to the subnet that contains this address.
    ///
    /// The route has a high metric, so other routes to the same subnet take precedence. The kernel
    /// removes an IPv4 route together with the address, and an IPv6 route after `lifetime` seconds.
    package func addRoute(
        from address: InterfaceAddress, prefix: Int, forSeconds lifetime: UInt32
    ) throws(SystemError) {
        let family = address.address.family
        let bytes = address.address.hostBytes
        let network = bytes.enumerated().map { $1 & ~(UInt8.max >> max(0, prefix - $0 * 8)) }
        // The metric is derived from the address, so that this route does not replace the route of
        // another address.
        let metric = bytes.suffix(3).reduce(0x7F as UInt32) { $0 << 8 | UInt32($1) }
        // `RT_TABLE_MAIN`, `RTPROT_STATIC`, `RT_SCOPE_LINK` and `RTN_UNICAST`.
        let header: [UInt8] = [
            UInt8(family.number), UInt8(prefix), 0, 0, 254, 4, 253, 1, 0, 0, 0, 0,
        ]
        let attributes = [
            (AttributeType.destination, network),
            (AttributeType.interface, address.interface.hostOrder),
            (AttributeType.metric, metric.hostOrder),
            family == .ipv4
                ? (AttributeType.source, bytes) : (AttributeType.expiry, lifetime.hostOrder),
        ]
        _ = try sendNetlinkRequest(
            .newRoute, .upsert, header + attributes.flatMap(Self.encodeAttribute))
    }

    /// Removes an address from its interface, and does nothing if the address or the interface no
    /// longer exists.
    package func remove(_ address: InterfaceAddress) throws(SystemError) {
        do {
            _ = try sendNetlinkRequest(
                .deleteAddress, .single, Self.addressMessageBody(for: address, flags: 0))
        } catch {
            guard [.addressNotAvailable, .noSuchDevice].contains(error.number) else { throw error }
        }
    }

    /// Turns on the setting `promote_secondaries` of an interface.
    ///
    /// Without it, the kernel removes all IPv4 addresses of a subnet together with the first one.
    package func promoteSecondaries(on interface: UInt32) throws(SystemError) {
        let header: [UInt8] = [0, 0, 0, 0] + interface.hostOrder + [0, 0, 0, 0, 0, 0, 0, 0]
        let path = [
            AttributeType.families, UInt16(AF_INET), AttributeType.settings,
            AttributeType.promoteSecondaries,
        ]
        let nested = path.reversed().reduce(UInt32(1).hostOrder) { Self.encodeAttribute($1, $0) }
        _ = try sendNetlinkRequest(.setLink, .single, header + nested)
    }

    /// Whether this process has permission to change addresses, which requires `CAP_NET_ADMIN`.
    package var mayChangeAddresses: Bool {
        // This removal changes nothing, because no interface has index 0. The kernel checks the
        // permission before it looks for the interface.
        let none = InterfaceAddress(.wildcard(.ipv4, port: 0), prefix: 32, on: 0, isPermanent: true)
        return (try? remove(none)) != nil
    }

    private static func addressMessageBody(for address: InterfaceAddress, flags: UInt8) -> [UInt8] {
        let bytes = address.address.hostBytes
        // A loopback address needs the scope `RT_SCOPE_HOST`.
        let scope: UInt8 = address.address.isLoopback ? 254 : 0
        let header = [UInt8(address.address.family.number), UInt8(address.prefix), flags, scope]
        return header + address.interface.hostOrder + encodeAttribute(AttributeType.local, bytes)
            + encodeAttribute(AttributeType.address, bytes)
    }

    private static func encodeAttribute(_ kind: UInt16, _ value: [UInt8]) -> [UInt8] {
        UInt16(4 + value.count).hostOrder + kind.hostOrder + value
            + [UInt8](repeating: 0, count: -value.count & 3)
    }

    /// Sends a netlink request, and returns the bodies of the kernel's replies.
    private func sendNetlinkRequest(
        _ kind: MessageType, _ mode: RequestFlags, _ body: [UInt8]
    ) throws(SystemError) -> [ArraySlice<UInt8>] {
        sequence &+= 1
        let header = [
            UInt32(16 + body.count).hostOrder, kind.rawValue.hostOrder, mode.rawValue.hostOrder,
            sequence.hostOrder, UInt32.zero.hostOrder,
        ]
        _ = try ownedDescriptor.write((header.joined() + body)[...])
        var bodies: [ArraySlice<UInt8>] = []
        while case .bytes(let bytes) = try ownedDescriptor.read(maximumBytes: Self.maximumReplySize)
        {
            for message in bytes[...].lengthPrefixedRecords(UInt32.self)
            where message.number(at: 8) == sequence {
                guard [.outcome, .done].contains(MessageType(rawValue: message.number(at: 4)))
                else {
                    bodies.append(message.dropFirst(16))
                    continue
                }
                let number = ErrorNumber(rawValue: -message.number(at: 16))
                guard number.rawValue > 0 else { return bodies }
                throw SystemError(call: "netlink", number: number)
            }
        }
        throw SystemError(call: "netlink", number: .timedOut)
    }
}

/// A netlink socket that becomes readable when a network interface or an address of this machine
/// changes.
package final class InterfaceMonitor {
    private let ownedDescriptor: FileDescriptor

    /// The descriptor to wait on with ``Poll``, which is ready after an interface or an address has
    /// changed.
    package var descriptor: CInt { ownedDescriptor.rawValue }

    package init() throws(SystemError) {
        ownedDescriptor = try FileDescriptor("socket", "AF_NETLINK") {
            csystem_routing_socket(true)
        }
    }

    /// Reads and discards up to 1,024 pending change notifications.
    ///
    /// An overflow of the socket's buffer counts as a change too.
    ///
    /// - Returns: Whether there was at least one change.
    package func drainNotifications() -> Bool {
        let changeCount = (0..<1_024).first { _ in
            (try? ownedDescriptor.read(maximumBytes: 16)) == .wouldBlock
        }
        return changeCount != 0
    }
}

extension FixedWidthInteger {
    /// The bytes of the number in host byte order.
    fileprivate var hostOrder: [UInt8] {
        (0..<bitWidth / 8).map { UInt8(truncatingIfNeeded: littleEndian >> ($0 * 8)) }
    }
}

extension ArraySlice<UInt8> {
    /// Reads the number at this offset in host byte order, treating bytes beyond the end as zero.
    fileprivate func number<Number: FixedWidthInteger>(at offset: Int) -> Number {
        let bytes = dropFirst(offset).prefix(Number.bitWidth / 8).reversed()
        return Number(littleEndian: bytes.reduce(0) { $0 << 8 | Number($1) })
    }

    /// Splits the bytes into netlink messages or attributes, each of which begins with its length
    /// and is aligned to four bytes.
    fileprivate func lengthPrefixedRecords<Length: FixedWidthInteger>(_: Length.Type) -> [Self] {
        var records: [Self] = []
        var rest = self
        while case let length = Int(rest.number(at: 0) as Length), length >= 4 {
            records.append(rest.prefix(length))
            rest = rest.dropFirst((length + 3) & ~3)
        }
        return records
    }

    /// Returns the value of the first netlink attribute of this type, or `nil` if there is no such
    /// attribute.
    fileprivate func attribute(_ kind: UInt16) -> Self? {
        lengthPrefixedRecords(UInt16.self).first { $0.number(at: 2) == kind }?.dropFirst(4)
    }
}
