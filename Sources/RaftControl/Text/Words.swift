internal import CommandLine
internal import JSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration

extension LeaderTimeline {
    /// A line for each tenure, oldest first, and one for the present if there is no leader.
    func lines(
        _ paint: Paint, at now: Instant, clock: (Instant) -> String
    ) -> [String] {
        guard !tenures.isEmpty else { return ["the peers remember no leader"] }
        let gapNow = serviceGap(at: now)
        let hasService = gapNow != nil || tenures.contains { $0.serviceGap(at: now) != nil }
        var table = Table(
            columns: [
                .init(title: "SINCE"), .init(title: "TERM", isNumber: true),
                .init(title: "LEADER", isNumber: true), .init(title: "LED FOR", isNumber: true),
                .init(title: "GAP BEFORE", isNumber: true),
            ] + (hasService ? [.init(title: "SERVICE GAP", isNumber: true)] : [])
                + [.init(title: "WHY")])
        table.rows = tenures.map { tenure in
            [
                .init(text: clock(tenure.since)),
                .init(text: "\(tenure.leadership.term)"),
                .init(
                    text: "\(tenure.leadership.leader)",
                    colour: tenure.until == nil ? .good : .plain),
                .init(
                    text: (tenure.beganEarlier ? "at least " : "")
                        + tenure.length(at: now).inWords),
                .init(text: tenure.gap?.inWords ?? "-"),
            ] + (hasService ? [.init(text: tenure.serviceGap(at: now)?.inWords ?? "-")] : [])
                + [.init(text: Cause.inWords(tenure.cause))]
        }
        if let since = leaderlessSince {
            table.rows.append(
                [
                    .init(text: clock(since)), .init(text: "-"),
                    .init(text: "nobody", colour: .bad), .init(text: (now - since).inWords),
                    .init(text: "-"),
                ] + (hasService ? [.init(text: gapNow?.inWords ?? "-")] : [])
                    + [.init(text: "no leader now")])
        }
        return table.lines(paint)
    }

    /// A JSON array with an object for each tenure.
    func json(
        of configuration: ClusterConfiguration, at now: Instant, clock: (Instant) -> String
    ) -> String {
        JSONWriter.lines(tenures) { tenure, json in
            let leader = tenure.leadership.leader
            json.write(tenure.leadership.term.number, "term")
            json.write(leader.number, "leader")
            json.write(configuration.peer(leader)?.address.description, "address")
            json.write(clock(tenure.since), "since")
            if tenure.beganEarlier { json.write(true, "beganEarlier") }
            json.write(milliseconds: tenure.length(at: now), "ledMilliseconds")
            json.write(tenure.until != nil, "isOver")
            json.write(milliseconds: tenure.gap, "nobodyBeforeMilliseconds")
            if let gap = tenure.serviceGap(at: now) {
                json.write(milliseconds: gap, "noServiceBeforeMilliseconds")
            }
            json.write(tenure.cause, "cause")
            json.write(tenure.witnesses.map(\.number), "rememberedBy")
        }
    }
}

extension LeaderTimeline.Tenure {
    func length(at now: Instant) -> Duration { (until ?? now) - since }
}

extension Duration {
    /// The duration in its one or two greatest units: `61 ms`, `3.2 s`, `4 min 5 s`.
    var inWords: String {
        let total = Swift.max(0, milliseconds)
        let seconds = total / 1_000
        switch seconds {
        case 0: return "\(total) ms"
        case ..<60: return "\(seconds).\(total % 1_000 / 100) s"
        case ..<3_600: return "\(seconds / 60) min \(seconds % 60) s"
        case ..<86_400: return "\(seconds / 3_600) h \(seconds % 3_600 / 60) min"
        case _: return "\(seconds / 86_400) d \(seconds % 86_400 / 3_600) h"
        }
    }
}

/// The reasons for a change of leader in words.
enum Cause {
    /// The sentence for the word that a peer gives as a reason; an unknown word stays as it is.
    static func inWords(_ word: String?) -> String {
        guard let word else { return "" }
        if let cause = ElectionCause(rawValue: word) { return cause.description }
        return StepDownReason.Kind(rawValue: word)?.description ?? word.printable
    }
}
