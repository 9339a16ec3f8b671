internal import Raft
internal import RaftPOSIX

/// The Ethernet frames by which a machine claims an address, or asks who has it.
///
/// IPv4 uses ARP (RFC 5227), and IPv6 uses neighbour discovery (RFC 4861).
struct NeighbourFrames {
    private let address: [UInt8]
    private let own: [UInt8]

    /// The frames about an address, from an interface with this Ethernet address.
    init(about address: SocketAddress, from own: [UInt8]) {
        self.address = address.hostBytes
        self.own = own
    }

    private var isIPv4: Bool { address.count == 4 }

    /// The EtherType of the frames.
    var kind: UInt16 { isIPv4 ? 0x0806 : 0x86DD }

    /// The frame that makes the neighbours send to this machine.
    ///
    /// Hosts stop using an IPv6 router whose advertisement does not say that it is one.
    func announcement(isRouter: Bool) -> [UInt8] {
        guard !isIPv4 else { return request(from: address) }
        let flags: UInt8 = isRouter ? 0xA0 : 0x20
        let allNodes: [UInt8] = [0xFF, 2] + zeros(13) + [1]
        let message = [[136, 0, 0, 0, flags, 0, 0, 0], address, [2, 1], own].flatMap(\.self)
        return discovery(message, from: address, to: allNodes)
    }

    /// The frame that asks who has the address; it has no sender, so it changes no cache.
    var probe: [UInt8] {
        guard !isIPv4 else { return request(from: zeros(4)) }
        let group = [[0xFF, 2], zeros(9), [1, 0xFF], Array(address.suffix(3))].flatMap(\.self)
        return discovery([135] + zeros(7) + address, from: zeros(16), to: group)
    }

    /// The Ethernet address of the other machine that claims the address in this frame, if any.
    func holder(in frame: [UInt8]) -> [UInt8]? {
        func part(_ start: Int, _ count: Int) -> [UInt8] {
            Array(frame.dropFirst(start).prefix(count))
        }
        let isAdvertisement = part(20, 1) == [58] && part(54, 1) == [136]
        let isClaim = isIPv4 ? part(28, 4) == address : isAdvertisement && part(62, 16) == address
        return isClaim && part(6, 6) != own ? part(6, 6) : nil
    }

    private func zeros(_ count: Int) -> [UInt8] { Array(repeating: 0, count: count) }

    /// An ARP request for the address, to all machines.
    private func request(from sender: [UInt8]) -> [UInt8] {
        let everybody = [UInt8](repeating: 0xFF, count: 6)
        return [everybody, own, [8, 6], [0, 1, 8, 0, 6, 4, 0, 1], own, sender, zeros(6), address]
            .flatMap(\.self)
    }

    /// An ICMPv6 message to a group, with its checksum.
    private func discovery(_ message: [UInt8], from source: [UInt8], to group: [UInt8]) -> [UInt8] {
        let length = UInt8(message.count)
        let covered = [source, group, [0, length, 0, 58], message].flatMap(\.self)
        var sum = covered.enumerated().reduce(0) { $0 + Int($1.element) << (8 - $1.offset % 2 * 8) }
        while sum > 0xFFFF { sum = sum & 0xFFFF + sum >> 16 }
        var message = message
        (message[2], message[3]) = (~UInt8(sum >> 8), ~UInt8(sum & 0xFF))
        let ethernet = [[0x33, 0x33], Array(group.suffix(4)), own, [0x86, 0xDD]]
        return (ethernet + [[0x60, 0, 0, 0, 0, length, 58, 255], source, group, message])
            .flatMap(\.self)
    }
}

extension FloatingAddress {
    /// Asks the neighbours three times whether one of them has the address.
    ///
    /// - Returns: The Ethernet address of that machine; `nil` if none answers within the span.
    /// - Throws: ``ResourceProblem``, without the interface, its carrier or `CAP_NET_RAW`.
    package func otherHolder(
        within span: Duration = .milliseconds(600)
    ) throws(ResourceProblem) -> String? {
        let placement = try place()
        if let problem = placement.problem { throw ResourceProblem(problem) }
        guard let own = placement.interface.hardwareAddress else { return nil }
        let frames = NeighbourFrames(about: address, from: own)
        let index = placement.interface.index
        let holder = try ResourceProblem.calling(for: host) { () throws(SystemError) -> [UInt8]? in
            let socket = try FrameSocket(receiving: frames.kind, on: index)
            for _ in 0..<3 {
                try socket.send(frames.probe, through: index)
                let end = Instant.now + span / 3
                while Instant.now < end {
                    _ = try Poll.wait(for: [socket.descriptor], until: end)
                    if let holder = socket.next().flatMap(frames.holder) { return holder }
                }
            }
            return nil
        }
        return holder?.map(\.hexadecimal).joined(separator: ":")
    }
}

extension UInt8 {
    /// The byte as two digits.
    var hexadecimal: String { (self < 16 ? "0" : "") + String(self, radix: 16) }
}
