/// A value in a message of D-Bus; a variant is the value that it contains.
enum BusValue: Hashable, Sendable {
    case number(UInt64)
    case text(String)
    /// An array or a structure.
    case list([BusValue])

    var number: UInt64 { if case .number(let number) = self { number } else { 0 } }
    var text: String { if case .text(let text) = self { text } else { "" } }
    var list: [BusValue] { if case .list(let values) = self { values } else { [] } }

    /// The elements of a list of texts.
    var texts: [String] { list.map(\.text) }

    /// An element of a list; an empty list if there is none.
    subscript(index: Int) -> BusValue { list.dropFirst(index).first ?? .list([]) }

    /// A value in a dictionary, such as a unit's properties; an empty list if there is none.
    subscript(key: String) -> BusValue { list.first { $0[0].text == key }?[1] ?? .list([]) }
}

/// A call of one of systemd's methods, whose arguments are texts or lists of texts.
struct BusCall: Hashable {
    let path: String, interface: String, member: String
    let arguments: [BusValue]

    /// The message, as "Message Protocol" in the specification of D-Bus describes it.
    func bytes(serial: UInt32) -> [UInt8] {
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
        self += repeatElement(0, count: -count & (size - 1))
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

/// A reply or a signal from systemd.
struct BusMessage: Hashable {
    enum Kind: UInt8 { case call = 1, reply, error, signal }

    let kind: Kind?

    /// The object and the name of a signal.
    private(set) var path = "", member = ""

    /// The values of a reply, or the words of an error; the keeper needs none of a signal.
    private(set) var body = BusValue.list([])

    /// Takes the first message from the bytes; `nil` if it is not complete yet.
    init?(from unread: inout ArraySlice<UInt8>) {
        var reader = BusReader(unread)
        guard unread.count >= 16, let start = reader.value(of: "(yyyyuuu)") else { return nil }
        let length = (16 + Int(start[6].number) + 7) & ~7 + Int(start[4].number)
        guard unread.count >= length else { return nil }
        reader = BusReader(unread.prefix(length))
        unread = unread.dropFirst(length)
        kind = Kind(rawValue: UInt8(start[1].number))
        var signature = ""
        for field in reader.value(of: "(yyyyuua(yv))")?[6].list ?? [] {
            switch field[0].number {
            case 1: path = field[1].text
            case 3: member = field[1].text
            case 8: signature = field[1].text
            case _: break
            }
        }
        if kind != .signal { body = reader.value(of: "(\(signature))") ?? body }
    }
}

/// Reads the values of one message.
private struct BusReader {
    private let bytes: ArraySlice<UInt8>
    private var offset = 0

    init(_ bytes: ArraySlice<UInt8>) { self.bytes = bytes }

    /// Reads a value of the type with this signature; `nil` if the bytes have none.
    mutating func value(of signature: String) -> BusValue? {
        var types = signature[...]
        return value(of: &types)
    }

    private mutating func value(of types: inout Substring) -> BusValue? {
        switch types.popFirst() {
        case "y": return number(1).map(BusValue.number)
        case "n", "q": return number(2).map(BusValue.number)
        case "b", "i", "u", "h": return number(4).map(BusValue.number)
        case "x", "t", "d": return number(8).map(BusValue.number)
        case "s", "o": return text(lengthBytes: 4)
        case "g": return text(lengthBytes: 1)
        case "v": return text(lengthBytes: 1).flatMap { value(of: $0.text) }
        case "a": return array(of: types.takeType())
        case "(", "{":
            align(to: 8)
            var fields: [BusValue] = []
            while types.first != ")", types.first != "}" {
                guard let field = value(of: &types) else { return nil }
                fields.append(field)
            }
            types.removeFirst()
            return .list(fields)
        case _: return nil
        }
    }

    private mutating func array(of type: String) -> BusValue? {
        guard let length = number(4), let first = type.first else { return nil }
        if "({xtd".contains(first) { align(to: 8) }
        let end = offset + Int(length)
        var elements: [BusValue] = []
        while case let start = offset, start < end {
            guard let element = value(of: type), offset > start else { return nil }
            elements.append(element)
        }
        return .list(elements)
    }

    private mutating func align(to size: Int) { offset += -offset & (size - 1) }

    private mutating func take(_ count: Int) -> ArraySlice<UInt8>? {
        guard offset + count <= bytes.count else { return nil }
        defer { offset += count }
        return bytes.dropFirst(offset).prefix(count)
    }

    private mutating func number(_ size: Int) -> UInt64? {
        align(to: size)
        guard let digits = take(size) else { return nil }
        let isLittleEndian = bytes.first == UInt8(ascii: "l")
        return (isLittleEndian ? digits.reversed() : Array(digits)).reduce(0) {
            $0 << 8 | UInt64($1)
        }
    }

    private mutating func text(lengthBytes: Int) -> BusValue? {
        guard let length = number(lengthBytes), let text = take(Int(length) + 1) else { return nil }
        return .text(String(decoding: text.dropLast(), as: UTF8.self))
    }
}

extension Substring {
    /// Takes one complete type from the start of a signature.
    fileprivate mutating func takeType() -> String {
        var type = ""
        var depth = 0
        while let letter = popFirst() {
            type.append(letter)
            depth += "({".contains(letter) ? 1 : ")}".contains(letter) ? -1 : 0
            if depth == 0, letter != "a" { break }
        }
        return type
    }
}
