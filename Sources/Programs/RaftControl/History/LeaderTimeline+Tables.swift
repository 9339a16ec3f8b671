internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftControlKit
internal import RaftVerdict
internal import RaftWire

extension LeaderTimeline {
    /// Renders the table that `raftctl history` prints, oldest row first.
    ///
    /// A terminal, which has a `width`, gets a row for each outage. A pipe gets a row for each
    /// leader and each gap under one, as does a cluster without outages. `clock` formats a time as a
    /// timestamp.
    func historyTableLines(
        _ paint: TextPainter, _ machines: MachineNames, at now: Instant, width: Int? = nil,
        clock: (EventTime) -> String
    ) -> [String] {
        if width != nil, !outages.isEmpty {
            var table = outageTable(machines, clock: clock)
            table.shortenTimestamps()
            table.removeColumns([["TERM"], ["BACK ON"]], toFit: width)
            return table.lines(paint, width: width)
        }
        guard !tenures.isEmpty else { return ["the peers remember no leader"] }
        var table = leaderTable(machines, at: now, clock: clock)
        if width != nil { table.shortenTimestamps() }
        if outages.isEmpty, !hasService || tenures.count == 1 {
            table.removeColumns(["SERVICE GAP"])
            if tenures.allSatisfy({ $0.gap == nil }) {
                table.removeColumns([["GAP BEFORE"]], toFit: width)
            }
            table.removeColumns([["LED FOR"]], toFit: width)
        } else if leaderlessSince == nil {
            table.removeColumns([["LED FOR", "GAP BEFORE"]], toFit: width)
        }
        return table.lines(paint, width: width)
    }

    private func leaderTable(
        _ machines: MachineNames, at now: Instant, clock: (EventTime) -> String
    ) -> Table {
        let numbers = ["TERM", "LEADER", "LED FOR", "GAP BEFORE", "SERVICE GAP"]
        var table = Table(
            columns: [("SINCE", false)] + numbers.map { ($0, true) } + [("WHY", false)],
            rows: tenures.flatMap { $0.leaderTableRows(machines, at: now, clock: clock) })
        if let since = leaderlessSince {
            let unconfirmedWhy = leaderlessOutage.flatMap { $0.isUnconfirmed ? $0.why : nil }
            table.rows.append([
                "\(clock(since))", "-", .init("nobody", .bad),
                "\((now - since).inWords) so far", "-", .init(leaderlessOutage),
                .init(unconfirmedWhy ?? "no leader now"),
            ])
        }
        return table
    }

    private func outageTable(_ machines: MachineNames, clock: (EventTime) -> String) -> Table {
        var rows = tenures.flatMap { $0.outageTableRows(machines) }
        if let listed = leaderlessOutage {
            let length = Table.Cell(listed.lengthInWords, .bad)
            let why = listed.isUnconfirmed ? listed.why : "\(listed.why); no leader now"
            rows.append((listed.since, [length, "-", "-", .init(why)]))
        }
        var table = Table(
            columns: [
                ("BEGAN", false), ("DOWN FOR", true), ("BACK ON", false), ("TERM", true),
                ("WHY", false),
            ],
            rows: rows.map { since, cells in ["\(clock(since))"] + cells })
        // Peers share a host when somebody is learning Raft, and only they need the term.
        if !machines.hasSharedHosts { table.removeColumns(["TERM"]) }
        return table
    }
}

extension LeaderTimeline.Tenure {
    /// Returns how long this leader has led, counting up to `now` if it still leads.
    func leadershipDuration(at now: Instant) -> Duration { (until ?? EventTime(now)) - since }

    var isWithinOutage: Bool { whyOfEnclosingOutage != nil }

    var electionInWords: String {
        if hasLeaderGivenWay { return LeaseRelease.explanation }
        // Otherwise, each move of a crash loop would read like a planned hand-over.
        if let whyOfEnclosingOutage { return "one of several moves: \(whyOfEnclosingOutage)" }
        return cause?.leaderChangeCauseDescription ?? ""
    }

