extension String {
    /// The beginning of this text that has at most this many bytes, and dots if there is more.
    package func cut(to bytes: Int) -> String {
        guard utf8.count > bytes else { return self }
        var kept = prefix(bytes)
        while kept.utf8.count > bytes - 3 { kept.removeLast() }
        return kept + "..."
    }
}
