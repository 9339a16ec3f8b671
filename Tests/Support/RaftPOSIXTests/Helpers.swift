import RaftPOSIX
import Raft

/// A deadline that is generous enough even for a busy host.
func generousDeadline() -> Instant { Instant.now + .seconds(20) }

/// Waits until a descriptor is readable, and returns false if the wait times out.
func waitUntilReadable(_ descriptor: CInt) throws -> Bool {
    try Poll.wait(for: [descriptor], until: generousDeadline())[0].contains(.readable)
}

/// Waits until the other end is closed in all processes.
///
/// A child that another test is starting holds a copy of that end until it execs.
func waitUntilOtherEndCloses(_ end: borrowing FileDescriptor) throws {
    _ = try Poll.wait(for: [end.rawValue], until: generousDeadline())
}

/// Retries `attempt` until it succeeds, and returns false if the deadline passes first.
///
/// A child that another test is starting can hold a copy of a closed socket for a moment.
func eventuallySucceeds(_ attempt: () throws -> Bool) rethrows -> Bool {
    let end = generousDeadline()
    while Instant.now < end {
        if try attempt() { return true }
        Poll.sleep(for: .milliseconds(1))
    }
    return false
}

/// Reads a pipe until EOF.
func readToEnd(_ reader: borrowing FileDescriptor) throws -> String {
    var bytes: [UInt8] = []
    while try !Poll.wait(for: [reader.rawValue], until: generousDeadline())[0].isEmpty {
        switch try reader.read(maximumBytes: 4_096) {
        case .bytes(let more): bytes += more
        case .wouldBlock: continue
        case .ended: return String(decoding: bytes, as: UTF8.self)
        }
    }
    return String(decoding: bytes, as: UTF8.self) + "… and no end"
}

extension UDPSocket {
    /// A loopback socket at a free port.
    static func local(_ family: SocketAddress.Family = .ipv4) throws(SystemError) -> UDPSocket {
        try UDPSocket(boundTo: .loopback(family, port: 0))
    }

    /// An address where nothing listens.
    ///
    /// The address of a closed socket would not do, because a child that another test is starting
    /// may still hold a copy of the socket.
    static func deadAddress(
        _ family: SocketAddress.Family = .ipv4, port: UInt16 = 1
    ) -> SocketAddress {
        .loopback(family, port: port)
    }

    /// Takes all delivery failures that have been reported so far.
    borrowing func deliveryFailures() -> [DeliveryFailure] {
        var failures: [DeliveryFailure] = []
        while let failure = nextDeliveryFailure() { failures.append(failure) }
        return failures
    }
}
