internal import RaftJSON
internal import Raft

/// The first line of the live page: where the service runs, or why it does not.
struct Headline: Equatable {

    /// One sentence, in which the page replaces `{since}` by a time and `{for}` by a duration.
    var text: String

    var tone: Tone

    /// When this state began; `nil` if the text does not say.
    var since: Instant?

    /// More facts for the operator, a few words each.
    var advice: [String] = []

    /// The content of the event that the page gets.
    func json(at now: Instant) -> String {
        JSONWriter.line { json in
            json.write(text, "text")
            json.write(tone.rawValue, "tone")
            json.write(milliseconds: since.map { now - $0 }, "sinceMilliseconds")
            json.write(advice.joined(separator: "; "), "advice")
        }
    }

    /// Keeps the time of the last headline if the new one differs by less than a second.
    ///
    /// Such a difference only comes from the delay of an answer.
    func steady(after last: Headline?) -> Headline {
        guard let since, let before = last?.since, last?.text == text else { return self }
        var headline = self
        let span = since < before ? before - since : since - before
        if span < .seconds(1) { headline.since = before }
        return headline
    }
}
