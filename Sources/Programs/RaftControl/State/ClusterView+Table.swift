internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftVerdict
internal import RaftWire

extension ClusterView {
    /// Returns the lines that `raftctl state` prints: a table of the peers, followed by the
    /// cluster's health verdict.
    ///
    /// The table tries to fit into 80 characters, so it omits empty columns. The cause of the last
    /// election is printed once below the table. Only a pipe gets a column for it instead, if the
    /// peers report different causes. If `width` is given, no line is wider than that.
    func tableLines(_ paint: TextPainter, width: Int? = nil) -> [String] {
        let verdict = verdict
        let hasCauseColumn = width == nil && haveDifferentCauses
        let columns = StateTableColumn.allColumns(verdict, isTerminal: width != nil)
            .dropLast(hasCauseColumn ? 0 : 1)
            .filter { column in column.hasValue.map { reports.contains(where: $0) } ?? true }
        var table = Table(
            columns: [("ID", true), ("ADDRESS", false)] + columns.map { ($0.title, $0.isNumber) },
            rows: peers.map { $0.stateTableRow(columns, verdict) }, commands: verdict.commandLines)
        table.removeColumns(unremarkableColumns, toFit: width)
        // Only `raftctl history` can distinguish a hand-over after a failure from any other
        // hand-over.
        let history = text(of: .raftctl("history"))
        let hint =
            if verdict.worstFinding(among: [.failedBefore]) != nil {
                "; \(history) has the failures"
            } else if setup == .address,
                electionCauses == [ElectionCause.leadershipTransfer.rawValue]
            {
                "; to see why, run \(history)"
            } else {
                ""
            }
        let reason = hasCauseColumn ? [] : sharedCauseDescription.map { [$0 + hint] } ?? []
        return table.lines(paint, width: width) + [""]
            + (reason + verdict.lines(paint)).wrapped(
                to: width, keepingWhole: table.commands + [history])
    }

    /// The groups of columns that show nothing unusual, beginning with the least useful.
    private var unremarkableColumns: [[String]] {
        func title(_ title: String, ifAllHaveSame value: (StateReport) -> some Hashable) -> [String]
        {
            reports.map(value).distinct.count == 1 ? [title] : []
        }
        let key = title("KEY", ifAllHaveSame: \.key)
        guard leaderReport != nil else { return [key] }
        return [
            key + ["VOTE"],
            title("LEADER", ifAllHaveSame: \.trustedLeader),
        ]
    }
}

/// A column in the table of `raftctl state`.
private struct StateTableColumn: Sendable {
    let title: String
    var isNumber = false
    /// A closure that tests whether a peer's report has a value for this column.
    ///
    /// The column is hidden if no report has one. The closure is `nil` for a column that is always
    /// shown.
    var hasValue: (@Sendable (StateReport) -> Bool)?
    let cell: @Sendable (StateReport) -> Table.Cell

    static func allColumns(_ verdict: Verdict, isTerminal: Bool) -> [Self] {
        let serviceTitle = isTerminal && verdict.view.setup == .address ? "HEALTH" : "COMMAND"
        return [
            Self(title: "ROLE") { peer in
                verdict.problemCell(of: peer.id).map {
                    .init("\(peer.role.rawValue), \($0.text)", $0.colour)
                }
                    ?? .init(peer.role.rawValue, peer.isLeader ? .good : .plain)
            },
            Self(title: "TERM", isNumber: true) { "\($0.term)" },
            Self(title: "LEADER", isNumber: true) { "\($0.trustedLeader?.description ?? "-")" },
            Self(title: "VOTE", isNumber: true) { "\($0.votedFor?.description ?? "-")" },
            Self(title: "LEASE") { $0.holdsLease ? "held" : "-" },
            Self(title: "PRIORITY", isNumber: true, hasValue: { $0.priority != nil }) {
                "\($0.priority?.description ?? "-")"
            },
            Self(title: "LOG", isNumber: true, hasValue: { $0.lastLog != .zero }) {
                "\($0.lastLog.index)/\($0.lastLog.term)"
            },
            Self(title: "COMMIT", isNumber: true, hasValue: { $0.commitIndex != .zero }) {
                "\($0.commitIndex)"
            },
            Self(title: "SNAPSHOT", isNumber: true, hasValue: { $0.store?.snapshotText != nil }) {
                "\($0.store?.snapshotText ?? "-")"
            },
            Self(title: "STORE", hasValue: { $0.store != nil }) { "\($0.store?.text ?? "-")" },
            Self(title: "KEY", hasValue: { $0.key != nil }) { "\($0.key?.printable ?? "-")" },
            Self(title: "FLOATING IP", hasValue: { $0.command?.addresses != nil }) {
                "\($0.command?.heldAddresses ?? "-")"
            },
            Self(title: serviceTitle, hasValue: { $0.command != nil }) {
                .init(verdict.commandColumnText(of: $0), verdict.activityCell(of: $0).colour)
            },
            Self(title: "WHY") { "\(verdict.view.causeDescription(of: $0) ?? "")" },
        ]
    }
}

