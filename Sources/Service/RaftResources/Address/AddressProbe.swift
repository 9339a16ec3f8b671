internal import Raft
internal import RaftPOSIX
internal import RaftText

/// Asks the local network whether another machine has one of several floating addresses.
package struct AddressProbe {
    /// An address that another machine has.
    package struct Conflict: Equatable {
        package let address: FloatingAddress

        /// The Ethernet address of that machine, such as `02:00:00:00:00:f2`.
        package let hardwareAddress: String
    }

    /// The socket for the addresses of one family on one interface.
    private struct Link {
        let interface: UInt32
        let etherType: UInt16
        let ownHardwareAddress: [UInt8]
        let socket: EthernetSocket
    }

    private var links: [Link] = []
    private var probes: [(frame: [UInt8], link: Link, address: FloatingAddress)] = []
    private var byHostBytes: [[UInt8]: FloatingAddress] = [:]

    /// How many probes are sent at once, and how long the pause after them is.
    ///
    /// A burst of 1,000 frames would overflow the socket's buffer on a slow link.
    private static let burst = (size: 64, pause: Duration.milliseconds(5))

    /// Opens the sockets for those of the addresses whose interface has neighbour discovery.
    ///
    /// - Throws: ``ResourceError`` if an interface is missing or has no carrier, or if this process
    ///   lacks `CAP_NET_RAW`.
    package init(_ addresses: [FloatingAddress]) throws(ResourceError) {
        let network = LocalNetwork()
        for floating in addresses {
            let placement = try network.placement(of: floating)
            if let problem = placement.problem { throw ResourceError(problem) }
            guard let own = placement.interface.hardwareAddress else { continue }
            try ResourceError.wrappingSystemErrors(for: floating.host) { () throws(SystemError) in
                try add(floating, on: placement.interface.index, from: own)
            }
        }
    }

    private mutating func add(_ floating: FloatingAddress, on interface: UInt32, from own: [UInt8])
        throws(SystemError)
    {
        let frames = AddressResolutionFrames(about: floating.address, from: own)
        let link: Link
        if let known = links.first(where: {
            $0.interface == interface && $0.etherType == frames.etherType
        }) {
            link = known
        } else {
            link = Link(
                interface: interface, etherType: frames.etherType, ownHardwareAddress: own,
                socket: try EthernetSocket(receiving: frames.etherType, on: interface))
            links.append(link)
        }
        probes.append((frames.probe, link, floating))
        byHostBytes[floating.address.hostBytes] = floating
    }

    /// Probes all addresses together, three times, and returns the first conflict.
    ///
    /// The result is `nil` if no machine replies within `timeout`.
    package func findConflict(within timeout: Duration = .milliseconds(600)) throws(ResourceError)
        -> Conflict?
    {
        for _ in 0..<3 {
            for (index, probe) in probes.enumerated() {
                let conflict = try ResourceError.wrappingSystemErrors(for: probe.address.host) {
                    () throws(SystemError) -> Conflict? in
                    try probe.link.socket.send(probe.frame, through: probe.link.interface)
                    if index == probes.count - 1 { return try listen(for: timeout / 3) }
                    guard (index + 1).isMultiple(of: Self.burst.size) else { return nil }
                    return try listen(for: Self.burst.pause)
                }
                if let conflict { return conflict }
            }
        }
        return nil
    }

    private func listen(for duration: Duration) throws(SystemError) -> Conflict? {
        let end = Instant.now + duration
        while Instant.now < end {
            _ = try Poll.wait(for: links.map(\.socket.descriptor), until: end)
            for link in links {
                if let conflict = nextConflict(on: link) { return conflict }
            }
        }
        return nil
    }

    /// Reads one frame, and returns the conflict that it shows, if any.
    private func nextConflict(on link: Link) -> Conflict? {
        guard let frame = link.socket.receive(),
            let claim = AddressClaim(frame, ownHardwareAddress: link.ownHardwareAddress),
            let floating = byHostBytes[claim.hostBytes],
            probes.contains(where: { $0.address == floating && $0.link.socket === link.socket })
        else { return nil }
        let text = claim.hardwareAddress.map { Hexadecimal.text(of: $0) }.joined(separator: ":")
        return Conflict(address: floating, hardwareAddress: text)
    }
}
