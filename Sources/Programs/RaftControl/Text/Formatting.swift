internal import RaftCommandLine
internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension LeaderTimeline {
    /// Renders the table that `raftctl history` prints, oldest row first.
    ///
    /// There is a row for each leader's tenure and for each restart of the service, and a final row
    /// if there is no leader now. `clock` formats a time as a timestamp.
    func historyTableLines(
        _ paint: TextPainter, _ machines: MachineNames, at now: Instant, width: Int? = nil,
        clock: (EventTime) -> String
    ) -> [String] {
        guard !tenures.isEmpty else { return ["the peers remember no leader"] }
        let numbers = ["TERM", "LEADER", "LED FOR", "GAP BEFORE", "SERVICE GAP"]
        var table = Table(
            columns: [("SINCE", false)] + numbers.map { ($0, true) } + [("WHY", false)],
            rows: tenures.flatMap { $0.historyTableRows(machines, at: now, clock: clock) })
        if let since = leaderlessSince {
            table.rows.append([
                "\(clock(since))", "-", .init("nobody", .bad),
                .init(now - since, tenures.last?.endBound), "-",
                .init(currentServiceDowntime(at: now), serviceBound), "no leader now",
            ])
        }
        let gaps =
            tenures.map { $0.downtimeBeforeServiceStart(at: now) } + [
                currentServiceDowntime(at: now)
            ]
        if gaps.allSatisfy({ $0 == nil }), tenures.allSatisfy(\.outagesWithinTenure.isEmpty) {
            table.removeColumns(["SERVICE GAP"])
            if tenures.allSatisfy({ $0.gap == nil }) {
                table.removeColumns([["GAP BEFORE"]], toFit: width)
            }
        } else if leaderlessSince == nil {
            table.removeColumns([["LED FOR", "GAP BEFORE"]], toFit: width)
        }
        return table.lines(paint, width: width)
    }

    /// Returns the output of `raftctl history --json`, which is an array with an object for each
    /// leader's tenure.
    func historyJSON(
        of configuration: ClusterConfiguration, at now: Instant, clock: (EventTime) -> String
    ) -> String {
        JSONWriter.multilineArray(tenures) { tenure, json in
            let leader = tenure.leadership.leader
            json.write(tenure.leadership.term.number, "term")
            json.write(leader.number, "leader")
            json.write(configuration.peer(leader)?.address.description, "address")
            json.write(clock(tenure.since), "since")
            if tenure.beganEarlier { json.write(true, "beganEarlier") }
            json.write(milliseconds: tenure.leadershipDuration(at: now), "ledMilliseconds")
            json.write(tenure.until != nil, "isOver")
            json.write(milliseconds: tenure.gap, "nobodyBeforeMilliseconds")
            if let bound = tenure.gapBound { json.write(bound.rawValue, "nobodyBeforeIs") }
            if let gap = tenure.downtimeBeforeServiceStart(at: now) {
                json.write(milliseconds: gap, "noServiceBeforeMilliseconds")
                if tenure.isServiceEndFailedCheck { json.write(true, "fromFailedCheck") }
                if let bound = tenure.serviceBound {
                    json.write(bound.rawValue, "noServiceBeforeIs")
                }
            }
            json.write(tenure.cause, "cause")
            if tenure.hasLeaderGivenWay { json.write(true, "gaveWay") }
            json.write(tenure.reportingPeers.map(\.number), "rememberedBy")
            if let reason = tenure.explanation(MachineNames(configuration)) {
                json.write(reason, "why")
            }
            guard !tenure.outagesWithinTenure.isEmpty else { return }
            json.writeList(of: tenure.outagesWithinTenure, "gaps") {
                $0.write(to: &$1, at: now, clock: clock)
            }
        }
    }
}

extension LeaderTimeline.Tenure {
    /// Returns how long this leader has led, counting up to `now` if it still leads.
    fileprivate func leadershipDuration(at now: Instant) -> Duration {
        (until ?? EventTime(now)) - since
    }

    /// Explains the gap before this tenure, or returns `nil` if only the election's cause is known.
    fileprivate func explanation(_ machines: MachineNames) -> String? {
        if hasLeaderGivenWay { return LeaseRelease.explanation }
        let handOver = precedingHandOver?.description(machines)
        guard let failure = outages.first(where: continuesEarlierOutage)?.causeInWords else {
            return handOver
        }
        let election = handOver ?? cause?.leaderChangeCauseDescription ?? "the leader changed"
        return "\(election); then \(failure) on \(machines.name(of: leadership.leader))"
    }

    /// Returns the table row for this tenure, followed by a row for each restart of the service
    /// during it.
    fileprivate func historyTableRows(
        _ machines: MachineNames, at now: Instant, clock: (EventTime) -> String
    )
        -> [[Table.Cell]]
    {
        let term = leadership.term
        let leader = leadership.leader
        let name = machines.hasSharedHosts ? "\(leader)" : machines.name(of: leader)
        let fromCheck = "; the gap counts from the first failed check"
        let reason =
            explanation(machines) ?? cause?.leaderChangeCauseDescription ?? ""
        let downtime = downtimeBeforeServiceStart(at: now)
        let isStillDown = until == nil && openOutage.map(continuesEarlierOutage) == true
        let first: [Table.Cell] = [
            "\(clock(since))", "\(term)", .init(name, until == nil ? .good : .plain),
            .init(leadershipDuration(at: now), beganEarlier ? .atLeast : nil), .init(gap, gapBound),
            .init(downtime, serviceBound),
            .init(
                reason + (isServiceEndFailedCheck && downtime != nil ? fromCheck : "")
                    + (isStillDown ? "; it is still down" : "")),
        ]
        return outagesWithinTenure.reduce(into: [first]) { rows, gap in
            let why =
                (gap.causeInWords ?? "") + (gap.isFromFailedCheck ? fromCheck : "")
                + (gap.until == nil ? "; it is still down" : "")
            let length = Table.Cell(gap.length(at: now).inWords)
            rows.append(["\(clock(gap.since))", "\(term)", "\(name)", "", "", length, "\(why)"])
        }
    }
}

extension Table.Cell {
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
