/// A value in a D-Bus message.
///
/// A variant is represented by the value that it contains.
enum BusValue: Hashable, Sendable {
    case number(UInt64)
    case text(String)
    /// A D-Bus array or struct.
    case list([BusValue])

    var number: UInt64 { if case .number(let number) = self { number } else { 0 } }
    var text: String { if case .text(let text) = self { text } else { "" } }
    var list: [BusValue] { if case .list(let values) = self { values } else { [] } }

    /// The elements of a list of strings.
    var texts: [String] { list.map(\.text) }

    /// Returns the element of a list at the given index, or an empty list if there is no such
    /// element.
    subscript(index: Int) -> BusValue { list.dropFirst(index).first ?? .list([]) }

    /// Returns the value for a key in a dictionary, such as a unit's properties, or an empty list
    /// if the key is missing.
    subscript(key: String) -> BusValue { list.first { $0[0].text == key }?[1] ?? .list([]) }
}

/// A D-Bus method call to systemd, whose arguments are strings or lists of strings.
struct BusCall: Hashable {
    let path: String
    let interface: String
    let member: String
    let arguments: [BusValue]

    /// Encodes the call as described under "Message Protocol" in the D-Bus specification.
    func encoded(serial: UInt32) -> [UInt8] {
        var body: [UInt8] = []
        for argument in arguments { body.append(argument) }
        let signature = arguments.map { if case .list = $0 { "as" } else { "s" } }.joined()
        var fields: [UInt8] = []
        let texts = [(1, "o", path), (2, "s", interface), (3, "s", member), (8, "g", signature)]
        for (code, type, text) in texts {
            fields.align(to: 8)
            fields += [UInt8(code), 1] + Array(type.utf8) + [0]
            if type == "g" {
                fields += [UInt8(text.utf8.count)] + Array(text.utf8) + [0]
            } else {
                fields.append(BusValue.text(text))
            }
        }
        var message: [UInt8] = [UInt8(ascii: "l"), 1, 0, 1]
        for number in [body.count, Int(serial), fields.count] { message.append(length: number) }
        message += fields
        message.align(to: 8)
        return message + body
    }
}

extension [UInt8] {
    fileprivate mutating func align(to size: Int) {
        self += [UInt8](repeating: 0, count: -count & (size - 1))
    }

    fileprivate mutating func append(length: Int) {
        align(to: 4)
        self += (0..<4).map { UInt8(truncatingIfNeeded: length >> ($0 * 8)) }
    }

    fileprivate mutating func append(_ value: BusValue) {
        var content = Array(value.text.utf8)
        for element in value.list { content.append(element) }
        append(length: content.count)
        self += content
        if case .text = value { append(0) }
    }
}

/// A D-Bus message from systemd, which is a reply, an error or a signal.
struct BusMessage: Hashable {
    enum Kind: UInt8 { case call = 1, reply, error, signal }

    let kind: Kind?

    /// The path of the object that emitted a signal.
    private(set) var path = ""

    /// The name of a signal, such as `JobRemoved`.
    private(set) var member = ""

    /// The return values of a reply, or the text of an error.
    ///
    /// It is empty in a signal. Most signals are about other units, and are never decoded.
    private(set) var body = BusValue.list([])

    private var reader: BusReader
    private var signature = ""

    /// Removes the first message from `unread` and decodes it, or returns `nil` if the message is
    /// not complete yet.
    init?(from unread: inout ArraySlice<UInt8>) {
        reader = BusReader(unread)
        guard unread.count >= 16, let start = reader.readValue(of: "(yyyyuuu)") else { return nil }
        let length = (16 + Int(start[6].number) + 7) & ~7 + Int(start[4].number)
        guard unread.count >= length else { return nil }
        reader = BusReader(unread.prefix(length))
        unread = unread.dropFirst(length)
        kind = Kind(rawValue: UInt8(start[1].number))
        for field in reader.readValue(of: "(yyyyuua(yv))")?[6].list ?? [] {
            switch field[0].number {
            case 1: path = field[1].text
            case 3: member = field[1].text
            case 8: signature = field[1].text
            case _: break
            }
        }
        if kind != .signal { body = decodeBody() }
    }

    func decodeBody() -> BusValue {
        var reader = reader
        return reader.readValue(of: "(\(signature))") ?? .list([])
    }
}

/// Decodes the values in one D-Bus message.
private struct BusReader: Hashable {
    private let bytes: ArraySlice<UInt8>
    private var offset = 0

    init(_ bytes: ArraySlice<UInt8>) { self.bytes = bytes }

    /// Reads a value with the given D-Bus type signature, or returns `nil` if the bytes do not
    /// contain such a value.
    mutating func readValue(of signature: String) -> BusValue? {
        var types = signature[...]
        return readValue(of: &types)
    }

    private mutating func readValue(of types: inout Substring) -> BusValue? {
        switch types.popFirst() {
        case "y": return readNumber(byteCount: 1).map(BusValue.number)
        case "n", "q": return readNumber(byteCount: 2).map(BusValue.number)
        case "b", "i", "u", "h": return readNumber(byteCount: 4).map(BusValue.number)
        case "x", "t", "d": return readNumber(byteCount: 8).map(BusValue.number)
        case "s", "o": return readText(lengthBytes: 4)
        case "g": return readText(lengthBytes: 1)
        case "v": return readText(lengthBytes: 1).flatMap { readValue(of: $0.text) }
        case "a": return readArray(of: types.removeFirstCompleteType())
        case "(", "{":
            align(to: 8)
            var fields: [BusValue] = []
            while types.first != ")", types.first != "}" {
                guard let field = readValue(of: &types) else { return nil }
                fields.append(field)
            }
            types.removeFirst()
            return .list(fields)
        case _: return nil
        }
    }

    private mutating func readArray(of type: String) -> BusValue? {
        guard let length = readNumber(byteCount: 4), let first = type.first else { return nil }
        if "({xtd".contains(first) { align(to: 8) }
        let end = offset + Int(length)
        var elements: [BusValue] = []
        while case let start = offset, start < end {
            guard let element = readValue(of: type), offset > start else { return nil }
            elements.append(element)
        }
        return .list(elements)
    }

    private mutating func align(to size: Int) { offset += -offset & (size - 1) }

    private mutating func readBytes(_ count: Int) -> ArraySlice<UInt8>? {
        guard offset + count <= bytes.count else { return nil }
        defer { offset += count }
        return bytes.dropFirst(offset).prefix(count)
    }

    private mutating func readNumber(byteCount size: Int) -> UInt64? {
        align(to: size)
        guard let digits = readBytes(size) else { return nil }
        let isLittleEndian = bytes.first == UInt8(ascii: "l")
        return (isLittleEndian ? digits.reversed() : Array(digits)).reduce(0) {
            $0 << 8 | UInt64($1)
        }
    }

    private mutating func readText(lengthBytes: Int) -> BusValue? {
        guard let length = readNumber(byteCount: lengthBytes), let text = readBytes(Int(length) + 1)
        else {
            return nil
        }
        return .text(String(decoding: text.dropLast(), as: UTF8.self))
    }
}

extension Substring {
    /// Removes one complete type from the start of a D-Bus signature, and returns it.
    fileprivate mutating func removeFirstCompleteType() -> String {
        var type = ""
        var depth = 0
        while let letter = popFirst() {
            type.append(letter)
            if "({".contains(letter) { depth += 1 }
            if ")}".contains(letter) { depth -= 1 }
            if depth == 0, letter != "a" { break }
        }
        return type
    }
}
