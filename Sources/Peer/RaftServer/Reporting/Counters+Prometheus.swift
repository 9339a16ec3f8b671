package import Raft
internal import RaftWire

extension RaftServer {
    /// Returns all of the server's counters and gauges in the Prometheus text format.
    package func prometheusMetrics(at now: Instant) -> PrometheusText {
        var text = PrometheusText(labels: "cluster=\"\(settings.cluster)\",peer=\"\(node.id)\"")
        addStateMetrics(to: &text, at: now)
        addTrafficMetrics(to: &text)
        addLogMetrics(to: &text)
        return text
    }

    /// Returns the metrics from which to take a later page, or `nil` if new ones are needed.
    ///
    /// The peer then formats the lines once for a whole reply, instead of once for each page.
    package func metricsBeingRead(afterLine line: UInt64, at now: Instant) -> PrometheusText? {
        guard line > 0, let pagedMetrics, now < pagedMetrics.expiry else { return nil }
        return pagedMetrics.text
    }

    private func addStateMetrics(to text: inout PrometheusText, at now: Instant) {
        text.addGauge("raft_term", "Current term.", "\(node.durable.term)")
        text.addStateGauge(
            "raft_role", "Which role the peer has.", "role", StateReport.Role.allCases,
            StateReport.Role(node.role))
        text.addGauge(
            "raft_lease_seconds", "What is left of the lease; 0 without one.",
            (node.lease(at: now) ?? .zero).inSeconds)
        text.addGauge("raft_may_vote", "Whether the peer may vote.", node.hasFullVote ? "1" : "0")
        text.addGauge(
            "raft_drained", "Whether the peer is drained, and does not lead.",
            node.isDrained ? "1" : "0")
        text.addGauge(
            "raft_witness", "Whether the peer has priority 0, and only votes.",
            settings.membership.priority(of: node.id) == 0 ? "1" : "0")
        text.addGauge(
            "raft_disk_full", "Whether the disk has no room for the log.",
            diskHealth.isFull ? "1" : "0")
        text.addGauge(
            "raft_disk_hung", "Whether a write to the disk hangs.", diskHealth.isHung ? "1" : "0")
        text.addGauge(
            "raft_disk_fault",
            "Whether the files are damaged or unwritable, or were lost within ten minutes.",
            diskFault == nil ? "0" : "1")
        text.addGauge(
            "raft_other_configurations", "Peers that have another cluster.json.",
            "\(mismatches.configurations.count)")
        text.addGauge(
            "raft_other_histories", "Peers that have another cluster id.",
            "\(membersPolicy.peersOfOtherClusters(node, at: now).count)")
        text.addGauge(
            "raft_members_waiting", "Whether this leader's change of the members waits.",
            membersPolicy.waitingFor == nil ? "0" : "1")
        guard let version = settings.version else { return }
        text.addInfo("raft_build_info", "The version of the running raftd.", "version", version)
    }

    private func addTrafficMetrics(to text: inout PrometheusText) {
        text.addLabeledCounter(
            "raft_elections_total", "Elections by outcome.", "outcome", counters.elections)
        text.addLabeledCounter(
            "raft_leader_changes_total", "Changes of leader by cause.", "cause",
            counters.leaderChanges)
        text.addCounter(
            "raft_heartbeats_sent_total", "Heartbeats sent, not counting requests with entries.",
            counters.heartbeatsSent)
        text.addCounter(
            "raft_heartbeats_late_total", "Heartbeats that arrived late or not at all.",
            counters.heartbeatsLate)
        text.addCounter("raft_probes_sent_total", "Probes sent.", counters.probesSent)
        text.addCounter(
            "raft_datagrams_sent_total", "Datagrams sent, to peers and clients.",
            counters.datagramsSent)
        text.addCounter(
            "raft_datagrams_received_total", "Datagrams received.", counters.datagramsReceived)
        text.addLabeledCounter(
            "raft_datagrams_dropped_total", "Received and dropped, by reason.", "reason",
            counters.dropped)
        text.addLabeledCounter(
            "raft_datagrams_unsent_total", "Could not be sent, by reason.", "reason",
            counters.unsent)
        text.addCounter("raft_flushes_total", "Flushes of the disk.", counters.flushes)
        text.addCounter("raft_flush_seconds_total", "Time spent flushing.", counters.flushTime)
        text.addCounter(
            "raft_heartbeat_delay_seconds_total",
            "How long heartbeats have waited for a processor.", heartbeatDelay.total)
    }