extension PeerView {
    fileprivate func stateTableRow(_ columns: [StateTableColumn], _ verdict: Verdict) -> [Table
        .Cell]
    {
        let name: [Table.Cell] = ["\(id)", "\(peer.address)"]
        return switch status {
        case .answered(let report): name + columns.map { $0.cell(report) }
        case .unreachable: name + [verdict.statusCell(of: self)]
        }
    }
}

extension Verdict {
    /// Returns the state of a peer's service as text for the `COMMAND` column of `raftctl state`.
    ///
    /// It omits the details of a failure if a finding below the table already gives them.
    fileprivate func commandColumnText(of peer: StateReport) -> String {
        guard var command = peer.command else { return "-" }
        guard !command.isAddressOnly else { return activityCell(of: peer).text }
        let codes = problems.filter { $0.peers.contains(peer.id) }.map(\.code)
        if codes.contains(.cleanupFailed) { command.cleanupFailure = nil }
        let findingHasDetails = codes.contains {
            [.serviceFails, .cannotStart, .networkUnfit].contains($0)
        }
        guard findingHasDetails else { return command.text }
        return command.timeUntilRestart.map { "next try in \($0.inWords)" }
            ?? activityCell(of: peer).text
    }
}

extension StoreReport {
    /// The index of the last log entry that the snapshot covers, as text.
    ///
    /// It is `nil` if there is no snapshot.
    fileprivate var snapshotText: String? { snapshotIndex > .zero ? "\(snapshotIndex)" : nil }

    /// The number of keys in the store and their total size, such as "3 keys, 120 B".
    var text: String {
        let size = bytes < 10_000 ? "\(bytes) B" : "\(bytes / 1_000) kB"
        return "\(pluralized(keys, "key")), \(size)"
    }
}

extension CommandReport {
    /// The service's floating addresses if they are currently assigned to the peer's machine, and
    /// `nil` otherwise.
    var heldAddresses: String? { holdsAddresses ? addresses?.printable : nil }

    /// A description of the service's state for the `COMMAND` column, including the next start
    /// attempt and a failed cleanup.
    fileprivate var text: String {
        let next = timeUntilRestart.map { ", next try in \($0.inWords)" } ?? ""
        return stateDescription + next
            + (cleanupFailure.map { "; the cleanup \($0.printable)" } ?? "")
    }

    private var stateDescription: String {
        let standby = state == .idle ? waitingStandby : nil
        let word = standby?.rawValue ?? state.rawValue
        // The finding below the table quotes the check's output.
        if problem == .exited, failedCheck { return "failed its check" }
        if let problemDescription {
            return problem == .obstructed
                ? "\(word): \(problemDescription)" : problemDescription
        }
        if hasWorkReturned { return "has returned" }
        if mayBeDown { return "may be down, and systemd does not answer" }
        if isSystemdSilent { return "\(word), but systemd does not answer" }
        let showsDuration = standby != nil || state == .running
        return showsDuration ? "\(word) for \(timeInState.inWords)" : word
    }
}
