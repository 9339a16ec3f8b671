/// Writes a JSON object, field by field in the given order, without spaces.
package struct JSONWriter: Sendable {
    /// The text so far, without the closing brackets.
    package private(set) var bytes = [UInt8(ascii: "{")]

    private var isFirst = true

    package init() { bytes.reserveCapacity(640) }

    /// The finished object.
    package var object: [UInt8] { bytes + [UInt8(ascii: "}")] }

    package mutating func write(_ flag: Bool, _ key: String) {
        begin(key)
        bytes.append(plain: flag ? "true" : "false")
    }

    package mutating func writeNull(_ key: String) {
        begin(key)
        bytes.append(plain: "null")
    }

    /// Adds a whole number, or a null if there is none.
    package mutating func write(_ number: UInt64?, _ key: String) {
        guard var number else { return writeNull(key) }
        begin(key)
        let start = bytes.count
        repeat {
            bytes.append(UInt8(ascii: "0") + UInt8(number % 10))
            number /= 10
        } while number > 0
        for place in 0..<(bytes.count - start) / 2 {
            bytes.swapAt(start + place, bytes.count - 1 - place)
        }
    }

    /// Adds a text, or a null if there is none.
    package mutating func write(_ text: String?, _ key: String) {
        guard let text else { return writeNull(key) }
        begin(key)
        bytes.append(quoted: text)
    }

    /// Adds a list of whole numbers.
    package mutating func write(_ numbers: [UInt64], _ key: String) {
        begin(key)
        bytes += "[\(numbers.map(String.init).joined(separator: ","))]".utf8
    }

    /// Adds a list of texts.
    package mutating func write(texts: [String], _ key: String) {
        open("[", key)
        for text in texts {
            begin(nil)
            bytes.append(quoted: text)
        }
        close("]")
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
        bytes.append(UInt8(ascii: bracket))
        isFirst = true
    }

    /// Ends the innermost object or list.
    package mutating func close(_ bracket: Unicode.Scalar) {
        bytes.append(UInt8(ascii: bracket))
        isFirst = false
    }

    /// Begins the next value; keys are our own words and need no escapes.
    private mutating func begin(_ key: String?) {
        if !isFirst { bytes.append(UInt8(ascii: ",")) }
        isFirst = false
        guard let key else { return }
        bytes.append(UInt8(ascii: "\""))
        bytes.append(plain: key)
        bytes.append(UInt8(ascii: "\""))
        bytes.append(UInt8(ascii: ":"))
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
        return String(decoding: writer.object, as: UTF8.self)
    }
}
