import Glibc

/// A POSIX regular expression, as `grep` and `pgrep` understand it.
package struct RegularExpression {
    private let pattern: String
    private let flags: CInt

    package init(_ pattern: String, isExtended: Bool, ignoresCase: Bool = false) {
        self.pattern = pattern
        flags = REG_NOSUB | (isExtended ? REG_EXTENDED : 0) | (ignoresCase ? REG_ICASE : 0)
    }

    /// Returns whether the pattern is valid, and matches a part of the text.
    package func matches(_ text: String) -> Bool {
        var compiled = unsafe regex_t()
        guard unsafe regcomp(&compiled, pattern, flags) == 0 else { return false }
        defer { unsafe regfree(&compiled) }
        return unsafe regexec(&compiled, text, 0, nil, 0) == 0
    }
}
