import Glibc

/// Lossless conversion of arguments, environment variables and paths, which are not always valid
/// UTF-8.
///
/// Each invalid byte is *escaped*, which means that it is stored as a private-use character. The
/// bytes 0x80 to 0xFF become U+10FF80 to U+10FFFF. When the string is passed back to the system,
/// these characters become the original bytes again.
///
/// The input may already contain one of these characters. Each byte of that character is then
/// escaped too, so every input survives the round trip unchanged. Python uses the same scheme with
/// surrogates (PEP 383), but a Swift string cannot hold those.
extension String {
    private static let escapes: ClosedRange<UInt32> = 0x10FF80...0x10FFFF

    /// Decodes bytes from the operating system, and escapes any that are not valid UTF-8 so that
    /// `systemBytes` can restore them.
    package init(systemBytes bytes: some Sequence<UInt8>) {
        var rest = Array(bytes)[...]
        // The loop below is slow, and hardly ever needed.
        if let plain = String(validating: rest, as: UTF8.self), !plain.mayHaveEscapes {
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
                text.append(Self.escapeScalar(for: first))
                rest.removeFirst()
            }
        }
        self.init(text)
    }

    /// The string as bytes for the operating system, with any bytes that were not valid UTF-8
    /// restored to their original values.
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

    private static func escapeScalar(for byte: UInt8) -> Unicode.Scalar {
        guard let scalar = Unicode.Scalar(0x10FF00 + UInt32(byte)) else {
            preconditionFailure("the last plane has no surrogates")
        }
        return scalar
    }

    /// Decodes a C string, preserving any bytes that are not valid UTF-8.
    init(systemString pointer: UnsafePointer<CChar>) {
        // The whole environment is decoded several times at startup, so the usual case is quick.
        if unsafe strchr(pointer, 0xF4) == nil,
            let plain = unsafe String(validatingCString: pointer)
        {
            self = plain
            return
        }
        let bytes = unsafe UnsafeBufferPointer(start: pointer, count: strlen(pointer))
        self.init(systemBytes: unsafe bytes.map { UInt8(bitPattern: $0) })
    }

    /// The string as a null-terminated C string for a system call, with any escaped bytes restored.
    var systemString: [CChar] {
        mayHaveEscapes ? systemBytes.map { CChar(bitPattern: $0) } + [0] : Array(utf8CString)
    }

    /// Whether the string may contain an escaped byte, that is, a private-use character that stands
    /// for invalid UTF-8.
    ///
    /// This is only a quick test for the byte 0xF4. In UTF-8, that byte begins the characters from
    /// U+100000 on, which include all the escapes.
    private var mayHaveEscapes: Bool {
        let bytes = utf8.span
        return bytes.indices.contains { bytes[$0] == 0xF4 }
    }
}

/// Decodes a null-terminated array of C strings, such as the environment.
func decodeCStringArray(_ start: UnsafePointer<UnsafeMutablePointer<CChar>?>) -> [String] {
    var next = unsafe start
    var strings: [String] = []
    while let string = unsafe next.pointee {
        unsafe strings.append(String(systemString: string))
        unsafe next += 1
    }
    return strings
}
