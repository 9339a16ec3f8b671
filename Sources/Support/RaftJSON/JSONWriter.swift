/// Writes a JSON object, field by field in the given order, without spaces.
package struct JSONWriter: Sendable {
    /// The text so far, without the closing brackets, and then spare room.
    private var buffer: [UInt8] = []
    private var count = 1

    private var isFirst = true

    /// Room for most datagrams, and small enough for the allocator's quickest path.
    private static let usualBytes = 984

    package init() {
        buffer += repeatElement(0, count: Self.usualBytes)
        buffer[0] = UInt8(ascii: "{")
    }

    /// The finished object.
    package var object: [UInt8] { (copy self).finish() }

    /// Returns the finished object without copying it.
    package consuming func finish() -> [UInt8] {
        close("}")
        buffer.removeSubrange(count...)
        return buffer
    }

    package mutating func write(_ flag: Bool, _ key: String) {
        write(json: flag ? "true" : "false", key)
    }

    package mutating func writeNull(_ key: String) { write(json: "null", key) }

    /// Adds a whole number, or a null if there is none.
    package mutating func write(_ number: UInt64?, _ key: String) {
        guard var number else { return writeNull(key) }
        var (digits, rest) = (1, number)
        while rest >= 10 { (digits, rest) = (digits + 1, rest / 10) }
        write(digits, key) { text, start in
            for place in (start..<(start + digits)).reversed() {
                text[place] = UInt8(ascii: "0") + UInt8(number % 10)
                number /= 10
            }
        }
    }

    /// Adds a text, or a null if there is none.
    package mutating func write(_ text: String?, _ key: String) {
        guard let text else { return writeNull(key) }
        guard text.standsForItself else { return write(json: text.quoted, key) }
        write(text.utf8.count + 2, key) { $0.put(quoted: text, at: $1) }
    }

    /// Adds bytes as a text in Base64.
    package mutating func write(base64 bytes: [UInt8], _ key: String) {
        let length = Base64.length(of: bytes)
        write(length + 2, key) { text, start in
            text[start] = UInt8(ascii: "\"")
            Base64.write(bytes, into: &text, at: start + 1)
            text[start + length + 1] = UInt8(ascii: "\"")
        }
    }

    /// Adds a list of whole numbers.
    package mutating func write(_ numbers: [UInt64], _ key: String) {
        write(json: "[\(numbers.map(String.init).joined(separator: ","))]", key)
    }

    /// Adds a list of texts.
    package mutating func write(texts: [String], _ key: String) {
        write(json: "[\(texts.map(\.quoted).joined(separator: ","))]", key)
    }

    /// Adds an object whose fields the body writes.
    package mutating func writeObject<Failure: Error>(
        _ key: String, _ body: (inout JSONWriter) throws(Failure) -> Void
    ) throws(Failure) {
        open("{", key)
        try body(&self)
        close("}")
    }

    /// Adds a list of objects, whose fields the body writes for each element.
    package mutating func writeList<Element, Failure: Error>(
        of elements: [Element], _ key: String,
        _ body: (Element, inout JSONWriter) throws(Failure) -> Void
    ) throws(Failure) {
        open("[", key)
        for element in elements {
            open("{")
            try body(element, &self)
            close("}")
        }
        close("]")
    }

    /// Begins an object or a list; an element of a list has no key.
    package mutating func open(_ bracket: Unicode.Scalar, _ key: String? = nil) {
        write(1, key) { $0[$1] = UInt8(ascii: bracket) }
        isFirst = true
    }

    /// Ends the innermost object or list.
    package mutating func close(_ bracket: Unicode.Scalar) {
        buffer[extend(by: 1)] = UInt8(ascii: bracket)
        isFirst = false
    }

    private mutating func write(json: String, _ key: String) {
        write(json.utf8.count, key) { $0.put(json, at: $1) }
    }

    /// Adds a value of this length, which `fill` writes at an offset of the text.
    ///
    /// Keys are our own words and need no escapes.
    @inline(__always)
    private mutating func write(
        _ length: Int, _ key: String?, fill: (inout MutableSpan<UInt8>, Int) -> Void
    ) {
        let (comma, label) = (isFirst ? 0 : 1, key.map { $0.utf8.count + 3 } ?? 0)
        isFirst = false
        let start = extend(by: comma + label + length) + comma
        var text = buffer.mutableSpan
        if comma > 0 { text[start - 1] = UInt8(ascii: ",") }
        if let key {
            text.put(quoted: key, at: start)
            text[start + label - 1] = UInt8(ascii: ":")
        }
        fill(&text, start + label)
    }

    /// Makes the text longer, and returns where its new bytes begin.
    private mutating func extend(by length: Int) -> Int {
        count += length
        if count > buffer.count { buffer += repeatElement(0, count: count) }
        return count - length
    }
}

extension JSONWriter {
    /// An object on a line of its own; the body writes its fields.
    package static func line(_ body: (inout JSONWriter) -> Void) -> String {
        text(body) + "\n"
    }

    /// A list with an object on each line, so that people can read it too.
    package static func lines<Element>(
        _ elements: [Element], _ body: (Element, inout JSONWriter) -> Void
    ) -> String {
        guard !elements.isEmpty else { return "[]\n" }
        let objects = elements.map { element in "  " + text { body(element, &$0) } }
        return "[\n\(objects.joined(separator: ",\n"))\n]\n"
    }

    private static func text(_ body: (inout JSONWriter) -> Void) -> String {
        var writer = JSONWriter()
        body(&writer)
        return String(decoding: writer.finish(), as: UTF8.self)
    }
}

extension MutableSpan<UInt8> {
    /// Overwrites bytes with those of a text.
    @inline(__always)
    fileprivate mutating func put(_ text: String, at start: Int) {
        var text = text
        text.withUTF8 { letters in
            precondition(start >= 0 && start + letters.count <= count, "the text has room")
            unsafe withUnsafeMutableBytes {
                unsafe UnsafeMutableRawBufferPointer(rebasing: $0[start...])
                    .copyMemory(from: UnsafeRawBufferPointer(letters))
            }
        }
    }

    @inline(__always)
    fileprivate mutating func put(quoted text: String, at start: Int) {
        self[start] = UInt8(ascii: "\"")
        put(text, at: start + 1)
        self[start + 1 + text.utf8.count] = UInt8(ascii: "\"")
    }
}
