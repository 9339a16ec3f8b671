internal import RaftJSON
internal import Raft
internal import RaftStore

/// The query of a request: names and values, each name at most once.
///
/// An unknown name is rejected, because a misspelt condition must not be ignored.
struct QueryString {
    private var values: [String: [UInt8]] = [:]
    private var spellings: [String: Substring] = [:]

    /// Parses a query.
    ///
    /// - Parameters:
    ///   - text: The part after the question mark; `nil` if there is none.
    ///   - names: The names that are allowed for this path.
    /// - Throws: The first mistake in it.
    init(_ text: String?, knowing names: Set<String>) throws(StoreProblem) {
        for parameter in (text ?? "").split(separator: "&") {
            let parts = parameter.split(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = String(parts[0])
            guard names.contains(name) else {
                throw StoreProblem(.badRequest, "there is no parameter \(name.quoted) here")
            }
            spellings[name] = parts.count > 1 ? parts[1] : ""
            let value = try [UInt8](percentEncoded: spelling(name))
            guard values.updateValue(value, forKey: name) == nil else {
                throw StoreProblem(.badRequest, "the parameter \(name) is there twice")
            }
        }
    }

    /// The bytes of a parameter; `nil` if it is not there.
    func bytes(_ name: String) -> [UInt8]? { values[name] }

    /// A parameter as it was sent; empty if it is not there.
    func spelling(_ name: String) -> Substring { spellings[name] ?? "" }

    /// A flag: 1 is true; 0 is false, and so is a missing parameter.
    func flag(_ name: String) throws(StoreProblem) -> Bool {
        switch text(name) {
        case nil, "0": return false
        case "1": return true
        case _: throw StoreProblem(.badRequest, "\(name) is 0 or 1")
        }
    }

    /// A revision; `nil` if it is not there.
    func revision(_ name: String) throws(StoreProblem) -> LogIndex? {
        guard let text = text(name) else { return nil }
        guard let revision = LogIndex(revision: text) else {
            throw StoreProblem(.badRequest, "\(name) is a revision: a whole number")
        }
        return revision
    }

    /// A number of seconds, which may have a fraction; `nil` if it is not there.
    func seconds(_ name: String, upTo longest: Int) throws(StoreProblem) -> Duration? {
        guard let text = text(name) else { return nil }
        let isNumber = text.utf8.allSatisfy { $0.isDigit || $0 == UInt8(ascii: ".") }
        guard isNumber, let seconds = Double(text), seconds <= Double(longest) else {
            throw StoreProblem(.badRequest, "\(name) is a number of seconds from 0 to \(longest)")
        }
        return .microseconds(Int64(seconds * 1_000_000))
    }

    private func text(_ name: String) -> String? {
        values[name].map { String(decoding: $0, as: UTF8.self) }
    }
}

extension [UInt8] {
    /// Decodes a part of a target (RFC 3986, §2.1); a plus stays a plus.
    init(percentEncoded text: some StringProtocol) throws(StoreProblem) {
        self = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                append(byte)
                continue
            }
            let digits = rest.prefix(2)
            guard digits.count == 2, digits.allSatisfy(\.isHexadecimalDigit),
                let value = UInt8(String(decoding: digits, as: UTF8.self), radix: 16)
            else {
                throw StoreProblem(
                    .badRequest, "% stands before two hexadecimal digits; % itself is %25")
            }
            append(value)
            rest = rest.dropFirst(2)
        }
    }
}

extension LogIndex {
    /// Parses a revision in decimal; `nil` if the text is none.
    init?(revision text: some StringProtocol) {
        guard !text.isEmpty, text.utf8.allSatisfy(\.isDigit), let number = UInt64(text) else {
            return nil
        }
        self.init(number)
    }
}

extension UInt8 {
    fileprivate var isDigit: Bool { UInt8(ascii: "0")...UInt8(ascii: "9") ~= self }

    fileprivate var isHexadecimalDigit: Bool {
        isDigit || UInt8(ascii: "a")...UInt8(ascii: "f") ~= self | 0x20
    }
}
