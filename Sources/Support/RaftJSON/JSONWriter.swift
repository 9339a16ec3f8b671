/// Builds a JSON object without whitespace, with the fields in the order in which they are written.
package struct JSONWriter: Sendable {
    /// The JSON that has been written so far, which still lacks its closing brackets.
    private var text = TextBuffer()

    /// Whether the innermost open object or array is still empty, so that the next item needs no
    /// comma.
    private var isFirstItem = true

    package init() { text.add(byte: UInt8(ascii: "{")) }

    /// A copy of the encoded object, including its closing brace.
    package var object: [UInt8] { (copy self).finish() }

    /// Closes the object, and returns its bytes without copying them.
    package consuming func finish() -> [UInt8] {
        close("}")
        return text.finish()
    }

    package mutating func write(_ flag: Bool, _ key: String) {
        write(json: flag ? "true" : "false", key)
    }

    package mutating func writeNull(_ key: String) { write(json: "null", key) }

    /// Writes a field with an integer, or with `null` if the number is `nil`.
    package mutating func write(_ number: UInt64?, _ key: String) {
        guard let number else { return writeNull(key) }
        beginValue(key: key)
        text.add(number)
    }

    /// Writes a field with a string, or with `null` if the string is `nil`.
    package mutating func write(_ value: String?, _ key: String) {
        guard let value else { return writeNull(key) }
        beginValue(key: key)
        text.add(quoted: value)
    }

    /// Writes a field with a Base64 string that encodes the given bytes.
    package mutating func write(base64 bytes: [UInt8], _ key: String) {
        beginValue(key: key)
        writeInQuotes { $0.add(base64: bytes) }
    }

    /// Writes a field with an array of integers.
    package mutating func write(_ numbers: [UInt64], _ key: String) {
        write(json: "[\(numbers.map(String.init).joined(separator: ","))]", key)
    }

    /// Writes a field with an array of strings.
    package mutating func write(texts: [String], _ key: String) {
        write(json: "[\(texts.map(\.quoted).joined(separator: ","))]", key)
    }

    /// Writes a field with a nested object, whose own fields are written by the closure.
    package mutating func writeObject<Failure: Error>(
        _ key: String, _ body: (inout JSONWriter) throws(Failure) -> Void
    ) throws(Failure) {
        open("{", key)
        try body(&self)
        close("}")
    }

    /// Writes a field with an array of objects, and calls the closure to write the fields of each
    /// element.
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

    /// Writes a field with an array that has one object on each line.
    package mutating func write(_ array: MultilineArray, _ key: String) {
        write(json: array.text, key)
    }

    /// Writes the opening bracket of an object or an array.
    ///
    /// The key is `nil` if the new value is an element of an array.
    package mutating func open(_ bracket: Unicode.Scalar, _ key: String? = nil) {
        beginValue(key: key)
        text.add(byte: UInt8(ascii: bracket))
        isFirstItem = true
    }

    /// Writes the closing bracket of the innermost object or array.
    package mutating func close(_ bracket: Unicode.Scalar) {
        text.add(byte: UInt8(ascii: bracket))
        isFirstItem = false
    }

    private mutating func write(json: String, _ key: String) {
        beginValue(key: key)
        text.add(text: json)
    }

    /// Writes the comma and the key that precede a value.
    ///
    /// Keys are fixed names from the source code, so they are not escaped.
    private mutating func beginValue(key: String?) {
        if !isFirstItem { text.add(byte: UInt8(ascii: ",")) }
        isFirstItem = false
        guard let key else { return }
        writeInQuotes { $0.add(text: key) }
        text.add(byte: UInt8(ascii: ":"))
    }

    @inline(__always)
    private mutating func writeInQuotes(_ body: (inout TextBuffer) -> Void) {
        text.add(byte: UInt8(ascii: "\""))
        body(&text)
        text.add(byte: UInt8(ascii: "\""))
    }
}

extension JSONWriter {
    /// A JSON array with one object on each line, so that people can read it too.
    package struct MultilineArray: Sendable {
        /// The encoded array, without a final line break.
        package let text: String

        /// Calls the closure to write the fields of each element.
        package init<Element>(_ elements: [Element], _ body: (Element, inout JSONWriter) -> Void) {
            let lines = elements.map { element in "  " + objectText { body(element, &$0) } }
            text = lines.isEmpty ? "[]" : "[\n\(lines.joined(separator: ",\n"))\n]"
        }
    }

    /// Returns a JSON object as one line of text, with the fields that the closure writes.
    package static func objectLine(_ body: (inout JSONWriter) -> Void) -> String {
        objectText(body) + "\n"
    }

    /// Returns the text of a `MultilineArray`, with a final line break.
    package static func multilineArray<Element>(
        _ elements: [Element], _ body: (Element, inout JSONWriter) -> Void
    ) -> String {
        MultilineArray(elements, body).text + "\n"
    }

    /// Returns a JSON object of arrays that each begin on a new line, with a final line break.
    ///
    /// The keys are escaped, so they may be any text.
    package static func multilineObject(_ fields: [(key: String, value: MultilineArray)]) -> String
    {
        let lines = fields.map { "\($0.key.quoted): \($0.value.text)" }
        return "{\n\(lines.joined(separator: ",\n"))\n}\n"
    }

    /// Returns a JSON object with the fields that the closure writes, without a final line break.
    package static func objectText(_ body: (inout JSONWriter) -> Void) -> String {
        var writer = JSONWriter()
        body(&writer)
        return String(decoding: writer.finish(), as: UTF8.self)
    }
}
