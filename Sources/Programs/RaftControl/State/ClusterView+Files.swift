internal import Raft
internal import RaftClient
internal import RaftWire

extension ClusterView {
    /// Whether the peers and this machine agree on the part of the configuration that safety rests
    /// on.
    var isOfOneFile: Bool { dissenters.isEmpty && differenceHere != .safety }

    /// Sentences about the peers, or this machine, whose `cluster.json` differs from that of most
    /// peers.
    var differentFiles: [String] { [differentPeers, differentHere].compactMap(\.self) }

    private var differentPeers: String? {
        let serious =
            "other ids or timing in cluster.json than the others: give all peers the same file"
        let harmless = "a different cluster.json, but the same ids and timing"
        return dissenters.sentence("has", "have", serious)
            ?? peers(thatDifferIn: .layout).sentence("has", "have", harmless)
    }

    private var differentHere: String? {
        let outcome = "this machine's cluster.json differs from the peers'"
        return switch differenceHere {
        case .safety: "\(outcome) in ids or timing: copy theirs, or reload them if this one is new"
        case .layout: "\(outcome), but not in ids or timing"
        case nil: nil
        }
    }

    /// The peers whose ids or timing differ from what most peers have.
    private var dissenters: [NodeID] { peers(thatDifferIn: .safety) }

    private func peers(thatDifferIn part: ConfigurationDigest.Part) -> [NodeID] {
        let common = commonFile
        return ids { $0.configuration?.difference(from: common) == part }
    }

    /// How this machine's file differs from that of most peers.
    private var differenceHere: ConfigurationDigest.Part? {
        configuration?.difference(from: commonFile)
    }

    /// The parts of the file as most peers have them.
    var commonFile: ConfigurationDigest.Parts {
        let digests = reports.compactMap(\.configuration)
        return (digests.map(\.safety).mostFrequent, digests.map(\.layout).mostFrequent)
    }
}

extension ConfigurationDigest {
    /// The digests of the two parts of a `cluster.json`, as far as they are known.
    typealias Parts = (safety: String?, layout: String?)

    /// The names are those of the JSON.
    enum Part: String {
        /// The ids and the timing.
        case safety
        /// The rest, such as addresses and priorities.
        case layout
    }

    /// The first part in which the file differs from another one, as far as that is known.
    func difference(from other: Parts) -> Part? {
        if let other = other.safety, other != safety { return .safety }
        if let other = other.layout, other != layout { return .layout }
        return nil
    }
}

extension [String] {
    /// The most frequent text; if there are several, always the same one.
    fileprivate var mostFrequent: String? {
        Dictionary(map { ($0, 1) }, uniquingKeysWith: +)
            .max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
    }
}
