import RaftCommandLine
import RaftJSON
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting

extension Benchmark {
    static let rest = Benchmark(
        syntax: CommandSyntax(
            "rest", "what each peer costs while nothing happens",
            explanation: "Measures processor time, memory and datagrams of an idle cluster.",
            flags: [.seconds, .keys, .against],
            examples: ["raftbench rest --peers 3 --json", "raftbench rest --keys"])
    ) { options, progress in
        try options.variants.flatMap { try IdleBenchmark($0, options, progress).reports }
    }
}

/// Measures the processor time, memory and network traffic of each peer in an idle cluster, for
/// `raftbench rest`.
///
/// A proxy in the benchmark's own process counts the datagrams, so the counting adds no load to the
/// peers.
private struct IdleBenchmark {
    /// The process statistics of a peer and of its guard, the helper process that supervises the
    /// service.
    ///
    /// `guardian` is `nil` if the peer has no guard, as in some versions of `raftd`.
    private typealias ResourceUsage = (peer: ProcessStatistics, guardian: ProcessStatistics?)

    private let variant: ClusterVariant
    private let ids: [NodeID]
    private let leader: NodeID
    private let duration: Duration
    private let before: [ResourceUsage]
    private let after: [ResourceUsage]
    private let captured: [CapturedDatagram]

    init(_ variant: ClusterVariant, _ options: Options, _ progress: ProgressIndicator) throws {
        var plan = options.clusterPlan(for: variant)
        plan.isProxied = true
        let cluster = try Cluster.createAndStart(plan)
        self.variant = variant
        ids = cluster.ids
        leader = try cluster.waitForStableLeader().leader
        // Let the peers become idle again after the queries for the leader.
        try cluster.idle(for: .seconds(1))
        _ = cluster.proxy?.takeCapturedDatagrams()
        let start = Instant.now
        before = try cluster.peers.map(Self.resourceUsage)
        for second in 0..<options.seconds {
            try progress.show("\(second) of \(options.seconds) s")
            try cluster.idle(for: .seconds(1))
        }
        duration = Instant.now - start
        after = try cluster.peers.map(Self.resourceUsage)
        captured = (cluster.proxy?.takeCapturedDatagrams() ?? []).filter { $0.message != nil }
    }

    private static func resourceUsage(of peer: PeerProcess) throws -> ResourceUsage {
        guard let process = peer.processID else { throw TimeoutError("\(peer.id) does not run") }
        return try (
            ProcessStatistics(of: process), peer.guards.first.map { try ProcessStatistics(of: $0) }
        )
    }

    var reports: [Report] { ids.indices.map { makeReport(for: ids[$0], before[$0], after[$0]) } }

    private func makeReport(for id: NodeID, _ before: ResourceUsage, _ after: ResourceUsage)
        -> Report
    {
        let processorTime = after.peer.processorMicroseconds - before.peer.processorMicroseconds
        let wakeUps = after.peer.voluntarySwitches - before.peer.voluntarySwitches
        let guardian = before.guardian.flatMap { first in
            after.guardian.map {
                (bytes: $0.privateBytes, wakeUps: $0.voluntarySwitches - first.voluntarySwitches)
            }
        }
        let sent = UInt64(captured.count { $0.route.from == id })
        let received = UInt64(captured.count { $0.route.to == id })
        let heartbeats = captured.maxHeartbeatsPerSecond(from: id)
        let role = id == leader ? "leader" : "follower"
        var lines = [
            "peer \(id) of \(ids.count), \(role)\(variant.titleSuffix), over \(formatDecimal(seconds)) s",
            "  \(formatMegabytes(after.peer.residentBytes)) MB resident, "
                + "\(formatDecimal(Double(processorTime) / seconds / 10_000, digits: 3)) % of a core, "
                + "\(formatPerSecond(wakeUps)) wake-ups a second",
            "  datagrams a second: \(formatPerSecond(sent)) sent, \(formatPerSecond(received)) received; "
                + "at most \(heartbeats) heartbeats to a peer in any second",
        ]
        if let (bytes, wakeUps) = guardian {
            lines.append(
                "  its guard: \(formatMegabytes(bytes)) MB of its own, \(formatPerSecond(wakeUps)) wake-ups a second"
            )
        }
        return Report(lines: lines) { json in
            json.write(id.number, "id")
            json.write(id == leader, "leader")
            json.write(variant.hasKeys, "keys")
            if let program = variant.program { json.write(program, "program") }
            json.write(duration.wholeMicroseconds, "span")
            json.write(after.peer.residentBytes, "residentBytes")
            json.write(processorTime, "processorMicroseconds")
            json.write(wakeUps, "wakeUps")
            if let guardian {
                json.write(guardian.bytes, "guardPrivateBytes")
                json.write(guardian.wakeUps, "guardWakeUps")
            }
            json.write(sent, "sent")
            json.write(received, "received")
            json.write(UInt64(heartbeats), "mostHeartbeatsToAPeerInASecond")
        }
    }

    private var seconds: Double { Double(duration.microseconds) / 1_000_000 }

    private func formatPerSecond(_ count: UInt64) -> String {
        formatDecimal(Double(count) / seconds)
    }

    private func formatMegabytes(_ bytes: UInt64) -> String {
        formatDecimal(Double(bytes) / 1_000_000)
    }

    private func formatDecimal(_ number: Double, digits: Int = 1) -> String {
        let factor = Int64((0..<digits).reduce(1) { product, _ in product * 10 })
        let whole = Int64((number * Double(factor)).rounded())
        return "\(whole / factor)." + String("\(factor + whole % factor)".dropFirst())
    }
}

extension [CapturedDatagram] {
    /// Returns the largest number of heartbeats that a peer sent to a single follower within any
    /// one-second window.
    fileprivate func maxHeartbeatsPerSecond(from id: NodeID) -> Int {
        let heartbeats = filter { datagram in
            if case .appendEntries = datagram.message { datagram.route.from == id } else { false }
        }
        return Dictionary(grouping: heartbeats, by: \.route).values.map { captured in
            captured.indices.map { first in
                captured[first...].prefix {
                    $0.arrivalTime - captured[first].arrivalTime < .seconds(1)
                }.count
            }.max() ?? 0
        }.max() ?? 0
    }
}
