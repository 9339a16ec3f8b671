import Testing

/// Verifies that a text is exactly `expected`.
///
/// A call compiles much faster than an `#expect`, so a test can afford one for each of its cases.
func verify(_ text: String?, is expected: String, at location: SourceLocation = #_sourceLocation) {
    guard text ?? "nil" != expected else { return }
    Issue.record("expected:\n\(expected)\nfound:\n\(text ?? "nil")", sourceLocation: location)
}

/// Verifies that some lines are exactly the lines of `expected`.
func verify(_ lines: [String], are expected: String, at location: SourceLocation = #_sourceLocation)
{
    verify(lines.joined(separator: "\n"), is: expected, at: location)
}
