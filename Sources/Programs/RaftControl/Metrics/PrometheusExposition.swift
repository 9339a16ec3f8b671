internal import Raft
internal import RaftVerdict

/// Merges the metrics of several peers into one document in the Prometheus text format, with the
/// samples grouped by metric.
struct PrometheusExposition {
    /// The `# HELP` and `# TYPE` lines and the samples of one metric.
    private struct MetricFamily {
        let name: String
        var comments: [String] = []
        /// The sample lines, one for each series (the metric's name with a set of labels).
        var samples: [(series: Substring, line: String)] = []
    }

    private var families: [MetricFamily] = []

    /// Adds all metrics in a text that is in the Prometheus format, such as the complete reply of
    /// one peer.
    mutating func addMetrics(_ text: String) {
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
        let index = findOrAddFamily(named: name)
        guard !families[index].comments.contains(comment) else { return }
        families[index].comments.append(comment)
    }

    /// Adds a sample line, replacing any earlier sample of the same series.
    ///
    /// A series can appear twice, because a peer sends its metrics page by page, and a line may
    /// move to the next page between two requests.
    private mutating func add(sample line: Substring, under current: String) {
        let series = line.lastIndex(of: " ").map { line[..<$0] } ?? line
        let name = String(series.prefix { $0 != "{" })
        let belongsToCurrent = !current.isEmpty && name.hasPrefix(current)
        let index = findOrAddFamily(named: belongsToCurrent ? current : name)
        if let duplicate = families[index].samples.firstIndex(where: { $0.series == series }) {
            families[index].samples[duplicate].line = String(line)
        } else {
            families[index].samples.append((series, String(line)))
        }
    }

    /// Returns the index of the metric family with the given name, after creating the family if
    /// necessary.
    private mutating func findOrAddFamily(named name: String) -> Int {
        if let index = families.firstIndex(where: { $0.name == name }) { return index }
        families.append(MetricFamily(name: name))
        return families.count - 1
    }

    /// Adds the gauge `raft_peer_reachable`, which says whether each peer of a cluster has
    /// answered.
    mutating func addReachabilityGauge(
        for reachable: [(peer: NodeID, isReachable: Bool)], of cluster: String
    ) {
        let name = "raft_peer_reachable"
        let samples = reachable.map {
            "\(name){cluster=\"\(cluster)\",peer=\"\($0.peer)\"} \($0.isReachable ? 1 : 0)\n"
        }
        addMetrics(
            "# HELP \(name) Whether the peer answered raftctl.\n# TYPE \(name) gauge\n"
                + samples.joined())
    }

    /// Adds the gauges `raft_healthy` and `raft_finding`, which report a cluster's health verdict.
    mutating func add(_ verdict: Verdict, of cluster: String) {
        let name = "raft_healthy"
        addMetrics(
            "# HELP \(name) Whether the service runs once and can move, as raftctl check says.\n"
                + "# TYPE \(name) gauge\n\(name){cluster=\"\(cluster)\"} \(verdict.passesCheck ? 1 : 0)\n"
        )
        for finding in verdict.allFindings where finding.severity > .advice {
            addMetrics(
                """
                # HELP raft_finding A finding of raftctl check, or a consequence that it hides.
                # TYPE raft_finding gauge
                raft_finding{cluster="\(cluster)",code="\(finding.code)",severity="\(finding.severity)"} 1
                """)
        }
    }

    /// Adds the gauge `raft_peer_outage`, which reports the serious problems that a peer can detect
    /// by itself.
    ///
    /// Such a problem means that the service is not working, or may be running twice.
    mutating func add(peerOutages: [Finding], of cluster: String) {
        for finding in peerOutages {
            for peer in finding.peers {
                addMetrics(
                    """
                    # HELP raft_peer_outage Why the service does not work or may run twice, as one peer knows.
                    # TYPE raft_peer_outage gauge
                    raft_peer_outage{cluster="\(cluster)",peer="\(peer)",code="\(finding.code)"} 1
                    """)
            }
        }
    }

    /// The merged document, with the metrics in the order in which they were first added.
    var text: String {
        families.flatMap { family in family.comments + family.samples.map(\.line) }
            .map { $0 + "\n" }.joined()
    }
}
