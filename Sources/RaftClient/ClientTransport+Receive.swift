internal import POSIX
internal import Raft
internal import RaftWire

extension ClientTransport {
    /// The most datagrams to read from one socket before checking the time again.
    private static let datagramsPerTurn = 256

    /// Waits for events, and returns them; empty at the deadline.
    ///
    /// - Parameters:
    ///   - deadline: When to return at the latest; `nil` is never.
    ///   - descriptors: Other descriptors that end the wait when they become readable.
    ///   - output: A descriptor that ends the wait when its reader is gone.
    /// - Returns: The events, in the order in which they happened.
    /// - Throws: the error that makes a socket unusable.
    mutating func receive(
        until deadline: Instant?, or descriptors: [CInt] = [], hangUpOf output: CInt? = nil
    ) throws(SystemError) -> [PeerQuery.Event] {
        if events.isEmpty {
            let own = sockets.map { $0.socket.descriptor } + peerAddresses.descriptors
            _ = try Poll.wait(
                for: own + descriptors, hangUpOf: output, until: deadline?.microseconds)
            deliverWhatCanBe()
            for owner in sockets { try empty(owner) }
        }
        defer { events = [] }
        return events
    }

    /// Sends the requests that have waited for an address, if the look-up is done.
    private mutating func deliverWhatCanBe() {
        for index in peerAddresses.finishLookups() {
            guard let bytes = undelivered.removeValue(forKey: index) else { continue }
            send(bytes, to: index)
        }
    }

    private mutating func empty(_ owner: UDPSocketOwner) throws(SystemError) {
        for _ in 0..<Self.datagramsPerTurn {
            guard
                let datagram = try owner.socket.receive(maximumBytes: Limits.datagramBytes)
            else { break }
            take(datagram)
        }
        while let failure = owner.socket.nextDeliveryFailure() { take(failure) }
    }

    /// Accepts a reply from the address of a peer, and drops everything else.
    private mutating func take(_ datagram: POSIX.Datagram) {
        guard !datagram.isTruncated, let index = peerAddresses.index(of: datagram.source) else {
            return
        }
        switch requests.receive(datagram.bytes, from: index) {
        case .taken: take(datagram.bytes, from: index)
        case .challenged(let bytes): send(bytes, to: index)
        case .unsigned: events.append(.unsigned(index))
        case .dropped: break
        }
    }

    private mutating func take(_ bytes: [UInt8], from index: Int) {
        guard
            case .reply(let reply, let id, let sequence)? = try? codec.decode(bytes)
        else { return }
        peerAddresses.noteContact(index, at: .now)
        guard id == ids[index], reply.claimedSender ?? id == id else {
            events.append(.unreachable(.otherPeer(id), index))
            return
        }
        events.append(.reply(reply, from: index, sequence: sequence))
    }

    private mutating func take(_ failure: DeliveryFailure) {
        switch failure {
        case .refused(let address):
            guard let index = peerAddresses.noteRefusal(of: address) else { return }
            events.append(.unreachable(.refused, index))
        case .unreachable(let address):
            guard let index = peerAddresses.noteRefusal(of: address) else { return }
            events.append(.unreachable(.noRoute, index))
        case .tooLong, .other: break
        }
    }
}
