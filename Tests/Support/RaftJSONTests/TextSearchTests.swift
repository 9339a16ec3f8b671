import RaftJSON
import Testing

@Suite("Searching in strings")
struct TextSearchTests {
    @Test(
        "splitting and searching a string give the same results as the standard library",
        arguments: ["", "a", "ab", "aaa", "abab", "xaaby", "e\u{301}ab", "ab\u{301}"],
        ["a", "aa", "ab", "e", "\u{e9}"])
    func agrees(_ text: String, _ wanted: String) {
        let parts = text.split(separator: wanted, omittingEmptySubsequences: false)
        #expect(text.parts(separatedBy: wanted) == parts)
        #expect(text.contains(text: wanted) == (parts.count > 1))
    }

    @Test(
        "replacing a substring matches bytes, even if they are only part of a grapheme cluster",
        arguments: [
            ("", "a", ""), ("xaaay", "aa", "x-ay"), ("abab", "ab", "--"),
            ("'\u{301}", "'", "-\u{301}"), ("\u{600}<", "<", "\u{600}-"), ("\r\n", "\n", "\r-"),
        ])
    func replaces(_ text: String, _ wanted: String, _ result: String) {
        #expect(text.replacing(text: wanted, with: "-") == result)
    }
}
