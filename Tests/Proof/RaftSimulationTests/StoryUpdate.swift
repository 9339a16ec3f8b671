import RaftPOSIX
import Synchronization

/// Rewrites the trace that a test expects, which is called its story, to match the actual trace.
///
/// This happens only on request:
///
///     RAFT_UPDATE_STORIES=1 RAFT_ONLY=RaftSimulation swift test
///
/// Review the changes in the diff.
enum StoryUpdate {
    /// Serializes the updates, because tests in the same source file run in parallel.
    private static let lock = Mutex(())

    /// Whether to rewrite the expected stories.
    static var isWanted: Bool { Environment.inherited["RAFT_UPDATE_STORIES"] == "1" }

    /// Replaces the expected story in a source file.
    static func write(_ story: String, insteadOf expected: String, in path: String) throws {
        try lock.withLock { _ in
            let source = String(
                decoding: try FileUtilities.read(path, atMost: 1 << 20), as: UTF8.self)
            guard let updated = replacing(expected, by: story, in: source) else { return }
            try FileUtilities.write(updated, to: path)
        }
    }

    /// Replaces `expected` with `story`, keeping the indentation.
    ///
    /// Returns `nil` if no multiline string literal matches.
    static func replacing(_ expected: String, by story: String, in source: String) -> String? {
        let lines = source.split(separator: "\n", omittingEmptySubsequences: false)
        for start in lines.indices where lines[start].hasSuffix("\"\"\"") {
            guard
                let end = lines[(start + 1)...].firstIndex(where: {
                    $0.drop { $0 == " " }.hasPrefix("\"\"\"")
                })
            else { return nil }
            let indent = lines[end].prefix { $0 == " " }
            guard unfolded(lines[(start + 1)..<end], indent.count) == expected else { continue }
            let new = story.split(separator: "\n", omittingEmptySubsequences: false)
            let replaced = new.flatMap { folded($0, indent) }
            return (lines[...start] + replaced + lines[end...]).joined(separator: "\n")
        }
        return nil
    }

    /// Returns the value of a string literal with the given lines, in which a trailing backslash
    /// joins two lines.
    private static func unfolded(_ lines: ArraySlice<Substring>, _ indent: Int) -> String {
        lines.map { $0.dropFirst(indent) }.joined(separator: "\n")
            .replacing("\\\n", with: "")
    }

    /// Wraps one line of a story to the source's line limit.
    private static func folded(_ line: Substring, _ indent: Substring) -> [Substring] {
        guard !line.isEmpty else { return [line] }
        var rest = line
        var parts: [Substring] = []
        while indent.count + rest.count > 100,
            let space = rest.prefix(98 - indent.count).lastIndex(of: " ")
        {
            parts.append(indent + rest[...space] + "\\")
            rest = rest[rest.index(after: space)...]
        }
        return parts + [indent + rest]
    }
}
