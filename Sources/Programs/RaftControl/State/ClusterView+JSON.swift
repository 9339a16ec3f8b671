internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

extension ClusterView {
    /// The output of `raftctl state --json`.
    var json: String { jsonArray.text + "\n" }

    /// An array with one object per peer.
    ///
    /// The peers are in the order of the cluster file. The field `differsFromMost` appears if a
    /// peer's `cluster.json` differs from that of most peers, and `differsFromHere` if it differs
    /// from this machine's. Each field names the group of settings that differs.
    var jsonArray: JSONWriter.MultilineArray {
        let digests = reports.compactMap(\.configuration)
        let common = (
            safety: digests.map(\.safety).mostFrequent, layout: digests.map(\.layout).mostFrequent
        )
        let here = (safety: configuration?.safety, layout: configuration?.layout)
        return JSONWriter.MultilineArray(peers) { peer, json in
            peer.write(to: &json)
            guard let file = peer.report?.configuration else { return }
            for (other, key) in [(common, "differsFromMost"), (here, "differsFromHere")] {
                guard let difference = file.firstDifferingPart(from: other) else { continue }
                json.write(difference.rawValue, key)
            }
        }
    }
}

extension PeerView {
    fileprivate func write(to json: inout JSONWriter) {
        json.write(id.number, "id")
        json.write("\(peer.address)", "address")
        json.write(report != nil, "reachable")
        if case .unreachable(let reason) = status {
            json.write(reason.description(at: peer.address), "reason")
        }
        report?.print(to: &json)
    }
}

extension JSONWriter {
    /// Writes a duration as whole, non-negative milliseconds, or writes `null` if the duration is
    /// `nil`.
    mutating func write(milliseconds duration: Duration?, _ key: String) {
        write(duration.map { UInt64(max(0, $0.milliseconds)) }, key)
    }
}

extension ConfigurationDigest {
    /// The digests of the safety-critical settings and of the remaining settings in a
    /// `cluster.json`.
    ///
    /// Each is `nil` if it is unknown.
    typealias PartDigests = (safety: String?, layout: String?)

    /// A part of `cluster.json` that has its own digest.
    ///
    /// The raw values appear in the output of `raftctl state --json`.
    enum ClusterFilePart: String {
        /// The peer ids and the timing, on which all peers must agree.
        case safety
        /// The remaining settings, such as addresses and priorities.
        case layout
    }

    /// Compares two cluster files by their digests, and returns the first group of settings that
    /// differs.
    ///
    /// A digest that is `nil` in `other` is not compared. The result is `nil` if no difference is
    /// found.
    func firstDifferingPart(from other: PartDigests) -> ClusterFilePart? {
        if let other = other.safety, other != safety { return .safety }
        if let other = other.layout, other != layout { return .layout }
        return nil
    }
}

extension [String] {
    /// The string that occurs most often, or `nil` if the array is empty.
    ///
    /// In a tie, the string that sorts first wins, so that the result is stable.
    fileprivate var mostFrequent: String? {
        Dictionary(map { ($0, 1) }, uniquingKeysWith: +)
            .max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
    }
}
