internal import RaftJSON
internal import Raft

/// The summary at the top of the live page, which says where the service runs or why it is down,
/// and what the operator should do.
struct StatusHeadline: Equatable {
    /// A problem that `raftctl check` would report, as the web page shows it, with a cause and a
    /// remedy.
    struct DisplayedFinding: Equatable {
        let cause: String
        let remedy: String
        let tone: StatusTone

        var text: String { "\(cause): \(remedy)" }
    }

    /// A short label for one machine's role in the service, such as "running" or "witness".
    struct MachineStatus: Equatable {
        let machine, text: String
        let tone: StatusTone
    }

    /// The sentence to display, in which the page replaces `{since}` with a time of day and `{for}`
    /// with a duration.
    var text: String

    var tone: StatusTone

    /// When the state that `text` describes began.
    ///
    /// It is `nil` if the text mentions no time.
    var since: EventTime?

    /// Short additional details, such as the address at which clients reach the service.
    var details: [String] = []

    var findings: [DisplayedFinding] = []

    var machineStatuses: [MachineStatus] = []

    var advice: [String] { details + findings.map(\.text) }

    /// Returns the JSON data of the `headline` event that the live page receives.
    func json(at now: Instant) -> String {
        let findings = JSONWriter.MultilineArray(findings) { finding, json in
            json.write(finding.cause, "cause")
            json.write(finding.remedy, "remedy")
            json.write(finding.tone.rawValue, "tone")
        }
        let statuses = JSONWriter.MultilineArray(machineStatuses) { status, json in
            json.write(status.machine, "machine")
            json.write(status.text, "text")
            json.write(status.tone.rawValue, "tone")
        }
        return JSONWriter.objectText { json in
            json.write(text, "text")
            json.write(tone.rawValue, "tone")
            json.write(milliseconds: since.map { now - $0 }, "sinceMilliseconds")
            json.write(advice.joined(separator: "; "), "advice")
            json.write(details.joined(separator: "; "), "facts")
            json.write(findings, "findings")
            json.write(statuses, "places")
        }
    }

    /// Returns this headline, but keeps the `since` time of `last` if the new time differs only by
    /// jitter.
    ///
    /// `since` is computed from a peer's reply, so it varies with the network delay. A difference
    /// of less than a second is not worth an update of the page. It is ignored as long as both
    /// headlines have the same text.
    func ignoringTimestampJitter(from last: StatusHeadline?) -> StatusHeadline {
        guard let since, let before = last?.since, last?.text == text else { return self }
        var headline = self
        let difference = since < before ? before - since : since - before
        if difference < .seconds(1) { headline.since = before }
        return headline
    }
}
