internal import RaftCommandLine
internal import RaftControlKit
internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

/// The colour in which the web page shows a status.
///
/// The raw values appear in the JSON that the page receives.
enum StatusTone: String {
    case good, warning, bad
    /// The neutral colour, for a status that is neither good nor bad, or is about to change.
    case unknown
}

extension Colour {
    /// The colour on the web page that corresponds to this terminal colour.
    var tone: StatusTone {
        switch self {
        case .plain, .faint: .unknown
        case .good: .good
        case .doubtful: .warning
        case .bad: .bad
        }
    }
}

extension Finding.Severity {
    /// The colour for this severity, both in the terminal and on the web page.
    ///
    /// Red is reserved for a service that is down or may be running twice.
    var colour: Colour {
        switch self {
        case .advice: .plain
        case .warning, .fault: .doubtful
        case .outage: .bad
        }
    }

    var mark: Checklist.Mark { self >= .fault ? .bad : .doubtful }
}

extension Verdict {
    var colour: Colour { severity == .advice ? .good : severity.colour }

    /// The findings that are warnings or worse, as opposed to mere advice.
    var problems: [Finding] { findings.filter { $0.severity > .advice } }

    /// Returns one coloured line for each problem and for a failback, followed by a line with the
    /// summary.
    func lines(_ paint: TextPainter, prefix: String = "") -> [String] {
        (problems + findings.filter { [.failbackDue, .failbackBlocked].contains($0.code) }).map {
            paint("\($0.severity.mark.rawValue) \(prefix)\(text(of: $0))", $0.severity.colour)
        }
            + [paint(prefix + summary, colour)]
    }

    /// The output of `raftctl check --json`.
    ///
    /// The field `unfinishedTests` is present only if there is such a test.
    func json(unfinishedTests: [UnfinishedTest]) -> String {
        let list = JSONWriter.MultilineArray(findings) { finding, json in
            json.write(finding.code.rawValue, "code")
            json.write("\(finding.severity)", "severity")
            json.write(finding.peers.map(\.number), "peers")
            json.write(text(of: finding), "text")
        }
        let tests = JSONWriter.MultilineArray(unfinishedTests) { test, json in
            json.write(test.kind.rawValue, "test")
            json.write(test.peers.map(\.number), "peers")
            json.write(test.text(view.machines), "text")
        }
        return JSONWriter.objectText { json in
            json.write(passesCheck, "ok")
            json.write(list, "findings")
            if !unfinishedTests.isEmpty { json.write(tests, "unfinishedTests") }
        }
    }

    /// An explanation of why the store cannot commit any entry, if disk problems are the cause.
    ///
    /// It is `nil` if the store is not stalled, or is stalled for another reason.
    var storeStallExplanation: String? {
        guard let stall = worstFinding(among: [.storeStalled]),
            let disk = worstFinding(among: Finding.Code.diskFaults)
        else { return nil }
        return "\(sentence(for: stall).cause), and \(text(of: disk))"
    }
}

// These methods turn the findings about one peer into cells for its row in a table.
extension Verdict {
    /// Returns a table cell with the label of a peer's most severe finding.
    ///
    /// Only findings for whose label `text` returns a value count. The result is `nil` if there is
    /// none.
    private func worstFindingCell(about id: NodeID, _ text: (Finding.Label) -> String?) -> Table
        .Cell?
    {
        for finding in allFindings where finding.peers.contains(id) {
            if let text = finding.code.label.flatMap(text) {
                return .init(text, finding.severity.colour)
            }
        }
        return nil
    }

    /// Returns a table cell that names a peer's problem, such as "disk full".
    ///
    /// The result is `nil` if the peer is a fully working member.
    func problemCell(of id: NodeID) -> Table.Cell? {
        let isNonMember = view.report(of: id) != nil && !view.members.contains(id)
        guard !isNonMember else { return .init("no member", .doubtful) }
        return worstFindingCell(about: id) {
            if case .condition(let text) = $0 { text } else { nil }
        }
    }

    /// Returns a table cell that says in a word or two what a peer is doing for the service, such
    /// as "running" or "witness".
    func activityCell(of peer: StateReport) -> Table.Cell {
        let failure = worstFindingCell(about: peer.id) {
            if case .failure(let text) = $0 { text } else { nil }
        }
        if let failure {
            return peer.command?.isServerFailing == true
                ? .init("check fails", failure.colour) : failure
        }
        if peer.priority == 0 { return .init("witness", .faint) }
        let absence = worstFinding(
            among: [.leaderLacksCommand, .leaderWarming, .serviceNotRunning], about: peer.id)
        let usualColour: Colour = peer.id == view.leaderReport?.id ? .good : .faint
        let colour = absence?.severity.colour ?? usualColour
        guard let command = peer.command else { return .init(peer.role.rawValue, colour) }
        if command.isAddressOnly { return .init(command.check?.label ?? "not checked", colour) }
        if command.mayBeDown { return .init("may be down", colour) }
        let isIdle = command.state == .idle || command.state == .backingOff
        let idleText = command.waitingStandby?.rawValue ?? "idle"
        return .init(isIdle ? idleText : command.state.rawValue, colour)
    }

    /// Returns a table cell that combines a peer's activity with any problem that it has, such as
    /// "running, disk full".
    func statusCell(of peer: PeerView) -> Table.Cell {
        let activity = peer.report.map(activityCell)
        let condition = problemCell(of: peer.id)
        guard let activity, let condition, activity.colour != .faint else {
            return condition ?? activity ?? "-"
        }
        return .init(
            "\(activity.text), \(condition.text)", activity.colour == .bad ? .bad : condition.colour
        )
    }
}

extension CommandReport.CheckState {
    fileprivate var label: String {
        switch self {
        case .pending: "not checked yet"
        case .passing: "check passes"
        case .failing: "check fails"
        case .off: "check is off"
        }
    }
}
