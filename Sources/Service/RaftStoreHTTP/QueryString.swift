internal import RaftJSON
internal import Raft
internal import RaftStore
internal import RaftText

/// The parsed query parameters of a request's URL.
///
/// Each name may appear at most once. An unknown name is rejected, because a misspelt condition
/// must not be silently ignored.
struct QueryString {
    private var values: [String: [UInt8]] = [:]
    private var rawValues: [String: Substring] = [:]

    /// Parses a query string.
    ///
    /// - Parameters:
    ///   - text: The part of the URL after the question mark, or `nil` if there is none.
    ///   - names: The parameter names that are allowed for the request's path.
    /// - Throws: The first error in the query string.
    init(_ text: String?, knowing names: Set<String>) throws(StoreProblem) {
        for parameter in (text ?? "").split(separator: "&") {
            let parts = parameter.split(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = String(parts[0])
            guard names.contains(name) else {
                throw StoreProblem(.badRequest, "there is no parameter \(name.excerpt.quoted) here")
            }
            rawValues[name] = parts.count > 1 ? parts[1] : ""
            let value = try [UInt8](percentEncoded: rawValue(of: name))
            guard values.updateValue(value, forKey: name) == nil else {
                throw StoreProblem(.badRequest, "the parameter \(name) is there twice")
            }
        }
    }

    /// Returns the percent-decoded value of a parameter, or `nil` if the parameter is missing.
    func decodedValue(of name: String) -> [UInt8]? { values[name] }

    /// Returns the value of a parameter before percent-decoding, or an empty string if the
    /// parameter is missing.
    func rawValue(of name: String) -> Substring { rawValues[name] ?? "" }

    /// Parses a Boolean parameter, which must be `0` or `1`.
    ///
    /// A missing parameter is false.
    func parseBoolean(named name: String) throws(StoreProblem) -> Bool {
        switch decodedText(of: name) {
        case nil, "0": return false
        case "1": return true
        case _: throw StoreProblem(.badRequest, "\(name) is 0 or 1")
        }
    }

    /// Parses a parameter as a revision of the store, or returns `nil` if the parameter is missing.
    func parseRevision(named name: String) throws(StoreProblem) -> LogIndex? {
        guard let text = decodedText(of: name) else { return nil }
        guard let revision = LogIndex(revision: text) else {
            throw StoreProblem(.badRequest, "\(name) is a revision: a whole number")
        }
        return revision
    }

    /// Parses a parameter as a number of seconds, which may have a fraction.
    ///
    /// Returns `nil` if the parameter is missing.
    func parseSeconds(named name: String, upTo longest: Int) throws(StoreProblem) -> Duration? {
        guard let text = decodedText(of: name) else { return nil }
        let isNumber = text.utf8.allSatisfy { $0.isDigit || $0 == UInt8(ascii: ".") }
        guard isNumber, let seconds = Double(text), seconds <= Double(longest) else {
            throw StoreProblem(.badRequest, "\(name) is a number of seconds from 0 to \(longest)")
        }
        return .microseconds(Int64(seconds * 1_000_000))
    }

    private func decodedText(of name: String) -> String? {
        values[name].map { String(decoding: $0, as: UTF8.self) }
    }
}

extension [UInt8] {
    /// Decodes a percent-encoded part of a URL (RFC 3986, §2.1).
    ///
    /// A `+` is not turned into a space.
    init(percentEncoded text: some StringProtocol) throws(StoreProblem) {
        self = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                append(byte)
                continue
            }
            guard let value = Hexadecimal.parseBytes(rest.prefix(2))?.first else {
                throw StoreProblem(
                    .badRequest,
                    "% must be followed by two hexadecimal digits; write % itself as %25")
            }
            append(value)
            rest = rest.dropFirst(2)
        }
    }
}

extension LogIndex {
    /// Parses a revision written in decimal digits, or returns `nil` if the text is not such a
    /// number.
    init?(revision text: some StringProtocol) {
        guard !text.isEmpty, text.utf8.allSatisfy(\.isDigit), let number = UInt64(text) else {
            return nil
        }
        self.init(number)
    }
}
