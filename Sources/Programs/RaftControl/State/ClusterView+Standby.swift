internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftWire

extension CommandReport {
    /// `warming` or `ready`; `nil` after the answer, and without `--standby`.
    var waiting: Standby? { standby == .answered ? nil : standby }

    /// The state of a standby before its answer, in a word; `nil` if `state` says more.
    var standbyCell: Table.Cell? {
        guard let waiting, state == .idle else { return nil }
        let colour: Colour = reason != nil ? .bad : waiting == .ready ? .plain : .doubtful
        return .init(waiting.rawValue, colour)
    }
}

extension ClusterView {
    /// A warning if the service does not work yet, or if a failover would have to wait for it.
    var withoutStandby: String? {
        guard let leader = agreement.leadership?.leader else { return nil }
        guard report(of: leader)?.command?.waiting != .warming else {
            return "the service does not work yet: its standby on peer \(leader) is warming"
        }
        let others = reports.filter { $0.id != leader }.compactMap { $0.command?.waiting }
        return others.isEmpty || others.contains(.ready) ? nil : "no standby is ready to take over"
    }

    /// A warning if only some of the peers that may lead run with `--standby`.
    var mixedStandbys: String? {
        let with = ids { $0.command?.standby != nil }
        let without = ids { $0.command?.standby == nil && $0.priority != 0 }
        guard !with.isEmpty, !without.isEmpty else { return nil }
        return "only some peers run with --standby: add it on \(without.asPeers), or the service "
            + "starts cold there"
    }
}
