internal import Raft
internal import RaftPOSIX

/// A connection to systemd, which never blocks.
///
/// It uses the socket that `systemctl` uses as root. So it needs no bus, and works during a boot
/// and a shutdown. systemd answers in order, and sends its signals without being asked to.
final class SystemdConnection {
    private let socket: FileDescriptor
    private var unwritten: [UInt8] = []
    private var unread: [UInt8] = []
    private var isAccepted = false
    private var serial: UInt32 = 0

    static let path = "/run/systemd/private"

    /// How long systemd may take to answer, as during a reload.
    static let timeout = Duration.seconds(25)

    /// The descriptor to wait on.
    var descriptor: CInt { socket.rawValue }

    /// Connects as root.
    init() throws(SystemError) {
        SignalPipe.ignoreBrokenPipes()
        socket = try FileDescriptor(connectedTo: Self.path)
        _ = try socket.write(Array("\0AUTH EXTERNAL 30\r\nBEGIN\r\n".utf8)[...])
    }

    /// Queues calls, which ``exchange()`` sends.
    func queue(_ calls: [BusCall]) {
        for call in calls {
            serial = serial % .max + 1
            unwritten += call.bytes(serial: serial)
        }
    }

    /// Sends the queued calls, and returns the messages that have arrived.
    ///
    /// - Throws: ``SystemError``, if the connection has ended.
    func exchange() throws(SystemError) -> [BusMessage] {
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
        // systemd would overlook a call that arrives together with the greeting.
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

    /// Makes calls, and waits for their replies.
    func ask(_ calls: [BusCall], until limit: Instant) throws(SystemError) -> [BusMessage] {
        queue(calls)
        var replies = try exchange().filter { $0.kind != .signal }
        while replies.count < calls.count {
            guard Instant.now < limit else {
                throw SystemError(call: "read", subject: Self.path, number: .timedOut)
            }
            _ = try Poll.wait(for: [descriptor], until: limit)
            replies += try exchange().filter { $0.kind != .signal }
        }
        return replies
    }
}

// The calls of `org.freedesktop.systemd1(5)`.
extension BusCall {
    fileprivate static let root = "/org/freedesktop/systemd1"
    private static let prefix = "org.freedesktop.systemd1"

    static func manager(_ member: String, _ texts: String...) -> BusCall {
        BusCall(
            path: root, interface: "\(prefix).Manager", member: member,
            arguments: texts.map(BusValue.text))
    }

    /// Asks for the states and jobs of the units, all at one instant.
    static func list(_ units: [UnitName]) -> BusCall {
        BusCall(
            path: root, interface: "\(prefix).Manager", member: "ListUnitsByNames",
            arguments: [.list(units.map { .text("\($0)") })])
    }

    static var listJobs: BusCall { manager("ListJobs") }

    /// Asks for the name of the unit in which this process runs.
    static var ownUnitName: BusCall { unitProperty("Id", at: "self".unitObjectPath) }

    /// Asks for the units that start after this one, and so stop before it.
    static func laterUnits(than unit: UnitName) -> BusCall {
        unitProperty("Before", at: unit.objectPath)
    }

    private static func unitProperty(_ name: String, at path: String) -> BusCall {
        BusCall(
            path: path, interface: "org.freedesktop.DBus.Properties", member: "Get",
            arguments: [.text("\(prefix).Unit"), .text(name)])
    }

    /// Asks for all properties of a unit.
    static func properties(of unit: UnitName) -> BusCall { properties(ofAnyUnit: "\(unit)") }

    /// Asks for all properties of a unit that need not be a service.
    static func properties(ofAnyUnit unit: String) -> BusCall {
        BusCall(
            path: unit.unitObjectPath, interface: "org.freedesktop.DBus.Properties",
            member: "GetAll",
            arguments: [.text("")])
    }

    /// Asks for a property of a service, or of systemd itself.
    static func property(_ name: String, of unit: UnitName? = nil) -> BusCall {
        BusCall(
            path: unit?.objectPath ?? root, interface: "org.freedesktop.DBus.Properties",
            member: "Get",
            arguments: [.text("\(prefix).\(unit == nil ? "Manager" : "Service")"), .text(name)])
    }
}

extension UnitName {
    /// The name of the unit on the bus.
    var objectPath: String { description.unitObjectPath }
}

extension String {
    fileprivate var unitObjectPath: String {
        let label = utf8.enumerated().map { index, byte in
            let isKept = byte.isLetterOrDigit && (index > 0 || byte > UInt8(ascii: "9"))
            return isKept ? String(Unicode.Scalar(byte)) : "_\(byte.hexadecimal)"
        }
        return "\(BusCall.root)/unit/\(label.joined())"
    }
}
