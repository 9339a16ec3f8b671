internal import RaftCommandLine
internal import Raft
package import RaftWire

// Whether the peers and this machine use the same `cluster.json`.
extension ClusterView {
    var fileFindings: [Finding] {
        refusals + [differentPeers, differentHere, restarts, mixedBootstrap].compactMap(\.self)
    }

    /// The peers that have refused a reload, and may fail at their next start; one finding a reason.
    package var refusals: [Finding] {
        Set(reports.compactMap(\.refusal)).sorted().compactMap { reason in
            ids { $0.refusal == reason }.finding(
                .fault, "has", "have",
                "refused a reload" + (reason.isEmpty ? "" : " (\(reason.printable))"),
                remedy: "correct the file, and reload")
        }
    }

    private var restarts: Finding? {
        guard let keys = reports.compactMap(\.restartKeys).first else { return nil }
        return ids { $0.restartKeys != nil }.finding(
            .warning, "needs", "need", "a restart to use the reloaded \(keys.printable)")
    }

    private var differentPeers: Finding? {
        peers(thatDifferIn: .safety).finding(
            .outage, "has", "have", "other ids or timing in cluster.json than the others",
            remedy: "give all peers the same file")
            ?? peers(thatDifferIn: .layout).finding(
                .warning, "has", "have", "a different cluster.json, but the same ids and timing")
    }

    private var differentHere: Finding? {
        let cause = "this machine's cluster.json differs from the peers'"
        return switch configuration?.difference(from: commonFile) {
        case .safety:
            Finding(
                .outage, [], "\(cause) in ids or timing",
                remedy: "copy theirs, or reload them if this one is new")
        case .layout: Finding(.warning, [], "\(cause), but not in ids or timing")
        case nil: nil
        }
    }

    /// The advice if only some files have `"bootstrap": false`.
    private var mixedBootstrap: Finding? {
        let lacking = ids(where: \.mayBootstrap)
        guard mayBootstrap ? lacking.count < reports.count : !lacking.isEmpty else { return nil }
        let owners = [lacking.isEmpty ? nil : lacking.asPeers, mayBootstrap ? "this machine" : nil]
        return Finding(
            .advice, lacking,
            "\"bootstrap\": false prevents a second cluster only if every file has it",
            remedy: "add it to the cluster.json of "
                + "\(owners.compactMap(\.self).joined(separator: " and of ")), and reload")
    }

    private func peers(thatDifferIn part: ConfigurationDigest.Part) -> [NodeID] {
        let common = commonFile
        return ids { $0.configuration?.difference(from: common) == part }
    }

    /// The parts of the file as most peers have them.
    package var commonFile: ConfigurationDigest.Parts {
        let digests = reports.compactMap(\.configuration)
        return (digests.map(\.safety).mostFrequent, digests.map(\.layout).mostFrequent)
    }
}

extension ConfigurationDigest {
    /// The digests of the two parts of a `cluster.json`, as far as they are known.
    package typealias Parts = (safety: String?, layout: String?)

    /// The names are those of the JSON.
    package enum Part: String {
        /// The ids and the timing.
        case safety
        /// The rest, such as addresses and priorities.
        case layout
    }

    /// The first part in which the file differs from another one, as far as that is known.
    package func difference(from other: Parts) -> Part? {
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
