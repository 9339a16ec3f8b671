/// A fast, append-only buffer for UTF-8 text.
///
/// It escapes nothing, so the caller is responsible for the syntax.
package struct TextBuffer: Sendable {
    /// The storage, in which the first `count` bytes are the text and the rest is spare capacity.
    private var buffer: [UInt8]
    private var count = 0

    /// The initial size of the buffer in bytes.
    ///
    /// It is large enough for most datagrams, but small enough for the allocator's fast path.
    private static let initialCapacity = 984

    package init() { buffer = Self.uninitializedBytes(count: Self.initialCapacity) }

    /// Returns the bytes of the text without copying them.
    package consuming func finish() -> [UInt8] {
        buffer.removeSubrange(count...)
        return buffer
    }

    package mutating func add(_ bytes: Span<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { unsafe add($0) }
    }

    package mutating func add(_ word: StaticString) { word.withUTF8Buffer { unsafe add($0) } }

    package mutating func add(text: String) {
        var text = text
        text.withUTF8 { unsafe add($0) }
    }

    package mutating func add(_ number: UInt64) {
        var number = number
        var digits = 1
        var limit = UInt64(10)
        while digits < 20, number >= limit {
            digits += 1
            limit &*= 10
        }
        unsafe extend(by: digits) { room in
            for index in room.indices.reversed() {
                let rest = number / 10
                unsafe room[index] = UInt8(truncatingIfNeeded: 48 &+ number &- rest &* 10)
                number = rest
            }
        }
    }

    package mutating func add(base64 bytes: [UInt8]) {
        unsafe extend(by: Base64.encodedLength(of: bytes)) {
            unsafe Base64.writeEncoded(bytes, into: $0)
        }
    }

    @inline(__always)
    mutating func add(byte: UInt8) { unsafe extend(by: 1) { unsafe $0[0] = byte } }

    @inline(__always)
    private mutating func add(_ bytes: UnsafeBufferPointer<UInt8>) {
        unsafe extend(by: bytes.count) {
            unsafe UnsafeMutableRawBufferPointer($0).copyMemory(from: UnsafeRawBufferPointer(bytes))
        }
    }

    /// Grows the text by `length` bytes, all of which `fill` must write.
    @inline(__always)
    private mutating func extend(by length: Int, fill: (UnsafeMutableBufferPointer<UInt8>) -> Void)
    {
        let start = count
        count += length
        if count > buffer.count { grow() }
        unsafe buffer.withUnsafeMutableBufferPointer {
            unsafe fill(UnsafeMutableBufferPointer(rebasing: $0[start..<(start + length)]))
        }
    }

    @inline(never)
    private mutating func grow() { buffer += Self.uninitializedBytes(count: count) }

    private static func uninitializedBytes(count: Int) -> [UInt8] {
        assert(count > 0, "all threads share the empty array")
        return unsafe [UInt8](unsafeUninitializedCapacity: count) { _, filled in filled = count }
    }
}

extension Span<UInt8> {
    /// Returns whether the given bytes appear at the given offset.
    package func matches(_ bytes: Span<UInt8>, at offset: Int) -> Bool {
        guard offset >= 0, bytes.count <= count - offset else { return false }
        var index = 0
        while index + 8 <= bytes.count, word(at: offset + index) == bytes.word(at: index) {
            index += 8
        }
        while index < bytes.count, self[offset + index] == bytes[index] { index += 1 }
        return index == bytes.count
    }

    /// Returns the eight bytes at this offset, with the first one in the lowest bits.
    @inline(__always)
    func word(at offset: Int) -> UInt64 {
        unsafe bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self).littleEndian
    }
}
