internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftResources
internal import RaftText

/// The `ExecStart=` line of a peer's systemd unit, split into the machine-specific arguments and
/// those that define the service.
///
/// The split lets `raftctl` replace the service while it keeps flags such as `--data-dir`. The
/// syntax is described in systemd.syntax(7), and under "Command lines" in systemd.service(5).
struct ExecStartLine: Equatable {
    /// One argument of an `ExecStart=` line.
    struct Word: Equatable {
        /// The argument as it is written in the unit file, including quotes and escapes.
        let spelling: String

        /// The argument as the program receives it.
        ///
        /// It is `nil` if systemd expands a part of the argument, such as `%i` or `$HOME`.
        let text: String?
    }

    /// The program and the flags that are specific to this machine, such as `--data-dir`.
    ///
    /// Every flag that does not define the service counts as machine-specific.
    private(set) var machineArguments: [Word] = []

    /// The flags that define the service, followed by the service's command.
    private(set) var serviceArguments: [Word] = []

    /// Parses the last `ExecStart=` line in the text of a unit and its drop-ins.
    ///
    /// Returns `nil` unless that line starts `raftd`.
    init?(unit: String) {
        let lines = unit.unitSettings.filter { $0.key == "ExecStart" }
        self.init(Self.splitIntoWords(lines.last?.value ?? []))
    }

    /// Splits the command line of a running process.
    ///
    /// Returns `nil` unless the program is `raftd`.
    init?(arguments: [String]) {
        self.init(arguments.map { Word(spelling: $0.escapedForSystemd, text: $0) })
    }

    private init?(_ all: [Word]) {
        var words = all[...]
        guard let program = words.first?.text, program.lastPathComponent == "raftd" else {
            return nil
        }
        while let word = words.popFirst() {
            guard word.text != "--" else {
                serviceArguments += [word] + words
                break
            }
            let name = (word.text ?? word.spelling).prefix { $0 != "=" }
            guard let flag = ServiceOptions.flags.first(where: { $0.name == name }) else {
                machineArguments.append(word)
                continue
            }
            serviceArguments.append(word)
            if flag.takesValue, word.text == flag.name, let value = words.popFirst() {
                serviceArguments.append(value)
            }
        }
    }

    /// The path or name by which the line starts `raftd`.
    var program: String { machineArguments.first?.text ?? "raftd" }

    /// Returns a value for `ExecStart=` that keeps the machine-specific arguments, and replaces the
    /// service with `arguments`.
    ///
    /// The new arguments are escaped, so that systemd passes them on unchanged.
    func value(replacingServiceWith arguments: [String]) -> String {
        (machineArguments.map(\.spelling) + arguments.map(\.escapedForSystemd)).joined(
            separator: " ")
    }

    private static func splitIntoWords(_ line: [UInt8]) -> [Word] {
        var words: [Word] = []
        var rest = line.drop(while: \.isWhitespace)
        while !rest.isEmpty {
            let start = rest.startIndex
            let text = rest.consumeWord().unescapingDoubled("%")?.unescapingDoubled("$")
            words.append(
                Word(
                    spelling: String(systemBytes: line[start..<rest.startIndex]),
                    text: text.map { String(systemBytes: $0) }))
            rest = rest.drop(while: \.isWhitespace)
        }
        return words
    }
}

extension String {
    /// This string, quoted and escaped as one argument in a systemd unit file, so that systemd
    /// expands nothing in it.
    var escapedForSystemd: String {
        let bytes = systemBytes
        let text = bytes.map { byte in
            let character = Character(Unicode.Scalar(byte))
            return switch character {
            case "%", "$": "\(character)\(character)"
            case "\"", "\\": "\\\(character)"
            case " "..."~": "\(character)"
            case _: "\\x\(Hexadecimal.text(of: byte))"
            }
        }.joined()
        return shellQuoted == self ? text : "\"\(text)\""
    }

    /// The `Key=value` settings in this text of a systemd unit, with comments removed and
    /// continuation lines joined.
    fileprivate var unitSettings: [(key: String, value: [UInt8])] {
        var settings: [(key: String, value: [UInt8])] = []
        var logicalLine: [UInt8] = []
        for line in systemBytes.split(separator: 0x0a, omittingEmptySubsequences: false) {
            if let first = line.first(where: { !$0.isWhitespace }), "#;".utf8.contains(first) {
                continue
            }
            logicalLine += line
            guard line.reversed().prefix(while: { $0 == .backslash }).count.isMultiple(of: 2) else {
                logicalLine[logicalLine.count - 1] = UInt8(ascii: " ")
                continue
            }
            if let sign = logicalLine.firstIndex(of: UInt8(ascii: "=")) {
                let key = String(systemBytes: logicalLine[..<sign].filter { !$0.isWhitespace })
                settings.append((key, Array(logicalLine[(sign + 1)...])))
            }
            logicalLine = []
        }
        return settings
    }
}

extension ArraySlice<UInt8> {
    /// Removes one argument from the front of these bytes, and returns it with its quotes and
    /// escapes resolved.
    ///
    /// The argument ends at the first blank outside quotation marks.
    fileprivate mutating func consumeWord() -> [UInt8] {
        var word: [UInt8] = []
        var quote = UInt8?.none
        while let byte = first {
            if quote == nil, byte.isWhitespace { break }
            removeFirst()
            if byte == .backslash {
                word += consumeEscape()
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

    /// Removes the escape sequence that follows a backslash, and returns the bytes that it stands
    /// for.
    ///
    /// Like systemd, it leaves an unknown escape sequence as it is.
    private mutating func consumeEscape() -> [UInt8] {
        guard let letter = first else { return [.backslash] }
        if let byte = consumeNumber(after: "x", digits: 2) ?? consumeNumber(digits: 3, radix: 8) {
            return [UInt8(truncatingIfNeeded: byte)]
        }
        if let number = consumeNumber(after: "u", digits: 4) ?? consumeNumber(after: "U", digits: 8)
        {
            return Array(String(Unicode.Scalar(number) ?? "?").utf8)
        }
        removeFirst()
        let meanings = zip("abfnrtvs\\\"'".utf8, "\u{7}\u{8}\u{c}\n\r\t\u{b} \\\"'".utf8)
        return meanings.first { $0.0 == letter }.map { [$0.1] } ?? [.backslash, letter]
    }

    /// Removes `mark` and a fixed number of digits from the front of these bytes, and returns the
    /// number.
    ///
    /// If the bytes do not match, nothing is removed and the result is `nil`.
    private mutating func consumeNumber(after mark: String = "", digits: Int, radix: Int = 16)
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
    /// Returns this argument with every `%%` replaced by `%`, or every `$$` by `$`, as systemd
    /// does.
    ///
    /// `scalar` is the character to unescape, `%` or `$`. The result is `nil` if that character
    /// also occurs on its own where systemd would expand it, as in `%i`.
    fileprivate func unescapingDoubled(_ scalar: Unicode.Scalar) -> [UInt8]? {
        let sign = UInt8(ascii: scalar)
        var word: [UInt8] = []
        var rest = self[...]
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
}
