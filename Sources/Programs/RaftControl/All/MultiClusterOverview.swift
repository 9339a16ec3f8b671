internal import RaftControlKit
internal import RaftJSON
internal import RaftClient
internal import RaftVerdict

/// A grid that shows what each machine does for each cluster, for `raftctl state --all` and the
/// start page of `raftctl serve --all`.
struct MultiClusterOverview {
    /// One cluster in the grid, with the state that its peers have reported.
    struct Row {
        let cluster: ClusterDirectory.LoadedCluster
        let view: ClusterView

        /// The cluster's peers, each paired with its machine's name in lower case.
        fileprivate var peersWithMachines: [(machine: String, peer: PeerView)] {
            let machines = MachineNames(cluster.configuration)
            return view.peers.map { (machines.name(of: $0.id).lowercased(), $0) }
        }
    }

    let rows: [Row]

    /// A JSON object that maps each cluster's name to the output of `raftctl state --json` for that
    /// cluster.
    var json: String {
        JSONWriter.multilineObject(rows.map { ($0.cluster.name, $0.view.jsonArray) })
    }

    /// The machines of all clusters, in the order in which the cluster files first mention them.
    var machines: [String] { rows.flatMap(\.peersWithMachines).map(\.machine).distinct }

    /// Returns the table cells for one cluster, which show each machine's role in it.
    ///
    /// The cells are in the order of `machines`.
    func cells(of row: Row) -> [Table.Cell] {
        let peers = row.peersWithMachines
        let verdict = row.view.verdict
        return machines.map { machine in
            peers.first { $0.machine == machine }.map { verdict.statusCell(of: $0.peer) }
                ?? .init("-", .faint)
        }
    }

    /// Returns the lines of a table with a row for each cluster and a column for each machine.
    ///
    /// The health verdict of each cluster that has a problem follows below the table.
    func tableLines(_ paint: TextPainter, width: Int? = nil) -> [String] {
        let cells = rows.map { [Table.Cell($0.cluster.name)] + self.cells(of: $0) }
        let table = Table(columns: (["SERVICE"] + machines).map { ($0, false) }, rows: cells)
        let verdicts = rows.flatMap { row -> [String] in
            let verdict = row.view.verdict
            // A drain needs no extra line, because the table already shows it.
            guard verdict.problems.contains(where: { $0.code != .drained }) else { return [] }
            return verdict.lines(paint, prefix: "\(row.cluster.name): ")
        }
        let commands = rows.flatMap(\.view.verdict.commandLines)
        return table.lines(paint, width: width)
            + (verdicts.isEmpty ? [] : [""] + verdicts.wrapped(to: width, keepingWhole: commands))
    }
}
