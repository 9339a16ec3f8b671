/// Writes a JSON object, field by field in the given order, without spaces.
package struct JSONWriter: Sendable {
    /// The text so far, without the closing brackets.
    private var text = RawText()

    private var isFirst = true

    package init() { text.add(byte: UInt8(ascii: "{")) }

    /// The finished object.
    package var object: [UInt8] { (copy self).finish() }

    /// Returns the finished object without copying it.
    package consuming func finish() -> [UInt8] {
        close("}")
        return text.finish()
    }

    package mutating func write(_ flag: Bool, _ key: String) {
        write(json: flag ? "true" : "false", key)
    }

    package mutating func writeNull(_ key: String) { write(json: "null", key) }

    /// Adds a whole number, or a null if there is none.
    package mutating func write(_ number: UInt64?, _ key: String) {
        guard let number else { return writeNull(key) }
        begin(key)
        text.add(number)
    }

    /// Adds a text, or a null if there is none.
    package mutating func write(_ value: String?, _ key: String) {
        guard let value else { return writeNull(key) }
        guard value.standsForItself else { return write(json: value.quoted, key) }
        begin(key)
        quote { $0.add(text: value) }
    }

    /// Adds bytes as a text in Base64.
    package mutating func write(base64 bytes: [UInt8], _ key: String) {
        begin(key)
        quote { $0.add(base64: bytes) }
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
        begin(key)
        text.add(byte: UInt8(ascii: bracket))
        isFirst = true
    }

    /// Ends the innermost object or list.
    package mutating func close(_ bracket: Unicode.Scalar) {
        text.add(byte: UInt8(ascii: bracket))
        isFirst = false
    }

    private mutating func write(json: String, _ key: String) {
        begin(key)
        text.add(text: json)
    }

    /// Adds what stands before a value; keys are our own words and need no escapes.
    private mutating func begin(_ key: String?) {
        if !isFirst { text.add(byte: UInt8(ascii: ",")) }
        isFirst = false
        guard let key else { return }
        quote { $0.add(text: key) }
        text.add(byte: UInt8(ascii: ":"))
    }

    @inline(__always)
    private mutating func quote(_ body: (inout RawText) -> Void) {
        text.add(byte: UInt8(ascii: "\""))
        body(&text)
        text.add(byte: UInt8(ascii: "\""))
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
