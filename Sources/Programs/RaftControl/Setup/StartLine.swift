internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftResources

/// The `ExecStart=` of a peer's unit, split into this machine's own part and the service.
///
/// The syntax is that of systemd.syntax(7) and of "Command lines" in systemd.service(5).
struct StartLine: Equatable {
    struct Word: Equatable {
        /// The word as the unit has it.
        let spelling: String

        /// The argument; `nil` if systemd inserts something, as for `%i` or `$HOME`.
        let text: String?
    }

    /// The program and the flags that are not about the service, such as `--data-dir`.
    private(set) var own: [Word] = []

    /// The flags about the service, and the command.
    private(set) var service: [Word] = []

    /// Reads the last `ExecStart=` of a unit with its drop-ins; `nil` unless that starts `raftd`.
    init?(unit: String) {
        let lines = unit.settings.filter { $0.key == "ExecStart" }
        self.init(Self.words(in: lines.last?.value ?? []))
    }

    /// Splits the command line of a process; `nil` unless that is `raftd`.
    init?(arguments: [String]) { self.init(arguments.map { Word(spelling: $0.inUnit, text: $0) }) }

    private init?(_ all: [Word]) {
        var words = all[...]
        guard let program = words.first?.text, program.split(separator: "/").last == "raftd" else {
            return nil
        }
        while let word = words.popFirst() {
            guard word.text != "--" else {
                service += [word] + words
                break
            }
            let name = (word.text ?? word.spelling).prefix { $0 != "=" }
            guard let flag = ServiceOptions.flags.first(where: { $0.name == name }) else {
                own.append(word)
                continue
            }
            service.append(word)
            if flag.takesValue, word.text == flag.name, let value = words.popFirst() {
                service.append(value)
            }
        }
    }

    /// The path or the name of `raftd`.
    var program: String { own.first?.text ?? "raftd" }

    /// The value of `ExecStart=` with this machine's own part, and with these arguments as they are.
    func value(with arguments: [String]) -> String {
        (own.map(\.spelling) + arguments.map(\.inUnit)).joined(separator: " ")
    }

    private static func words(in line: [UInt8]) -> [Word] {
        var words: [Word] = []
        var rest = line.drop(while: \.isBlank)
        while !rest.isEmpty {
            let start = rest.startIndex
            let text = rest.takeWord().withoutDoubled("%")?.withoutDoubled("$")
            words.append(
                Word(
                    spelling: String(systemBytes: line[start..<rest.startIndex]),
                    text: text.map { String(systemBytes: $0) }))
            rest = rest.drop(while: \.isBlank)
        }
        return words
    }
}

extension String {
    /// The text as one argument in a unit, in which systemd then replaces nothing.
    var inUnit: String {
        let bytes = systemBytes
        let text = bytes.map { byte in
            let character = Character(Unicode.Scalar(byte))
            return switch character {
            case "%", "$": "\(character)\(character)"
            case "\"", "\\": "\\\(character)"
            case " "..."~": "\(character)"
            case _: "\\x\(byte < 16 ? "0" : "")\(String(byte, radix: 16))"
            }
        }.joined()
        return inShell == self ? text : "\"\(text)\""
    }

    /// The settings of a unit, each with its continuation lines.
    fileprivate var settings: [(key: String, value: [UInt8])] {
        var settings = [(key: String, value: [UInt8])]()
        var begun = [UInt8]()
        for line in systemBytes.split(separator: 0x0a, omittingEmptySubsequences: false) {
            if let first = line.first(where: { !$0.isBlank }), "#;".utf8.contains(first) {
                continue
            }
            begun += line
            guard line.reversed().prefix(while: { $0 == .backslash }).count.isMultiple(of: 2) else {
                begun[begun.count - 1] = UInt8(ascii: " ")
                continue
            }
            if let sign = begun.firstIndex(of: UInt8(ascii: "=")) {
                let key = String(systemBytes: begun[..<sign].filter { !$0.isBlank })
                settings.append((key, Array(begun[(sign + 1)...])))
            }
            begun = []
        }
        return settings
    }
}

extension ArraySlice<UInt8> {
    /// Takes the bytes up to the next blank outside quotation marks, and resolves their escapes.
    fileprivate mutating func takeWord() -> [UInt8] {
        var word: [UInt8] = []
        var quote = UInt8?.none
        while let byte = first, quote != nil || !byte.isBlank {
            removeFirst()
            if byte == .backslash {
                word += takeEscape()
            } else if byte == quote {
                quote = nil
            } else if quote == nil, "\"'".utf8.contains(byte) {
                quote = byte
            } else {
                word.append(byte)
            }
        }
        return word
    }

    /// Takes what follows a backslash; like systemd, it leaves an unknown escape as it is.
    private mutating func takeEscape() -> [UInt8] {
        guard let letter = first else { return [.backslash] }
        if let byte = takeNumber(after: "x", digits: 2) ?? takeNumber(digits: 3, radix: 8) {
            return [UInt8(truncatingIfNeeded: byte)]
        }
        if let number = takeNumber(after: "u", digits: 4) ?? takeNumber(after: "U", digits: 8) {
            return Array(String(Unicode.Scalar(number) ?? "?").utf8)
        }
        removeFirst()
        let meanings = zip("abfnrtvs\\\"'".utf8, "\u{7}\u{8}\u{c}\n\r\t\u{b} \\\"'".utf8)
        return meanings.first { $0.0 == letter }.map { [$0.1] } ?? [.backslash, letter]
    }

    private mutating func takeNumber(after mark: String = "", digits: Int, radix: Int = 16)
        -> UInt32?
    {
        let text = dropFirst(mark.count).prefix(digits)
        guard starts(with: mark.utf8), text.count == digits,
            let number = UInt32(String(decoding: text, as: UTF8.self), radix: radix)
        else { return nil }
        removeFirst(mark.count + digits)
        return number
    }
}

extension [UInt8] {
    /// The word with one sign for each pair; `nil` if systemd replaces a single `%` or `$` in it.
    fileprivate func withoutDoubled(_ scalar: Unicode.Scalar) -> [UInt8]? {
        let sign = UInt8(ascii: scalar)
        var (word, rest) = ([UInt8](), self[...])
        while let byte = rest.popFirst() {
            word.append(byte)
            guard byte == sign, let next = rest.first else { continue }
            if next == sign {
                rest.removeFirst()
            } else if scalar == "%" || word.count == 1 || next == UInt8(ascii: "{") {
                return nil
            }
        }
        return word
    }
}

extension UInt8 {
    fileprivate static let backslash = UInt8(ascii: "\\")

    fileprivate var isBlank: Bool { " \t\r".utf8.contains(self) }
}
