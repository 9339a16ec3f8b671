import Glibc

/// Texts of the system, such as arguments, variables and paths, which may not be UTF-8.
///
/// A byte that is not UTF-8 becomes a character of the last private-use plane, from U+10FF80 for
/// 0x80 to U+10FFFF for 0xFF, and becomes that byte again on its way out. If such a character is in
/// the input itself, each of its bytes is converted in this way. So every input comes out
/// unchanged. Python does the same with surrogates (PEP 383), which a Swift string cannot hold.
extension String {
    private static let escapes: ClosedRange<UInt32> = 0x10FF80...0x10FFFF

    package init(systemBytes bytes: some Sequence<UInt8>) {
        var rest = Array(bytes)[...]
        // A start decodes the whole environment several times, and the loop below is slow.
        if let plain = String(validating: rest, as: UTF8.self), !plain.hasEscapes {
            self = plain
            return
        }
        var text = String.UnicodeScalarView()
        while let first = rest.first {
            let length = Self.length(ofScalarBeginningWith: first)
            let decoded = String(validating: rest.prefix(length), as: UTF8.self)?.unicodeScalars
            if let scalar = decoded?.first, decoded?.count == 1,
                !Self.escapes.contains(scalar.value)
            {
                text.append(scalar)
                rest.removeFirst(length)
            } else {
                text.append(Self.escape(first))
                rest.removeFirst()
            }
        }
        self.init(text)
    }

    /// The bytes that the text stands for.
    package var systemBytes: [UInt8] {
        unicodeScalars.flatMap { scalar in
            Self.escapes.contains(scalar.value)
                ? [UInt8(truncatingIfNeeded: scalar.value)] : Array(UTF8.encode(scalar) ?? .init())
        }
    }

    private static func length(ofScalarBeginningWith byte: UInt8) -> Int {
        switch byte {
        case 0xC0...0xDF: 2
        case 0xE0...0xEF: 3
        case 0xF0...0xFF: 4
        case _: 1
        }
    }

    private static func escape(_ byte: UInt8) -> Unicode.Scalar {
        guard let scalar = Unicode.Scalar(0x10FF00 + UInt32(byte)) else {
            preconditionFailure("the last plane has no surrogates")
        }
        return scalar
    }

    /// Reads a C string.
    init(systemString pointer: UnsafePointer<CChar>) {
        let bytes = unsafe UnsafeBufferPointer(start: pointer, count: strlen(pointer))
        self.init(systemBytes: unsafe bytes.map { UInt8(bitPattern: $0) })
    }

    /// The text as a C string, to pass to a call.
    var systemString: [CChar] {
        hasEscapes ? systemBytes.map { CChar(bitPattern: $0) } + [0] : Array(utf8CString)
    }

    /// Whether it may have an escaped byte: in UTF-8, only the last plane begins with 0xF4.
    private var hasEscapes: Bool {
        let bytes = utf8.span
        return bytes.indices.contains { bytes[$0] == 0xF4 }
    }
}

/// The strings of a list that a null closes, such as the environment.
func strings(_ start: UnsafePointer<UnsafeMutablePointer<CChar>?>) -> [String] {
    var next = unsafe start
    var strings: [String] = []
    while let string = unsafe next.pointee {
        unsafe strings.append(String(systemString: string))
        unsafe next += 1
    }
    return strings
}
