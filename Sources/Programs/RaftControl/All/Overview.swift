internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

/// What runs where: the views of several clusters, by machine.
struct Overview {
    struct Row {
        let service: Services.Service
        let view: ClusterView

        /// Its peers, each with the name of its machine.
        fileprivate var places: [(machine: String, peer: PeerView)] {
            let machines = Machines(service.configuration)
            return view.peers.map { (machines.name(of: $0.id).lowercased(), $0) }
        }
    }

    let rows: [Row]

    /// An object with each cluster's name, and what `raftctl state --json` prints for it.
    var json: String {
        let fields = rows.map { "\($0.service.name.quoted): \($0.view.json.dropLast())" }
        return "{\n\(fields.joined(separator: ",\n"))\n}\n"
    }

    /// The machines of all services, in the order in which the files first name them.
    var machines: [String] {
        var machines: [String] = []
        for place in rows.flatMap(\.places) where !machines.contains(place.machine) {
            machines.append(place.machine)
        }
        return machines
    }

    /// What each of the ``machines`` does for a service.
    func cells(of row: Row) -> [Table.Cell] {
        let places = row.places
        return machines.map { machine in
            places.first { $0.machine == machine }?.peer.summary ?? .init("-", .faint)
        }
    }

    /// A row for each service and a column for each machine; below, the verdicts that tell more.
    func table(_ paint: Paint) -> [String] {
        let cells = rows.map { [Table.Cell($0.service.name)] + self.cells(of: $0) }
        let table = Table(columns: (["SERVICE"] + machines).map { ($0, false) }, rows: cells)
        let verdicts = rows.filter(\.view.hasTrouble).map { row in
            paint("\(row.service.name): \(row.view.verdict)", row.view.isHealthy ? .doubtful : .bad)
        }
        return table.lines(paint) + (verdicts.isEmpty ? [] : [""] + verdicts)
    }
}

extension ClusterView {
    /// Whether anything is wrong, apart from a drain, which the table shows.
    fileprivate var hasTrouble: Bool { changingReports { $0.isDrained = false }.tone != .good }
}

extension PeerView {
    /// What the peer does for its service, in a word or two.
    var summary: Table.Cell {
        guard let report else { return .init("unreachable", .bad) }
        let role = report.roleCell
        guard role.text != report.role.rawValue else { return report.activity }
        // The role is followed by a comma and a condition, such as "drained".
        let condition = String(role.text.dropFirst(report.role.rawValue.count + 2))
        let isIdle = !report.isLeader && report.activity.colour == .faint
        return .init(isIdle ? condition : "\(report.activity.text), \(condition)", role.colour)
    }
}

extension StateReport {
    fileprivate var activity: Table.Cell {
        if priority == 0 { return .init("witness", .faint) }
        guard let command else { return .init(role.rawValue, isLeader ? .good : .faint) }
        if command.cleanup != nil { return .init("clean-up failed", .bad) }
        if command.keepsFailing != nil { return .init("keeps failing", .bad) }
        if let standby = command.standbyCell { return standby }
        let word = command.state.rawValue
        return switch command.state {
        case .idle: .init(word, command.reason == nil ? .faint : .bad)
        case .backingOff where !isLeader: .init("idle", .faint)
        case .running: .init(word, command.reason == nil ? .good : .bad)
        case .starting, .stopping: .init(word, .doubtful)
        case .backingOff, .cannotStart, .failingCheck: .init(word, .bad)
        }
    }
}
