internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

extension ClusterView {
    /// The table of the peers, and the verdict below it, a line each.
    ///
    /// To fit into 80 columns if possible, it omits empty columns. A reason that all peers share
    /// appears once, below the table.
    func table(_ paint: Paint) -> [String] {
        // The last column is for reasons that differ.
        let columns = StateColumn.all.dropLast(sharedCause == nil ? 0 : 1).filter { column in
            column.isTold.map { reports.contains(where: $0) } ?? true
        }
        let table = Table(
            columns: [("ID", true), ("ADDRESS", false)] + columns.map { ($0.title, $0.isNumber) },
            rows: peers.map { $0.row(columns) })
        let reason = sharedCause.map { ["elected because \($0)"] } ?? []
        let colour: Colour = isSound ? .good : isHealthy ? .doubtful : .bad
        return table.lines(paint) + [""] + reason + [paint(verdict, colour)]
    }

    /// The reason for the last change of leader, if all peers that give one give the same.
    private var sharedCause: String? {
        let causes = Set(reports.compactMap(\.cause))
        guard causes.count == 1, agreement.leadership != nil else { return nil }
        return causes.first.flatMap(ElectionCause.init)?.description
    }
}

/// A column in the table of `raftctl state`.
private struct StateColumn: Sendable {
    let title: String
    var isNumber = false
    /// Whether a peer has something to show here; `nil` for a column that is always there.
    var isTold: (@Sendable (StateReport) -> Bool)?
    let cell: @Sendable (StateReport) -> Table.Cell

    static let all = [
        Self(title: "ROLE") { $0.roleCell },
        Self(title: "TERM", isNumber: true) { "\($0.term)" },
        Self(title: "LEADER", isNumber: true) { "\($0.leader?.description ?? "-")" },
        Self(title: "VOTE", isNumber: true) { "\($0.votedFor?.description ?? "-")" },
        Self(title: "LEASE") { $0.holdsLease ? "held" : "-" },
        Self(title: "PRIORITY", isNumber: true, isTold: { $0.priority != nil }) {
            "\($0.priority?.description ?? "-")"
        },
        Self(title: "LOG", isNumber: true, isTold: { $0.lastLog != .zero }) {
            "\($0.lastLog.index)/\($0.lastLog.term)"
        },
        Self(title: "COMMIT", isNumber: true, isTold: { $0.commitIndex != .zero }) {
            "\($0.commitIndex)"
        },
        Self(title: "SNAPSHOT", isNumber: true, isTold: { $0.store?.snapshotText != nil }) {
            "\($0.store?.snapshotText ?? "-")"
        },
        Self(title: "STORE", isTold: { $0.store != nil }) { "\($0.store?.text ?? "-")" },
        Self(title: "KEY", isTold: { $0.key != nil }) { "\($0.key?.printable ?? "-")" },
        Self(title: "FLOATING IP", isTold: { $0.command?.addresses != nil }) {
            "\($0.command.flatMap { $0.holdsAddresses ? $0.addresses?.printable : nil } ?? "-")"
        },
        Self(title: "COMMAND", isTold: { $0.command != nil }) { $0.command?.cell ?? "-" },
        Self(title: "WHY", isTold: { $0.cause != nil }) { "\($0.cause?.causeInWords ?? "")" },
    ]
}

extension PeerView {
    fileprivate func row(_ columns: [StateColumn]) -> [Table.Cell] {
        let name: [Table.Cell] = ["\(id)", "\(peer.address)"]
        return switch status {
        case .answered(let report): name + columns.map { $0.cell(report) }
        case .unreachable(let reason): name + [.init("unreachable", .bad), "\(reason)"]
        }
    }
}

extension StateReport {
    /// The role, and whether the peer may not vote, has a bad disk, catches up or is drained.
    var roleCell: Table.Cell {
        if let diskFault { return .init("\(role.rawValue), \(diskFault.label)", .bad) }
        if !members.isEmpty, !members.contains(id) { return .init("no member", .doubtful) }
        if mayVote == false { return .init("\(role.rawValue), no vote yet", .doubtful) }
        if isDiskHung { return .init("\(role.rawValue), disk hung", .bad) }
        if isDiskFull { return .init("\(role.rawValue), disk full", .bad) }
        if catchUp != nil { return .init("\(role.rawValue), catching up", .doubtful) }
        if isDrained { return .init("\(role.rawValue), drained", .doubtful) }
        return .init(role.rawValue, role.colour)
    }
}

extension StoreReport {
    /// The last entry that the snapshot replaces; `nil` if there is no snapshot.
    fileprivate var snapshotText: String? { snapshotIndex > .zero ? "\(snapshotIndex)" : nil }

    /// The number of keys, and their size.
    var text: String {
        let size = bytes < 10_000 ? "\(bytes) B" : "\(bytes / 1_000) kB"
        return "\(counted(keys, "key")), \(size)"
    }
}

extension CommandReport {
    private var text: String {
        reason.map { "\(state.rawValue): \($0.printable)" } ?? state.rawValue
    }

    fileprivate var cell: Table.Cell {
        guard let cleanup else { return cellOfRun }
        return .init("\(cellOfRun.text); the clean-up \(cleanup.printable)", .bad)
    }

    private var cellOfRun: Table.Cell {
        if let word = standbyCell {
            let detail =
                reason.map { ": \($0.printable)\(nextTryInWords)" } ?? " for \(since.inWords)"
            return .init(word.text + detail, word.colour)
        }
        if reason == nil, let keepsFailing { return .init(keepsFailing, .bad) }
        return switch state {
        case .idle: .init(text, reason == nil ? .faint : .bad)
        case .starting, .stopping: .init(text, reason == nil ? .doubtful : .bad)
        case .running:
            reason == nil ? .init("running for \(since.inWords)", .good) : .init(text, .bad)
        case .backingOff, .cannotStart, .failingCheck: .init(trouble ?? state.rawValue, .bad)
        }
    }
}

extension StateReport.Role {
    fileprivate var colour: Colour {
        switch self {
        case .follower: .plain
        case .candidate: .doubtful
        case .leader: .good
        }
    }
}

extension DiskFault {
    /// The words in a peer's row.
    var label: String {
        switch self {
        case .readOnly: "disk read-only"
        case .unwritable: "cannot write"
        case .rewritten: "files rewritten"
        case .damaged: "log damaged"
        }
    }
}

extension CommandReport {
    /// The state of a standby before its answer, in a word; `nil` if `state` says more.
    var standbyCell: Table.Cell? {
        guard let waiting, state == .idle else { return nil }
        let colour: Colour = reason != nil ? .bad : waiting == .ready ? .plain : .doubtful
        return .init(waiting.rawValue, colour)
    }
}