    private func leadershipCell(at now: Instant) -> Table.Cell {
        switch (beganEarlier, endedEarlier) {
        case (false, false): .init(leadershipDuration(at: now), nil)
        case (true, false): .init(leadershipDuration(at: now), .atLeast)
        case (false, true): .init(leadershipDuration(at: now), .atMost)
        case (true, true): "-"
        }
    }

    /// Returns the row for this tenure, followed by a row for each outage during it.
    fileprivate func leaderTableRows(
        _ machines: MachineNames, at now: Instant, clock: (EventTime) -> String
    ) -> [[Table.Cell]] {
        let term = leadership.term
        let leader = leadership.leader
        let name =
            recordedName ?? (machines.hasSharedHosts ? "\(leader)" : machines.name(of: leader))
        let first: [Table.Cell] = [
            "\(clock(since))", "\(term)", .init(name, until == nil ? .good : .plain),
            leadershipCell(at: now), .init(gap, gapBound),
            .init(outageBefore), .init(outageBefore?.whyWithState ?? electionInWords),
        ]
        return outages.reduce(into: [first]) { rows, gap in
            rows.append([
                "\(clock(gap.since))", "\(term)", "\(name)", "", "", .init(gap),
                "\(gap.whyWithState)",
            ])
        }
    }

    /// Returns a row for each outage that this leader has ended, and one for an election that no
    /// record explains.
    fileprivate func outageTableRows(_ machines: MachineNames) -> [(EventTime, [Table.Cell])] {
        let name = Table.Cell(recordedName ?? machines.name(of: leadership.leader))
        let term: Table.Cell = "\(leadership.term)"
        var rows: [(EventTime, [Table.Cell])] = []
        if outageBefore == nil, !isWithinOutage, !beganEarlier {
            let isStart = cause == ElectionCause.firstStart.rawValue || followsStartupTimeout
            let why = isStart ? "the cluster started" : electionInWords
            rows.append((since, [isStart ? "-" : "unknown", name, term, .init(why)]))
        }
        for listed in [outageBefore].compactMap(\.self) + outages {
            let isDown = listed.state == .down
            let length = Table.Cell(listed.lengthInWords, isDown ? .bad : .plain)
            rows.append(
                (listed.since, [length, isDown ? "-" : name, term, .init(listed.whyWithState)]))
        }
        return rows
    }
}

extension Table {
    /// Leaves only the time of day in the first column, which makes room for the cause.
    ///
    /// Each date gets a line of its own.
    fileprivate mutating func shortenTimestamps() {
        var shortened: [[Cell]] = []
        var lastDay: Substring?
        for row in rows {
            let timestamp = row[0].text
            let day = timestamp.prefix { $0 != "T" }
            if day != lastDay { shortened.append([.init("\(day) (UTC)", .faint)]) }
            lastDay = day
            let time = timestamp.dropFirst(day.count + 1).prefix { $0 != "." }
            shortened.append(["\(time)"] + row.dropFirst())
        }
        rows = shortened
    }
}

extension Table.Cell {
    fileprivate init(_ listed: ListedOutage?) {
        guard let listed, listed.outage.bound != .unknown, !listed.isUnconfirmed else {
            self = "-"
            return
        }
        self.init(listed.lengthInWords)
    }

    /// Creates a cell for a duration, with "at most" or "at least" in front if the duration is only
    /// a bound.
    ///
    /// An unknown duration appears as a hyphen.
    fileprivate init(_ duration: Duration?, _ bound: LeaderTimeline.DurationBound?) {
        let words = bound.map { $0 == .atMost ? "at most " : "at least " } ?? ""
        self.init(duration.map { words + $0.inWords } ?? "-")
    }
}

extension String {
    /// A readable description of this one-word code for the cause of an election or a step-down.
    ///
    /// An unknown code is returned unchanged.
    var leaderChangeCauseDescription: String {
        ElectionCause(rawValue: self)?.description ?? StepDownReason.Kind(rawValue: self)?
            .description ?? printable
    }
}
