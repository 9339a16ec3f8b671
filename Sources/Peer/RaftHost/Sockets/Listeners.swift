internal import RaftPOSIX
internal import RaftServer
internal import RaftWire

/// The sockets that receive from every source: one at each address of this peer.
struct Listeners {
    /// A socket that receives from every source.
    final class Listener {
        let socket: UDPSocket

        var descriptor: CInt { socket.descriptor }
        var address: SocketAddress { socket.localAddress }

        init(_ socket: consuming UDPSocket) { self.socket = socket }
    }

    /// A datagram at a listener: the reply must leave from the address that received it.
    private struct Question {
        let source: SocketAddress
        let listener: Listener
        let destination: SocketAddress.Host?
    }

    /// In the order of a ``ListeningPlace``.
    private(set) var all: [Listener]

    /// The listener of the first address at the start; it stays open, because the guard shares it.
    private let original: Listener

    /// The last datagrams, the newest last: as many as may wait for their replies.
    private var questions: [Question] = []
    private static let mostQuestions = 256

    init(_ first: consuming UDPSocket, and others: [SocketAddress]) {
        let widest = Listener(first)
        var more: [Listener] = []
        for address in others {
            do throws(SystemError) {
                let socket = try UDPSocket(
                    beside: widest.socket, more.map(\.descriptor),
                    at: address.withPort(widest.address.port), connectedTo: nil)
                more.append(Listener(socket))
            } catch {
                continue
            }
        }
        all = widest.address.isWildcard ? more + [widest] : [widest] + more
        original = all[0]
    }

    var addresses: [SocketAddress] { all.map(\.address) }
    var descriptors: [CInt] { all.map(\.descriptor) }

    /// Listens at these addresses from now on, and at the earlier ones that the machine still has.
    ///
    /// - Returns: The addresses that datagrams can leave from.
    /// - Throws: if the system refuses the first address; then nothing has changed.
    mutating func listen(at addresses: [SocketAddress], beside connected: [CInt])
        throws(SystemError) -> [SocketAddress]
    {
        let machine = try SocketAddress.ownAddresses()
        var next = [try listener(at: addresses[0], beside: connected)]
        for address in addresses.dropFirst() where !address.isWildcard {
            let others = connected + next.map(\.descriptor)
            if let listener = try? listener(at: address, beside: others) { next.append(listener) }
        }
        let earlier = all.filter { old in !next.contains { $0 === old } }
        next += earlier.filter { !$0.address.isWildcard && $0.address.isLocal(among: machine) }
        let wildcard = earlier.filter(\.address.isWildcard)
        let usable = next + wildcard
        all = usable.contains { $0 === original } ? usable : next + [original] + wildcard
        questions.removeAll { [all] question in !all.contains { $0 === question.listener } }
        return usable.map(\.address)
    }

    private func listener(at address: SocketAddress, beside others: [CInt])
        throws(SystemError) -> Listener
    {
        if let known = all.first(where: { $0.address == address }) { return known }
        let others = descriptors.filter { $0 != original.descriptor } + others
        return Listener(
            try UDPSocket(beside: original.socket, others, at: address, connectedTo: nil))
    }

    func send(_ bytes: [UInt8], to destination: SocketAddress) -> SendOutcome {
        if let question = questions.last(where: { $0.source == destination }) {
            return question.listener.socket.send(
                bytes, to: destination, from: question.destination)
        }
        let listener = all.first { $0.socket.reaches(destination.family) } ?? all[0]
        return listener.socket.send(bytes, to: destination)
    }

    /// The next datagram at a listener; `nil` if none is left.
    mutating func receive(at listener: Listener, _ ready: inout PollList) throws(HostFailure)
        -> RaftPOSIX.Datagram?
    {
        let datagram = try HostFailure.calling { () throws(SystemError) in
            try listener.socket.receive(maximumBytes: Limits.datagramBytes)
        }
        guard let datagram else {
            ready.settle(listener.descriptor, isReadable: false)
            return nil
        }
        if questions.count == Self.mostQuestions { questions.removeFirst() }
        questions.append(
            Question(source: datagram.source, listener: listener, destination: datagram.destination)
        )
        return datagram
    }
}
