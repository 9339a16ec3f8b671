import Glibc
import RaftPOSIX

@testable import RaftResources

/// Answers D-Bus calls on the systemd socket of a ``FakeMachine``, for one client at a time.
///
/// It reports the properties that a test has set, and records orders without carrying them out.
final class FakeSystemd: Sendable {
    struct State {
        var units: [String: Settings] = [:]
        var manager: Settings = ["SystemState": "running", "ControlGroup": ""]

        /// The id, unit, type and state of each job.
        var jobs: [BusValue] = []

        /// The error with which to answer each of these methods.
        var errors: [String: String] = [:]
        var greeting = "OK 1234\r\n"

        /// The calls that would have changed something, such as `StopUnit app.service replace`.
        var orders: [String] = []

        /// All calls, including the queries.
        var calls: [BusMessage] = []
        fileprivate var client: CInt = -1
    }

    private let listener: UnixSocketListener
    private let locked = Locked(State())

    /// The state, which a test may change whenever no call is under way.
    var state: State {
        get { locked.withLock { $0 } }
        set { locked.withLock { $0 = newValue } }
    }

    init(on _: FakeMachine, units: [String: Settings] = [:]) throws {
        listener = try UnixSocketListener(at: SystemdConnection.path)
        state.units = units
        try SystemThread.startWithoutSignals { [self] in
            while (try? Poll.wait(for: [listener.descriptor], until: nil)) != nil {
                try? serveNextClient()
            }
        }
    }

    /// Sends a signal to the client, which can read it as soon as this method returns.
    func emit(_ signal: String, from path: String) {
        let bytes = MessageWriter.message(.signal, path: path, member: signal)
        _ = unsafe Glibc.write(state.client, bytes, bytes.count)
    }

    func hangUp() { shutdown(state.client, CInt(SHUT_RDWR)) }

    private func serveNextClient() throws {
        guard let socket = try listener.accept() else { return }
        try socket.makeBlocking()
        let descriptor = socket.rawValue
        locked.withLock { $0.client = descriptor }
        // Like systemd, this overlooks any call that arrives together with the handshake.
        _ = try socket.read(maximumBytes: 1 << 16)
        _ = try socket.write(Array(state.greeting.utf8)[...])
        var unread: ArraySlice<UInt8> = []
        while case .bytes(let bytes) = try socket.read(maximumBytes: 1 << 16) {
            unread += bytes
            while case let serial = unread.dropFirst(8).prefix(4),
                let call = BusMessage(from: &unread)
            {
                guard serial != [0, 0, 0, 0] else { return }
                // systemd sends signals about other units in between.
                let signal = MessageWriter.message(.signal, member: "UnitNew")
                let reply = locked.withLock { $0.reply(to: call) }
                _ = try socket.write((signal + reply)[...])
            }
        }
    }
}

extension FakeSystemd.State {
    fileprivate mutating func reply(to call: BusMessage) -> [UInt8] {
        calls.append(call)
        guard errors[call.member] == nil, let value = result(of: call) else {
            return MessageWriter.message(.error, .text(errors[call.member] ?? "Unknown property"))
        }
        return MessageWriter.message(.reply, value)
    }

    private mutating func result(of call: BusMessage) -> BusValue? {
        switch call.member {
        case "Get": return properties(at: call.path)[call.body[1].text]
        case "GetAll": return BusValue(settings: properties(at: call.path))
        case "ListJobs": return .list(jobs)
        case "ListUnits": return .list(units.keys.map(entry))
        case "ListUnitsByNames": return .list(call.body[0].texts.map(entry))
        case "ListUnitsByPatterns":
            let sockets = units.keys.filter { $0.hasSuffix(".socket") }.map(entry)
            return .list(sockets.filter { call.body[0].list.contains($0[3]) })
        default:
            orders.append(([call.member] + call.body.texts).joined(separator: " "))
            return .list([])
        }
    }

    private func properties(at path: String) -> Settings {
        guard path != BusCall.listJobs.path else { return manager }
        return properties(
            of: units.keys.first { BusCall.getProperties(ofAnyUnit: $0).path == path })
    }

    private func properties(of unit: String?) -> Settings {
        guard let unit, let settings = units[unit] else { return ["LoadState": "not-found"] }
        return ["LoadState": "loaded", "Slice": "system.slice"] + settings
    }

    /// Returns a unit's row in the reply to `ListUnits`.
    private func entry(of unit: String) -> BusValue {
        let settings = BusValue(settings: properties(of: unit))
        let job = jobs.first { $0[1].text == unit } ?? []
        return [
            units[unit]?["Id"] ?? .text(unit), "", settings["LoadState"], settings["ActiveState"],
            settings["SubState"], "", "", job[0], job[2],
        ]
    }
}

/// Encodes D-Bus messages in which every value is a variant, so that no call needs a signature.
private struct MessageWriter {
    private var bytes: [UInt8] = []

    static func message(
        _ kind: BusMessage.Kind, _ value: BusValue = [], path: String = "/", member: String = ""
    ) -> [UInt8] {
        var body = MessageWriter()
        body.append(value)
        var fields = MessageWriter()
        for (code, text) in [(1, path), (3, member), (8, "v")] {
            fields.append(UInt64(code), size: 1, alignment: 8)
            fields.append(.text(text))
        }
        var message = MessageWriter(bytes: [UInt8(ascii: "l"), kind.rawValue, 0, 1])
        for number in [body.bytes.count, 1, fields.bytes.count] {
            message.append(UInt64(number), size: 4, alignment: 4)
        }
        message.bytes += fields.bytes
        message.append(0, size: 0, alignment: 8)
        return message.bytes + body.bytes
    }

    private mutating func append(_ number: UInt64, size: Int, alignment: Int) {
        while !bytes.count.isMultiple(of: alignment) { bytes.append(0) }
        bytes += Self.littleEndian(number, size: size)
    }

    private static func littleEndian(_ number: UInt64, size: Int) -> [UInt8] {
        (0..<size).map { UInt8(truncatingIfNeeded: number >> ($0 * 8)) }
    }

    private mutating func append(_ value: BusValue) {
        switch value {
        case .number(let number):
            bytes += "\u{1}t\0".utf8
            append(number, size: 8, alignment: 8)
        case .text(let text):
            bytes += "\u{1}s\0".utf8
            append(UInt64(text.utf8.count), size: 4, alignment: 4)
            bytes += "\(text)\0".utf8
        case .list(let values):
            bytes += "\u{2}av\0".utf8
            append(0, size: 4, alignment: 4)
            let start = bytes.count
            for value in values { append(value) }
            let length = Self.littleEndian(UInt64(bytes.count - start), size: 4)
            bytes.replaceSubrange(start - 4..<start, with: length)
        }
    }
}
