internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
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
        let verdict = row.view.verdict
        return machines.map { machine in
            places.first { $0.machine == machine }.map { verdict.cell(of: $0.peer) }
                ?? .init("-", .faint)
        }
    }

    /// A row for each service and a column for each machine; below, the verdicts that tell more.
    func table(_ paint: Paint, width: Int? = nil) -> [String] {
        let cells = rows.map { [Table.Cell($0.service.name)] + self.cells(of: $0) }
        let table = Table(columns: (["SERVICE"] + machines).map { ($0, false) }, rows: cells)
        let verdicts = rows.flatMap { row -> [String] in
            let verdict = row.view.verdict
            // The table shows a drain.
            guard verdict.problems.contains(where: { $0.code != .drained }) else { return [] }
            return verdict.lines(paint, prefix: "\(row.service.name): ")
        }
        return table.lines(paint, width: width)
            + (verdicts.isEmpty ? [] : [""] + verdicts.wrapped(to: width))
    }
}
