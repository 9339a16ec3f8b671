internal import CommandLine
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
        var table = Table(
            columns: [.init(title: "ID", isNumber: true), .init(title: "ADDRESS")]
                + columns.map { .init(title: $0.title, isNumber: $0.isNumber) })
        table.rows = peers.map { $0.row(columns) }
        let reason = sharedCause.map { ["elected because \($0)"] } ?? []
        return table.lines(paint) + [""] + reason
            + [paint(verdict, isHealthy ? .good : .bad)]
    }

    /// The reason for the last change of leader, if all peers that give one give the same.
    private var sharedCause: String? {
        let causes = Set(reports.compactMap(\.cause))
        guard causes.count == 1, agreement.leadership != nil, let cause = causes.first,
            ElectionCause(rawValue: cause) != nil
        else { return nil }
        return Cause.inWords(cause)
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
        Self(title: "TERM", isNumber: true) { .init(text: "\($0.term)") },
        Self(title: "LEADER", isNumber: true) { .init(text: $0.leader?.description ?? "-") },
        Self(title: "VOTE", isNumber: true) { .init(text: $0.votedFor?.description ?? "-") },
        Self(title: "LEASE") { .init(text: $0.holdsLease ? "held" : "-") },
        Self(title: "PRIORITY", isNumber: true, isTold: { $0.priority != nil }) {
            .init(text: $0.priority.map { "\($0)" } ?? "-")
        },
        Self(title: "LOG", isNumber: true, isTold: { $0.lastLog != .zero }) {
            .init(text: "\($0.lastLog.index)/\($0.lastLog.term)")
        },
        Self(title: "COMMIT", isNumber: true, isTold: { $0.commitIndex != .zero }) {
            .init(text: "\($0.commitIndex)")
        },
        Self(title: "SNAPSHOT", isNumber: true, isTold: { $0.store?.snapshotText != nil }) {
            .init(text: $0.store?.snapshotText ?? "-")
        },
        Self(title: "STORE", isTold: { $0.store != nil }) { .init(text: $0.store?.text ?? "-") },
        Self(title: "KEY", isTold: { $0.key != nil }) { .init(text: $0.key?.printable ?? "-") },
        Self(title: "COMMAND", isTold: { $0.command != nil }) {
            $0.command?.cell ?? .init(text: "-")
        },
        Self(title: "WHY", isTold: { $0.cause != nil }) { .init(text: Cause.inWords($0.cause)) },
    ]
}

extension PeerView {
    fileprivate func row(_ columns: [StateColumn]) -> [Table.Cell] {
        let name = [Table.Cell(text: "\(id)"), .init(text: "\(peer.address)")]
        return switch status {
        case .answered(let report): name + columns.map { $0.cell(report) }
        case .unreachable(let reason):
            name + [.init(text: "unreachable", colour: .bad), .init(text: "\(reason)")]
        }
    }
}

extension StateReport {
    /// The role, and whether the peer may not vote, has a full disk or is drained.
    fileprivate var roleCell: Table.Cell {
        if mayVote == false {
            return .init(text: "\(role.rawValue), no vote yet", colour: .doubtful)
        }
        if isDiskFull { return .init(text: "\(role.rawValue), disk full", colour: .bad) }
        if isDrained { return .init(text: "\(role.rawValue), drained", colour: .doubtful) }
        return .init(text: role.rawValue, colour: role.colour)
    }
}

extension StoreReport {
    /// The last entry that the snapshot replaces; `nil` if there is no snapshot.
    fileprivate var snapshotText: String? { snapshotIndex > .zero ? "\(snapshotIndex)" : nil }

    /// The number of keys, and their size.
    var text: String {
        let size = bytes < 10_000 ? "\(bytes) B" : "\(bytes / 1_000) kB"
        return "\(keys) key\(keys == 1 ? "" : "s"), \(size)"
    }
}

extension CommandReport {
    /// The reason why the command does not do its work, or does not end; `nil` if there is none.
    var trouble: String? {
        switch state {
        case .idle, .starting, .running, .stopping: reason?.printable
        case .backingOff: "\(ends)\(reason.map { ", \($0.printable)" } ?? "")\(next)"
        case .cannotStart: "cannot start: \((reason ?? "unknown reason").printable)\(next)"
        case .failingCheck: "fails its check" + (reason.map { ": \($0.printable)" } ?? "")
        }
    }

    private var text: String {
        reason.map { "\(state.rawValue): \($0.printable)" } ?? state.rawValue
    }

    fileprivate var cell: Table.Cell {
        switch state {
        case .idle: .init(text: text, colour: reason == nil ? .faint : .bad)
        case .starting, .stopping: .init(text: text, colour: reason == nil ? .doubtful : .bad)
        case .running:
            reason == nil
                ? .init(text: "running for \(since.inWords)", colour: .good)
                : .init(text: text, colour: .bad)
        case .backingOff, .cannotStart, .failingCheck:
            .init(text: trouble ?? state.rawValue, colour: .bad)
        }
    }

    private var ends: String {
        guard let lastStatus else { return "exited" }
        return exits > 1
            ? "exited \(exits) times (status \(lastStatus))" : "exited with status \(lastStatus)"
    }

    private var next: String { nextTry.map { ", next try in \($0.inWords)" } ?? "" }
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