    private func addLogMetrics(to text: inout PrometheusText) {
        text.addCounter("raft_commits_total", "Changes that were applied.", pendingRequests.commits)
        text.addCounter(
            "raft_commit_seconds_total",
            "Time from the request of each applied change to its answer.",
            pendingRequests.commitTime)
        text.addGauge("raft_commit_index", "Last committed entry.", "\(node.commitIndex)")
        text.addGauge("raft_log_bytes", "Size of the entries in the log.", "\(node.log.bytes)")
        text.addGauge(
            "raft_snapshot_bytes", "Size of the snapshot before the log.",
            "\(node.snapshot?.data.count ?? 0)")
    }
}

/// Metrics that a peer keeps while a client fetches their pages.
struct PagedMetrics: Hashable, Sendable {
    let text: PrometheusText
    let expiry: Instant

    init(_ text: PrometheusText, at now: Instant) {
        self.text = text
        expiry = now + .seconds(5)
    }
}

/// Builds a list of metrics in the Prometheus text format, each with its help text, its type and
/// its samples.
package struct PrometheusText: Hashable, Sendable {
    /// The labels that every sample starts with, already formatted.
    let labels: String

    private(set) var lines: [String] = []

    init(labels: String) { self.labels = labels }

    package mutating func addGauge(_ name: String, _ help: String, _ value: String) {
        addMetric(name, "gauge", help, [("", value)])
    }

    /// Adds a gauge that is always 1, and has its information in a label.
    mutating func addInfo(_ name: String, _ help: String, _ label: String, _ value: String) {
        addMetric(name, "gauge", help, [(",\(label)=\"\(value)\"", "1")])
    }

    /// Adds a gauge with one sample for each state, which is 1 for the current state and 0 for the
    /// others.
    package mutating func addStateGauge<State: Equatable & RawRepresentable<String>>(
        _ name: String, _ help: String, _ label: String, _ all: [State], _ current: State
    ) {
        let samples = all.map { (",\(label)=\"\($0.rawValue)\"", $0 == current ? "1" : "0") }
        addMetric(name, "gauge", help, samples)
    }

    package mutating func addCounter(_ name: String, _ help: String, _ value: UInt64) {
        addMetric(name, "counter", help, [("", "\(value)")])
    }

    package mutating func addCounter(_ name: String, _ help: String, _ duration: Duration) {
        addMetric(name, "counter", help, [("", duration.inSeconds)])
    }

    /// Adds a counter with one sample for each value of a label.
    ///
    /// Values that have not been counted yet get a sample of 0.
    package mutating func addLabeledCounter<
        Label: Hashable & CaseIterable & RawRepresentable<String>
    >(
        _ name: String, _ help: String, _ label: String, _ counts: [Label: UInt64]
    ) {
        let samples = Label.allCases.map {
            (",\(label)=\"\($0.rawValue)\"", "\(counts[$0] ?? 0)")
        }
        addMetric(name, "counter", help, samples)
    }

    private mutating func addMetric(
        _ name: String, _ kind: String, _ help: String, _ samples: [(labels: String, value: String)]
    ) {
        lines += ["# HELP \(name) \(help)", "# TYPE \(name) \(kind)"]
        lines += samples.map { "\(name){\(labels)\($0.labels)} \($0.value)" }
    }
}

extension Duration {
    /// The duration in seconds, formatted as a decimal number with six fractional digits.
    package var inSeconds: String {
        let fraction = String(1_000_000 + microseconds % 1_000_000).dropFirst()
        return "\(microseconds / 1_000_000).\(fraction)"
    }
}
