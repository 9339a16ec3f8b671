internal import RaftCommandLine
internal import Raft
internal import RaftClient

// What the page lists as wrong, each with the next step.
extension ClusterView {
    /// The machines that do not answer, and then the findings of the verdict.
    func remarks(_ machines: Machines) -> [Headline.Remark] {
        var reasons: [UnreachableReason] = []
        for case .unreachable(let reason) in peers.map(\.status) where !reasons.contains(reason) {
            reasons.append(reason)
        }
        let found = findings.filter(\.isSummarized).map {
            Headline.Remark(cause: $0.cause, remedy: $0.remedy, tone: $0.severity.tone)
        }
        return reasons.map { $0.remark(about: ids($0), machines) } + found
            + [fullStore].compactMap { $0.map { .init(cause: $0, tone: .warning) } }
    }
}

extension UnreachableReason {
    fileprivate func remark(about ids: [NodeID], _ machines: Machines) -> Headline.Remark {
        let names = machines.list(ids, "and")
        let silence = "\(names) \(ids.count == 1 ? "does" : "do") not answer"
        return switch self {
        case .refused:
            .init(
                cause: "raftd does not run on \(names)",
                remedy: "read in its log why it ended, and start it", tone: .warning)
        case .noAnswer, .noRoute:
            .init(
                cause: silence, remedy: "check the power, the network and the firewall there",
                tone: .warning)
        case .unknownHost, .unresolved, .unsigned, .otherPeer, .endless:
            .init(cause: silence, remedy: description.printable, tone: .warning)
        }
    }
}

extension Finding.Severity {
    fileprivate var tone: Tone {
        switch self {
        case .advice: .unknown
        case .warning, .fault: .warning
        case .outage: .bad
        }
    }
}

extension Colour {
    var tone: Tone {
        switch self {
        case .plain, .faint: .unknown
        case .good: .good
        case .doubtful: .warning
        case .bad: .bad
        }
    }
}
