internal import Raft
internal import RaftPOSIX
internal import RaftText

/// A non-blocking D-Bus connection to systemd.
///
/// The connection uses the private socket that `systemctl` uses as root. So it needs no bus daemon,
/// and works during boot and shutdown. systemd replies to calls in order, and sends its signals
/// without a subscription.
final class SystemdConnection {
    private let socket: FileDescriptor
    private var unwritten: [UInt8] = []
    private var unread: [UInt8] = []
    private var isAccepted = false
    private var serial: UInt32 = 0

    static let path = "/run/systemd/private"

    /// How long to wait for a reply from systemd, which can be slow during a reload.
    static let timeout = Duration.seconds(25)

    /// The file descriptor to wait on before calling ``sendAndReceive()``.
    var descriptor: CInt { socket.rawValue }

    /// Connects to systemd's private socket, and begins to authenticate as root.
    init() throws(SystemError) {
        SignalPipe.ignoreBrokenPipes()
        socket = try FileDescriptor(connectedTo: Self.path)
        _ = try socket.write(Array("\0AUTH EXTERNAL 30\r\nBEGIN\r\n".utf8)[...])
    }

    /// Queues method calls for ``sendAndReceive()`` to send.
    func queue(_ calls: [BusCall]) {
        for call in calls {
            serial = serial % .max + 1
            unwritten += call.encoded(serial: serial)
        }
    }

    /// Sends the queued calls, and returns the messages that have arrived.
    ///
    /// - Throws: `SystemError` if the connection has been closed.
    func sendAndReceive() throws(SystemError) -> [BusMessage] {
        let ended = SystemError(call: "read", subject: Self.path, number: .brokenPipe)
        while case let result = try socket.read(maximumBytes: 1 << 16), result != .wouldBlock {
            guard case .bytes(let bytes) = result else { throw ended }
            unread += bytes
        }
        if !isAccepted, let end = unread.firstIndex(of: UInt8(ascii: "\n")) {
            guard unread.starts(with: "OK ".utf8) else {
                throw SystemError(call: "connect", subject: Self.path, number: .accessDenied)
            }
            unread.removeSubrange(...end)
            isAccepted = true
        }
        // systemd would overlook a call that arrives together with the authentication handshake.
        guard isAccepted else { return [] }
        if !unwritten.isEmpty, case .written(let count) = try socket.write(unwritten[...]) {
            unwritten.removeFirst(count)
        }
        var rest = unread[...]
        var messages: [BusMessage] = []
        while let message = BusMessage(from: &rest) { messages.append(message) }
        unread = Array(rest)
        return messages
    }

    /// Sends method calls, and blocks until all of their replies have arrived or `limit` is
    /// reached.
    func sendAndWait(_ calls: [BusCall], until limit: Instant = .now + timeout)
        throws(SystemError) -> [BusMessage]
    {
        queue(calls)
        var replies = try sendAndReceive().filter { $0.kind != .signal }
        while replies.count < calls.count {
            guard Instant.now < limit else {
                throw SystemError(call: "read", subject: Self.path, number: .timedOut)
            }
            _ = try Poll.wait(for: [descriptor], until: limit)
            replies += try sendAndReceive().filter { $0.kind != .signal }
        }
        return replies
    }

    /// Makes one call on a new connection, and returns an empty list if systemd does not reply.
    static func value(of call: BusCall) -> BusValue {
        (try? SystemdConnection().sendAndWait([call]))?.first?.body[0] ?? .list([])
    }
}

// The method calls that are documented in `org.freedesktop.systemd1(5)`.
extension BusCall {
    fileprivate static let root = "/org/freedesktop/systemd1"
    private static let prefix = "org.freedesktop.systemd1"

    /// Returns a call of a method of systemd's `Manager` interface, with string arguments.
    static func managerMethodCall(_ member: String, _ texts: String...) -> BusCall {
        managerMethodCall(member, arguments: texts.map(BusValue.text))
    }

    private static func managerMethodCall(_ member: String, arguments: [BusValue]) -> BusCall {
        BusCall(path: root, interface: "\(prefix).Manager", member: member, arguments: arguments)
    }

    /// Returns the call that reads the states and jobs of the given units as one consistent
    /// snapshot.
    static func listUnits(_ units: [UnitName]) -> BusCall {
        managerMethodCall("ListUnitsByNames", arguments: [.list(units.map { .text("\($0)") })])
    }

    static var listFailedSockets: BusCall {
        managerMethodCall(
            "ListUnitsByPatterns",
            arguments: [.list([.text("failed")]), .list([.text("*.socket")])])
    }

    /// Returns the call that lists the sockets, timers and paths that start the given unit.
    static func listUnits(triggering unit: UnitName) -> BusCall {
        getProperty("TriggeredBy", at: unit.objectPath)
    }

    static var listJobs: BusCall { managerMethodCall("ListJobs") }

    /// The call that reads the name of the unit in which this process runs.
    static var ownUnitName: BusCall { getProperty("Id", at: "self".unitObjectPath) }

    /// Returns a D-Bus call that lists the units ordered after the given unit.
    ///
    /// systemd stops those units first.
    static func listUnitsOrdered(after unit: UnitName) -> BusCall {
        getProperty("Before", at: unit.objectPath)
    }

    private static func getProperty(_ name: String, at path: String, in interface: String = "Unit")
        -> BusCall
    {
        BusCall(
            path: path, interface: "org.freedesktop.DBus.Properties", member: "Get",
            arguments: [.text("\(prefix).\(interface)"), .text(name)])
    }

    /// Returns the call that reads all properties of a service.
    static func getProperties(of unit: UnitName) -> BusCall { getProperties(ofAnyUnit: "\(unit)") }

    /// Returns the call that reads all properties of a unit of any type, such as a mount or a
    /// target.
    static func getProperties(ofAnyUnit unit: String) -> BusCall {
        BusCall(
            path: unit.unitObjectPath, interface: "org.freedesktop.DBus.Properties",
            member: "GetAll", arguments: [.text("")])
    }

    /// Returns the call that reads one property of a service, or of systemd itself if `unit` is
    /// `nil`.
    static func getProperty(_ name: String, of unit: UnitName? = nil) -> BusCall {
        guard let unit else { return getProperty(name, at: root, in: "Manager") }
        return getProperty(name, at: unit.objectPath, in: name == "BindsTo" ? "Unit" : "Service")
    }
}

extension UnitName {
    /// The D-Bus object path of the unit.
    var objectPath: String { description.unitObjectPath }
}

extension String {
    var unitObjectPath: String {
        let label = utf8.enumerated().map { index, byte in
            let isLeadingDigit = index == 0 && byte.isDigit
            let isKept = byte.isLetterOrDigit && !isLeadingDigit
            return isKept ? String(Unicode.Scalar(byte)) : "_\(Hexadecimal.text(of: byte))"
        }
        return "\(BusCall.root)/unit/\(label.joined())"
    }
}
