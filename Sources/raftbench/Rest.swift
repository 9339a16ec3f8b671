import JSON
import POSIX
import Raft
import RaftClient
import RaftTesting

/// Measures what each peer costs while nothing happens.
///
/// All datagrams go through a proxy in this process, which counts them and costs the peers nothing.
enum Rest {
    static func measure(_ options: Options) throws -> [RestReport] {
        try options.variants.flatMap { try measure($0, options) }
    }

    private static func measure(_ variant: Variant, _ options: Options) throws -> [RestReport] {
        let cluster = try Cluster.started(options) { plan in
            variant.apply(to: &plan)
            plan.isProxied = true
        }
        let leadership = try cluster.waitUntilCalm()
        // Let the peers settle after the queries.
        try cluster.rest(for: .seconds(1))
        _ = cluster.proxy?.takeCaptured()
        let progress = try Progress("rest")
        let start = Instant.now
        let before = try use(of: cluster)
        let guardsBefore = try guards(of: cluster)
        for second in 0..<options.seconds {
            try progress.show("\(second) of \(options.seconds) s")
            try cluster.rest(for: .seconds(1))
        }
        progress.clear()
        let span = Instant.now - start
        let after = try use(of: cluster)
        let guardsAfter = try guards(of: cluster)
        let captured = (cluster.proxy?.takeCaptured() ?? []).filter { $0.message != nil }
        return cluster.ids.indices.map { index in
            let id = cluster.ids[index]
            return RestReport(
                variant: variant, peers: options.peers, id: id, isLeader: id == leadership.leader,
                span: span,
                before: before[index], after: after[index],
                guarding: GuardUse(before: guardsBefore[index], after: guardsAfter[index]),
                captured: captured)
        }
    }

    private static func use(of cluster: Cluster) throws -> [ProcessStatistics] {
        try cluster.peers.map { peer in
            guard let process = peer.processID else { throw Timeout("\(peer.id) does not run") }
            return try ProcessStatistics(of: process)
        }
    }

    /// The statistics of each guard; `nil` for a version of `raftd` without one.
    private static func guards(of cluster: Cluster) throws -> [ProcessStatistics?] {
        try cluster.peers.map { try $0.guards.first.map { try ProcessStatistics(of: $0) } }
    }
}

/// What a peer's guard costs at rest.
struct GuardUse {
    /// Memory that is not shared with other processes.
    let privateBytes: UInt64

    let wakeUps: UInt64

    init?(before: ProcessStatistics?, after: ProcessStatistics?) {
        guard let before, let after else { return nil }
        privateBytes = after.privateBytes
        wakeUps = after.voluntarySwitches - before.voluntarySwitches
    }
}

/// What one peer costs at rest.
struct RestReport: Report {
    let variant: Variant
    let peers: Int
    let id: NodeID
    let isLeader: Bool
    private let span: Duration
    private let residentBytes: UInt64
    private let processorTime: UInt64
    private let wakeUps: UInt64
    private let guarding: GuardUse?
    private let sent: Int
    private let received: Int
    private let mostHeartbeats: Int

    init(
        variant: Variant, peers: Int, id: NodeID, isLeader: Bool, span: Duration,
        before: ProcessStatistics,
        after: ProcessStatistics, guarding: GuardUse?, captured: [CapturedDatagram]
    ) {
        self.variant = variant
        self.peers = peers
        self.id = id
        self.isLeader = isLeader
        self.span = span
        residentBytes = after.residentBytes
        processorTime = after.processorMicroseconds - before.processorMicroseconds
        wakeUps = after.voluntarySwitches - before.voluntarySwitches
        self.guarding = guarding
        sent = captured.count { $0.route.from == id }
        received = captured.count { $0.route.to == id }
        mostHeartbeats = captured.mostHeartbeatsInASecond(from: id)
    }

    private var seconds: Double { Double(span.microseconds) / 1_000_000 }

    /// In percent of a core.
    private var processorShare: Double { Double(processorTime) / seconds / 10_000 }

    func lines(columns: Int) -> [String] {
        let role = isLeader ? "leader" : "follower"
        return [
            "peer \(id) of \(peers), \(role)\(variant.title), over \(rounded(seconds)) s",
            "  \(rounded(Double(residentBytes) / 1_000_000)) MB resident, "
                + "\(rounded(processorShare, digits: 3)) % of a core, "
                + "\(rounded(Double(wakeUps) / seconds)) wake-ups a second",
            "  datagrams a second: \(rounded(Double(sent) / seconds)) sent, "
                + "\(rounded(Double(received) / seconds)) received; "
                + "at most \(mostHeartbeats) heartbeats to a peer in any second",
        ] + (guarding.map { [line(of: $0)] } ?? [])
    }

    private func line(of guarding: GuardUse) -> String {
        "  its guard: \(rounded(Double(guarding.privateBytes) / 1_000_000)) MB of its own, "
            + "\(rounded(Double(guarding.wakeUps) / seconds)) wake-ups a second"
    }

    func write(to json: inout JSONWriter) {
        json.write(id.number, "id")
        json.write(isLeader, "leader")
        json.write(variant.hasKeys, "keys")
        if let program = variant.program { json.write(program, "program") }
        json.write(span.wholeMicroseconds, "span")
        json.write(residentBytes, "residentBytes")
        json.write(processorTime, "processorMicroseconds")
        json.write(wakeUps, "wakeUps")
        if let guarding {
            json.write(guarding.privateBytes, "guardPrivateBytes")
            json.write(guarding.wakeUps, "guardWakeUps")
        }
        json.write(UInt64(sent), "sent")
        json.write(UInt64(received), "received")
        json.write(UInt64(mostHeartbeats), "mostHeartbeatsToAPeerInASecond")
    }

    private func rounded(_ number: Double, digits: Int = 1) -> String {
        let factor = Int64((0..<digits).reduce(1) { product, _ in product * 10 })
        let whole = Int64((number * Double(factor)).rounded())
        return "\(whole / factor)." + String("\(factor + whole % factor)".dropFirst())
    }
}

extension [CapturedDatagram] {
    /// The most heartbeats that a peer sent to any one follower in any one-second window.
    fileprivate func mostHeartbeatsInASecond(from id: NodeID) -> Int {
        let heartbeats = filter { $0.route.from == id && $0.message?.isHeartbeat == true }
        return Dictionary(grouping: heartbeats, by: \.route).values.map { captured in
            captured.indices.map { first in
                captured[first...].prefix { $0.at - captured[first].at < .seconds(1) }.count
            }.max() ?? 0
        }.max() ?? 0
    }
}

extension Message {
    fileprivate var isHeartbeat: Bool {
        if case .appendEntries = self { true } else { false }
    }
}
