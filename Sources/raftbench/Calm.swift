import CommandLine
import JSON
import POSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire

/// Watches a cluster whose leader should stay, while the network, the followers or the machine
/// give it a hard time.
struct Calm {
    private let cluster: Cluster
    private let options: Options
    private let start = Instant.now
    private let first: Leadership
    private var newest: Leadership
    private var highestTerm: Term
    private var changes: [CalmReport.Change] = []
    private var restarts = 0
    private let progress: Progress

    /// Watches for the requested time, or for the requested number of follower restarts.
    static func measure(_ options: Options) throws -> [CalmReport] {
        // The generators are killed when this array is released.
        let generators = try (0..<options.busy).map { _ in try LoadGenerator() }
        return try options.variants.map { variant in
            var calm = try Calm(variant, options)
            try calm.watch()
            calm.progress.clear()
            return calm.report(of: variant, generators: generators.count)
        }
    }

    private init(_ variant: Variant, _ options: Options) throws {
        let isDisturbed = options.loss > 0 || options.delay > 0
        cluster = try Cluster.started(options) { plan in
            variant.apply(to: &plan)
            plan.isProxied = isDisturbed
        }
        self.options = options
        progress = try Progress("calm")
        first = try cluster.waitUntilCalm()
        newest = first
        highestTerm = first.term
        cluster.proxy?.isRecording = false
        cluster.proxy?.setAll(
            LinkQuality(
                loss: Double(options.loss) / 100, delay: .zero ... .milliseconds(options.delay)))
    }

    private mutating func watch() throws {
        guard options.restarts == 0 else {
            for _ in 0..<options.restarts { try restartFollower() }
            return
        }
        let span = Duration.seconds(60 * options.minutes)
        while Instant.now < start + span { try look(for: .seconds(1)) }
    }

    /// Polls for changes of leader; one that falls between two polls still shows in the term.
    private mutating func look(for span: Duration) throws {
        let end = Instant.now + span
        while Instant.now < end {
            var newest: Cluster.Reports = [:]
            _ = try cluster.poll(for: .milliseconds(100), every: .milliseconds(100)) { reports in
                newest = reports
                return nil as Never?
            }
            note(newest)
        }
        let elapsed = Instant.now - start
        try progress.show("\(elapsed.components.seconds) s, changes of leader: \(changes.count)")
    }

    private mutating func note(_ reports: Cluster.Reports) {
        highestTerm = max(highestTerm, reports.values.map(\.term).max() ?? .zero)
        for report in reports.values where report.isLeader && report.term > newest.term {
            newest = Leadership(leader: report.id, term: report.term)
            changes.append(
                CalmReport.Change(
                    after: Instant.now - start, to: newest, cause: report.cause ?? "unknown"))
        }
    }

    /// Restarts a random follower, alternating between a crash and a clean stop.
    private mutating func restartFollower() throws {
        let followers = cluster.ids.filter { $0 != newest.leader }
        guard let id = followers.randomElement() else { throw Timeout("there is no follower") }
        let signal = restarts.isMultiple(of: 2) ? Signal.kill : .terminate
        cluster[id].send(signal)
        try cluster.revive(id, after: signal)
        try look(for: .milliseconds(Int.random(in: 50...1_000)))
        restarts += 1
    }

    private func report(of variant: Variant, generators: Int) -> CalmReport {
        CalmReport(
            variant: variant, peers: options.peers, loss: options.loss, delay: options.delay,
            restarts: restarts,
            generators: generators, span: Instant.now - start,
            terms: highestTerm.number - first.term.number, changes: changes)
    }
}

/// How often the leader changed although it could have stayed.
struct CalmReport: Report {
    let variant: Variant
    let peers: Int
    let loss: Int
    let delay: Int
    let restarts: Int
    let generators: Int
    let span: Duration
    let terms: UInt64
    let changes: [Change]

    /// A change of leader.
    struct Change {
        let after: Duration
        let to: Leadership
        let cause: String
    }

    private var conditions: String {
        var words = ["\(peers) peers", "\(span.components.seconds) s"]
        if loss > 0 { words.append("\(loss) % loss") }
        if delay > 0 { words.append("0 to \(delay) ms delay") }
        if restarts > 0 { words.append("\(restarts) restarts of followers") }
        if generators > 0 { words.append("\(generators) busy processes") }
        return words.joined(separator: ", ") + variant.title
    }

    func lines(columns: Int) -> [String] {
        [conditions, "  changes of leader: \(changes.count), terms used: \(terms)"]
            + changes.map { "  after \($0.after.inMilliseconds) ms: \($0.to), \($0.cause)" }
    }

    func write(to json: inout JSONWriter) {
        json.write(UInt64(peers), "peers")
        if let program = variant.program { json.write(program, "program") }
        json.write(UInt64(loss), "lossPercent")
        json.write(UInt64(delay), "delayMilliseconds")
        json.write(UInt64(restarts), "restarts")
        json.write(UInt64(generators), "busy")
        json.write(span.wholeMicroseconds, "span")
        json.write(terms, "terms")
        json.writeList(of: changes, "changes") { change, json in
            json.write(change.after.wholeMicroseconds, "after")
            json.write(change.to.leader.number, "leader")
            json.write(change.to.term.number, "term")
            json.write(change.cause, "cause")
        }
    }
}

/// A process that keeps a core busy.
final class LoadGenerator {
    private let process: ChildProcess

    init() throws {
        process = try ChildProcess(
            Launch(ownProgram, [Command.spin], diesWithParent: true))
    }

    /// The main loop of that process.
    static func spin() -> Never {
        var state: UInt64 = 1
        while true { state = state &* 6_364_136_223_846_793_005 &+ 1 }
    }
}

let ownProgram = siblingProgram("raftbench")
