internal import RaftCommandLine
internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration

extension LeaderTimeline {
    /// A line for each tenure, oldest first, and one for the present if there is no leader.
    func lines(_ paint: Paint, at now: Instant, clock: (Instant) -> String) -> [String] {
        guard !tenures.isEmpty else { return ["the peers remember no leader"] }
        let numbers = ["TERM", "LEADER", "LED FOR", "GAP BEFORE", "SERVICE GAP"]
        var table = Table(
            columns: [("SINCE", false)] + numbers.map { ($0, true) } + [("WHY", false)],
            rows: tenures.map { $0.row(at: now, clock: clock) })
        if let since = leaderlessSince {
            table.rows.append([
                "\(clock(since))", "-", .init("nobody", .bad),
                .init(now - since, tenures.last?.endBound), "-",
                .init(serviceGap(at: now), serviceBound), "no leader now",
            ])
        }
        let gaps = tenures.map { $0.serviceGap(at: now) } + [serviceGap(at: now)]
        if gaps.allSatisfy({ $0 == nil }) { table.removeColumn(at: numbers.count) }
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
            if let bound = tenure.gapBound { json.write(bound.rawValue, "nobodyBeforeIs") }
            if let gap = tenure.serviceGap(at: now) {
                json.write(milliseconds: gap, "noServiceBeforeMilliseconds")
                if let bound = tenure.serviceBound {
                    json.write(bound.rawValue, "noServiceBeforeIs")
                }
            }
            json.write(tenure.cause, "cause")
            json.write(tenure.witnesses.map(\.number), "rememberedBy")
        }
    }
}

extension LeaderTimeline.Tenure {
    fileprivate func length(at now: Instant) -> Duration { (until ?? now) - since }

    fileprivate func row(at now: Instant, clock: (Instant) -> String) -> [Table.Cell] {
        [
            "\(clock(since))", "\(leadership.term)",
            .init("\(leadership.leader)", until == nil ? .good : .plain),
            .init(length(at: now), beganEarlier ? .atLeast : nil), .init(gap, gapBound),
            .init(serviceGap(at: now), serviceBound), "\(cause?.causeInWords ?? "")",
        ]
    }
}

extension Table.Cell {
    /// A span that may be only a bound; a hyphen if it is unknown.
    fileprivate init(_ span: Duration?, _ bound: LeaderTimeline.Bound?) {
        let words = bound.map { $0 == .atMost ? "at most " : "at least " } ?? ""
        self.init(span.map { words + $0.inWords } ?? "-")
    }
}

extension String {
    /// The sentence for the word that a peer gives as a reason; an unknown word stays as it is.
    var causeInWords: String {
        ElectionCause(rawValue: self)?.description ?? StepDownReason.Kind(rawValue: self)?
            .description ?? printable
    }
}
