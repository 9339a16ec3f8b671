import RaftText

@testable import RaftAuthentication

extension [UInt8] {
    init(hex: String) {
        guard let bytes = Hexadecimal.parseBytes(hex.utf8) else { preconditionFailure(hex) }
        self = bytes
    }

    var text: String { String(decoding: self, as: UTF8.self) }
}

extension Key {
    /// Creates a test key that repeats the same byte 32 times.
    init(_ byte: UInt8) { self.init(bytes: [UInt8](repeating: byte, count: 32)) }
}

extension KeyRing {
    /// A ring of test keys.
    init(of bytes: UInt8...) { self.init(bytes.map { Key($0) }) }
}

/// A datagram between two peers, made unique by `sequence`.
func datagram(_ sequence: Int, from: UInt64 = 1, to: UInt64 = 2) -> [UInt8] {
    Array(
        (#"{"v":1,"cluster":"demo","from":\#(from),"to":\#(to),"seq":\#(sequence),"#
            + #""rpc":"Probe","args":{"term":3}}"#).utf8)
}

/// Returns a client query that is padded to 512 bytes.
func paddedQuery(_ sequence: Int) -> [UInt8] {
    let text = #"{"v":1,"cluster":"demo","seq":\#(sequence),"rpc":"Transfer","args":{}}"#
    return Array(text.utf8) + [UInt8](repeating: 0x20, count: 512 - text.utf8.count)
}
