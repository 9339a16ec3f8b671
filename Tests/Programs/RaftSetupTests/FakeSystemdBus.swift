import Foundation
import RaftPOSIX

@testable import RaftResources

/// Answers on systemd's private socket that every unit is loaded, and has no settings.
///
/// Call this only on a ``FakeMachine``, which has its own `/run`.
func startFakeSystemdBus() throws {
    let listener = try UnixSocketListener(at: SystemdConnection.path)
    Thread.detachNewThread {
        while (try? Poll.wait(for: [listener.descriptor], until: nil)) != nil {
            guard let client = try? listener.accept() else { continue }
            try? answerCalls(of: client)
        }
    }
}

private func answerCalls(of client: borrowing FileDescriptor) throws {
    _ = try client.write(Array("OK 0\r\n".utf8)[...])
    var unread: ArraySlice<UInt8> = []
    var isGreeted = false
    while true {
        _ = try Poll.wait(for: [client.rawValue], until: nil)
        guard case .bytes(let bytes) = try client.read(maximumBytes: 1 << 16) else { return }
        unread += bytes
        if !isGreeted, let greeting = unread.firstRange(of: Array("BEGIN\r\n".utf8)) {
            unread = unread[greeting.upperBound...]
            isGreeted = true
        }
        while isGreeted, let call = BusMessage(from: &unread) {
            let unit = call.member == "ListUnitsByNames" ? call.body[0][0].text : ""
            _ = try client.write(reply([unit, "", "loaded"])[...])
        }
    }
}

/// Encodes a D-Bus reply that has a list with one row of three texts.
private func reply(_ row: [String]) -> [UInt8] {
    func number(_ value: Int) -> [UInt8] { [UInt8(value), 0, 0, 0] }
    var body: [UInt8] = []
    for text in row {
        body += [UInt8](repeating: 0, count: -body.count & 3)
        body += number(text.utf8.count)
        body += Array("\(text)\0".utf8)
    }
    let signature = Array("\u{8}\u{1}g\0\u{7}((sss))\0".utf8)
    let start = Array("l\u{2}\0\u{1}".utf8)
    let parts = [start, number(body.count), number(1), number(signature.count), signature]
    return parts.flatMap(\.self) + [0, 0, 0] + body
}
