package import Raft
internal import RaftWire

extension RaftServer {
    /// Returns all of the server's counters and gauges in the Prometheus text format.
    package func prometheus(at now: Instant) -> PrometheusText {
        var text = PrometheusText(labels: "cluster=\"\(settings.cluster)\",peer=\"\(node.id)\"")
        addState(to: &text, at: now)
        addTraffic(to: &text)
        addLog(to: &text)
        return text
    }

    private func addState(to text: inout PrometheusText, at now: Instant) {
        text.gauge("raft_term", "Current term.", "\(node.durable.term)")
        text.states(
            "raft_role", "Which role the peer has.", "role", StateReport.Role.allCases,
            StateReport.Role(node.role))
        text.gauge(
            "raft_lease_seconds", "What is left of the lease; 0 without one.",
            (node.lease(at: now) ?? .zero).inSeconds)
        text.gauge("raft_may_vote", "Whether the peer may vote.", node.hasFullVote ? "1" : "0")
        text.gauge(
            "raft_drained", "Whether the peer is drained, and does not lead.",
            node.isDrained ? "1" : "0")
        text.gauge(
            "raft_disk_full", "Whether the disk has no room for the log.", disk.isFull ? "1" : "0")
        text.gauge(
            "raft_disk_hung", "Whether a write to the disk hangs.", disk.isHung ? "1" : "0")
        text.gauge(
            "raft_disk_fault",
            "Whether the files are damaged or unwritable, or were lost within ten minutes.",
            diskFault == nil ? "0" : "1")
        text.gauge(
            "raft_other_configurations", "Peers that have another cluster.json.",
            "\(mismatches.configurations.count)")
        text.gauge(
            "raft_other_histories", "Peers that have another history.",
            "\(members.peersOfOtherClusters(node, at: now).count)")
        text.gauge(
            "raft_members_waiting", "Whether this leader's change of the members waits.",
            members.waitingFor == nil ? "0" : "1")
    }

    private func addTraffic(to text: inout PrometheusText) {
        text.counters(
            "raft_elections_total", "Elections by outcome.", "outcome", counters.elections)
        text.counters(
            "raft_leader_changes_total", "Changes of leader by cause.", "cause",
            counters.leaderChanges)
        text.counter(
            "raft_heartbeats_sent_total", "Heartbeats sent, not counting requests with entries.",
            counters.heartbeatsSent)
        text.counter(
            "raft_heartbeats_late_total", "Heartbeats that arrived late or not at all.",
            counters.heartbeatsLate)
        text.counter("raft_probes_sent_total", "Probes sent.", counters.probesSent)
        text.counter(
            "raft_datagrams_sent_total", "Datagrams sent, to peers and clients.",
            counters.datagramsSent)
        text.counter(
            "raft_datagrams_received_total", "Datagrams received.", counters.datagramsReceived)
        text.counters(
            "raft_datagrams_dropped_total", "Received and dropped, by reason.", "reason",
            counters.dropped)
        text.counters(
            "raft_datagrams_unsent_total", "Could not be sent, by reason.", "reason",
            counters.unsent)
        text.counter("raft_flushes_total", "Flushes of the disk.", counters.flushes)
        text.counter("raft_flush_seconds_total", "Time spent flushing.", counters.flushTime)
        text.counter(
            "raft_heartbeat_delay_seconds_total",
            "How long heartbeats have waited for a processor.", heartbeatDelay.total)
    }

    private func addLog(to text: inout PrometheusText) {
        text.counter("raft_commits_total", "Changes that were applied.", requests.commits)
        text.counter(
            "raft_commit_seconds_total",
            "Time from the request of each applied change to its answer.",
            requests.commitTime)
        text.gauge("raft_commit_index", "Last committed entry.", "\(node.commitIndex)")
        text.gauge("raft_log_bytes", "Size of the entries in the log.", "\(node.log.bytes)")
        text.gauge(
            "raft_snapshot_bytes", "Size of the snapshot before the log.",
            "\(node.snapshot?.data.count ?? 0)")
    }
}

/// Builds a list of metrics in the Prometheus text format, each with its help text, its type and
/// its samples.
package struct PrometheusText {
    /// The labels that every sample starts with, already formatted.
    let labels: String

    private(set) var lines: [String] = []

    init(labels: String) { self.labels = labels }

    package mutating func gauge(_ name: String, _ help: String, _ value: String) {
        add(name, "gauge", help, [("", value)])
    }

    /// Adds a gauge with one sample for each state, which is 1 for the current state and 0 for the
    /// others.
    package mutating func states<State: Equatable & RawRepresentable<String>>(
        _ name: String, _ help: String, _ label: String, _ all: [State], _ current: State
    ) {
        let samples = all.map { (",\(label)=\"\($0.rawValue)\"", $0 == current ? "1" : "0") }
        add(name, "gauge", help, samples)
    }

    package mutating func counter(_ name: String, _ help: String, _ value: UInt64) {
        add(name, "counter", help, [("", "\(value)")])
    }

    package mutating func counter(_ name: String, _ help: String, _ duration: Duration) {
        add(name, "counter", help, [("", duration.inSeconds)])
    }

    /// Adds a counter with one sample for each value of a label.
    ///
    /// Values that have not been counted yet get a sample of 0.
    package mutating func counters<Label: Hashable & CaseIterable & RawRepresentable<String>>(
        _ name: String, _ help: String, _ label: String, _ counts: [Label: UInt64]
    ) {
        let samples = Label.allCases.map {
            (",\(label)=\"\($0.rawValue)\"", "\(counts[$0] ?? 0)")
        }
        add(name, "counter", help, samples)
    }

    private mutating func add(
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
