/// The content of one page: one or more runs and their narration.
package struct RecordedRuns: Hashable, Sendable {
    package var recordings: [Recording]

    /// A sentence about a moment.
    package struct Passage: Hashable, Sendable {
        /// The run, and the event in it, by their indices.
        package let recording, event: Int

        /// The sentence.
        package let text: String

        /// Further explanation, shown on request.
        package let details: String?

        /// The moments that the sentence refers to, which must be visible.
        package let sights: [TrueTime]

        /// The verified facts, in their fixed wording.
        package let facts: [String]
    }

    /// Another page, which is best read after this one.
    package struct Successor: Hashable, Sendable {
        /// Its file name without the extension, and its title.
        package let name, title: String
    }

    package var title: String?

    package var introduction: String?

    /// The narration, in order.
    package var passages: [Passage] = []

    /// The next page; `nil` if this is the last one.
    package var next: Successor?

    package init(of recordings: [Recording]) { self.recordings = recordings }
}
