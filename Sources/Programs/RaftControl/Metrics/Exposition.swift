internal import Raft
internal import RaftVerdict

/// The merged metrics of several peers in the Prometheus text format, grouped by metric.
struct Exposition {
    private struct Family {
        let name: String
        var comments: [String] = []
        /// The series and their values, each series once.
        var samples: [(series: Substring, line: String)] = []
    }

    private var families: [Family] = []

    /// Adds the complete text of one peer.
    mutating func add(_ text: String) {
        var current = ""
        for line in text.split(separator: "\n") {
            if line.hasPrefix("#") {
                current = line.split(separator: " ").dropFirst(2).first.map(String.init) ?? ""
                add(comment: String(line), to: current)
            } else {
                add(sample: line, under: current)
            }
        }
    }

    private mutating func add(comment: String, to name: String) {
        let index = index(of: name)
        guard !families[index].comments.contains(comment) else { return }
        families[index].comments.append(comment)
    }

    /// The newest value of a series counts: a peer sends its counters page by page, and a line may
    /// move to the next page meanwhile.
    private mutating func add(sample line: Substring, under current: String) {
        let series = line.lastIndex(of: " ").map { line[..<$0] } ?? line
        let name = String(series.prefix { $0 != "{" })
        let index = index(of: !current.isEmpty && name.hasPrefix(current) ? current : name)
        if let twin = families[index].samples.firstIndex(where: { $0.series == series }) {
            families[index].samples[twin].line = String(line)
        } else {
            families[index].samples.append((series, String(line)))
        }
    }

    private mutating func index(of name: String) -> Int {
        if let index = families.firstIndex(where: { $0.name == name }) { return index }
        families.append(Family(name: name))
        return families.count - 1
    }

    /// Adds whether each peer of a cluster has answered.
    mutating func add(reachable: [(peer: NodeID, isReachable: Bool)], of cluster: String) {
        let name = "raft_peer_reachable"
        let samples = reachable.map {
            "\(name){cluster=\"\(cluster)\",peer=\"\($0.peer)\"} \($0.isReachable ? 1 : 0)\n"
        }
        add(
            "# HELP \(name) Whether the peer answered raftctl.\n# TYPE \(name) gauge\n"
                + samples.joined())
    }

    /// Adds the verdict on a cluster.
    mutating func add(_ verdict: Verdict, of cluster: String) {
        let name = "raft_healthy"
        add(
            "# HELP \(name) Whether the service runs once and can move, as raftctl check says.\n"
                + "# TYPE \(name) gauge\n\(name){cluster=\"\(cluster)\"} \(verdict.passesCheck ? 1 : 0)\n"
        )
        for finding in verdict.detected where finding.severity > .advice {
            add(
                """
                # HELP raft_finding A finding of raftctl check, or a consequence that it hides.
                # TYPE raft_finding gauge
                raft_finding{cluster="\(cluster)",code="\(finding.code)",severity="\(finding.severity)"} 1
                """)
        }
    }

    /// Adds the outages that single peers know of.
    mutating func add(peerOutages: [Finding], of cluster: String) {
        for finding in peerOutages {
            for peer in finding.peers {
                add(
                    """
                    # HELP raft_peer_outage Why the service does not work or may run twice, as one peer knows.
                    # TYPE raft_peer_outage gauge
                    raft_peer_outage{cluster="\(cluster)",peer="\(peer)",code="\(finding.code)"} 1
                    """)
            }
        }
    }

    /// The merged text; the metrics are in the order in which they were added.
    var text: String {
        families.flatMap { family in family.comments + family.samples.map(\.line) }
            .map { $0 + "\n" }.joined()
    }
}
