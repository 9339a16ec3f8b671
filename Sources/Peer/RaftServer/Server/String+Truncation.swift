extension String {
    /// Returns this string shortened to at most `bytes` bytes of UTF-8, ending in "..." if anything
    /// was removed.
    package func truncated(toBytes bytes: Int) -> String {
        guard utf8.count > bytes else { return self }
        var kept = prefix(bytes)
        while kept.utf8.count > bytes - 3 { kept.removeLast() }
        return kept + "..."
    }

    /// Like `truncated(toBytes:)`, but keeps the end, where a program's output has its error.
    package func truncatedAtStart(toBytes bytes: Int) -> String {
        guard utf8.count > bytes else { return self }
        var kept = suffix(bytes)
        while kept.utf8.count > bytes - 3 { kept.removeFirst() }
        return "..." + kept
    }
}
