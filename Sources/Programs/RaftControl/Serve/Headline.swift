internal import RaftJSON
internal import Raft

/// The head of the live page: where the service runs or why it does not, and what to do.
struct Headline: Equatable {
    /// A finding, and the operator's next step.
    struct Remark: Equatable {
        let cause: String
        let remedy: String
        let tone: Tone

        var text: String { "\(cause): \(remedy)" }
    }

    /// What one machine does for the service, in a word or two.
    struct Place: Equatable {
        let machine, text: String
        let tone: Tone
    }

    /// One sentence, in which the page replaces `{since}` by a time and `{for}` by a duration.
    var text: String

    var tone: Tone

    /// When this state began; `nil` if the text does not say.
    var since: Instant?

    /// What is worth knowing, a few words each.
    var facts: [String] = []

    var findings: [Remark] = []

    var places: [Place] = []

    var advice: [String] { facts + findings.map(\.text) }

    /// The content of the event that the page gets.
    func json(at now: Instant) -> String {
        let head = JSONWriter.line { json in
            json.write(text, "text")
            json.write(tone.rawValue, "tone")
            json.write(milliseconds: since.map { now - $0 }, "sinceMilliseconds")
            json.write(advice.joined(separator: "; "), "advice")
            json.write(facts.joined(separator: "; "), "facts")
        }
        let findings = JSONWriter.lines(findings) { finding, json in
            json.write(finding.cause, "cause")
            json.write(finding.remedy, "remedy")
            json.write(finding.tone.rawValue, "tone")
        }
        let places = JSONWriter.lines(places) { place, json in
            json.write(place.machine, "machine")
            json.write(place.text, "text")
            json.write(place.tone.rawValue, "tone")
        }
        return #"\#(head.dropLast(2)),"findings":\#(findings.dropLast()),"#
            + #""places":\#(places.dropLast())}"#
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
