extension String {
    /// The beginning of this text, for an error that quotes input of any length.
    ///
    /// It counts Unicode scalars, because one character can have any number of combining marks.
    package var excerpt: String {
        let kept = unicodeScalars.prefix(60)
        return kept.endIndex == endIndex ? self : String(kept) + "…"
    }
}
