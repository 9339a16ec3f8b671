import JSON
import POSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire

/// Repeatedly takes the leader down, and measures the time until another peer leads or runs the
/// command.
struct Failover {
    private let cluster: Cluster
    private let fault: Fault

    /// Whether a round lasts until the command has started, instead of until the election.
    private let isOfCommand: Bool

    private(set) var rounds: [Round] = []

    /// One change of leader.
    struct Round {
        /// The time from the fault to the end of the round.
        let span: Duration
        /// How many terms it took.
        let terms: UInt64
        /// The cause of the election, as the new leader reports it.
        let cause: String
    }

    /// The time without queries before the signal.
    ///
    /// A client that has learnt of a lease may rely on it, so the next leader would wait until that
    /// lease expires.
    private static let quiet = Duration.milliseconds(450)

    /// Measures each variant, a round of each in turn.
    static func measure(_ options: Options) throws -> [FailoverReport] {
        let isOfCommand = options.command == .service
        var runs = try options.variants.map { variant in
            let cluster = try Cluster.started(options) { plan in
                variant.apply(to: &plan)
                if isOfCommand { plan.arguments = ["--", ownProgram, Command.stamp] }
            }
            return (variant, Failover(cluster, after: options.fault, isOfCommand: isOfCommand))
        }
        let progress = try Progress("\(options.command) after \(options.fault.name)")
        for round in 1...options.rounds {
            for index in runs.indices { try runs[index].1.perform() }
            try progress.show("round \(round) of \(options.rounds)")
        }
        progress.clear()
        return runs.map { variant, run in
            FailoverReport(
                subject: isOfCommand ? "its command has started elsewhere" : "another one leads",
                peers: options.peers, fault: options.fault, variant: variant, rounds: run.rounds)
        }
    }

    init(_ cluster: Cluster, after fault: Fault, isOfCommand: Bool) {
        self.cluster = cluster
        self.fault = fault
        self.isOfCommand = isOfCommand
    }

    mutating func perform() throws {
        let old = try cluster.waitUntilCalm()
        let phase = Duration.microseconds(
            Int64.random(in: 0..<Timing().heartbeatInterval.microseconds))
        try cluster.rest(for: isOfCommand ? Self.quiet + phase : phase)
        rounds.append(
            try isOfCommand ? replaceCommand(of: old) : cluster.replace(old, by: fault).round)
        try fault.heal(old.leader, of: cluster)
    }

    private func replaceCommand(of old: Leadership) throws -> Round {
        guard try start(upTo: .seconds(30), where: { $0.term == old.term }) != nil else {
            throw Timeout("the command does not run on \(old)")
        }
        let signal = Instant.now
        fault.inject(into: old.leader, of: cluster)
        guard let start = try start(upTo: .seconds(30), where: { $0.term > old.term }) else {
            throw Timeout("the command has not started again after \(old)")
        }
        return Round(
            span: start.at - signal, terms: start.term.number - old.term.number, cause: "started")
    }

    /// Waits for a start of the command that matches `isWanted`.
    ///
    /// The command reports its own start time, so the polling interval does not affect the result.
    private func start(
        upTo limit: Duration, where isWanted: (CommandStart) -> Bool
    ) throws -> CommandStart? {
        try cluster.poll(for: limit, asking: [], every: .milliseconds(10)) { _ in
            cluster.peers.compactMap { CommandStart.last(in: $0.log) }
                .filter(isWanted).min { $0.at < $1.at }
        }
    }
}

extension Cluster {
    /// Takes the leader down, and waits until a majority agrees on a new one.
    ///
    /// Polls just often enough for a resolution of one millisecond.
    func replace(
        _ old: Leadership, by fault: Fault
    ) throws -> (round: Failover.Round, start: Instant) {
        let survivors = ids.filter { $0 != old.leader }
        let majority = ids.count / 2 + 1
        let start = Instant.now
        fault.inject(into: old.leader, of: self)
        let round = try poll(
            for: .seconds(30), asking: survivors, every: .milliseconds(1)
        ) { reports in
            let others = survivors.compactMap { reports[$0] }
            guard let new = others.leadership(namedBy: majority), new.term > old.term else {
                return nil as Failover.Round?
            }
            return Failover.Round(
                span: Instant.now - start, terms: new.term.number - old.term.number,
                cause: reports[new.leader]?.cause ?? "unknown")
        }
        guard let round else { throw Timeout("nobody has replaced \(old) within 30 seconds") }
        return (round, start)
    }
}

/// How fast a leader was replaced.
struct FailoverReport: Report {
    let subject: String
    let peers: Int
    let fault: Fault
    let variant: Variant
    let rounds: [Failover.Round]

    private var sample: Sample { Sample(rounds.map(\.span)) }
    private var terms: UInt64 { rounds.map(\.terms).reduce(0, +) }

    /// The number of terms that had no leader, or lost their leader at once.
    private var splitVotes: UInt64 { terms - UInt64(rounds.count) }

    /// How often each cause was given, the most frequent first.
    private var causes: [(name: String, count: Int)] {
        Dictionary(grouping: rounds, by: \.cause).map { (name: $0, count: $1.count) }
            .sorted { ($1.count, $0.name) < ($0.count, $1.name) }
    }

    func lines(columns: Int) -> [String] {
        let title =
            "\(peers) peers, from \(fault.title) until \(subject), \(rounds.count) rounds"
            + variant.title
        return [title, "  " + sample.summary]
            + Histogram(sample).lines(columns: columns)
            + ["  split votes \(splitVotes), terms used \(terms)"]
            + ["  " + causes.map { "\($0.name) \($0.count)" }.joined(separator: ", ")]
    }

    func write(to json: inout JSONWriter) {
        json.write(UInt64(peers), "peers")
        json.write(fault.name, "signal")
        json.write(variant.isProbing, "probing")
        json.write(variant.hasKeys, "keys")
        if let program = variant.program { json.write(program, "program") }
        json.write(variant.isInMemory, "inMemory")
        json.write(fault.hitsGuard, "withGuard")
        sample.write(to: &json)
        json.write(splitVotes, "splitVotes")
        json.write(terms, "terms")
        json.writeObject("causes") { json in
            for cause in causes { json.write(UInt64(cause.count), cause.name) }
        }
    }
}

/// The line that the guarded command writes to its peer's standard error when it starts.
struct CommandStart {
    let at: Instant
    let term: Term

    /// The path of the store's socket; `nil` if this version of `raftd` has no store.
    let socket: String?

    private static let mark = "raftbench-stamp"

    /// Runs as the guarded command: reports the start, and waits to be killed.
    ///
    /// - Parameter hasCursor: Whether to read the cursor from the store first.
    /// - Throws: ``Timeout``, if the store does not answer.
    static func tellAndWait(hasCursor: Bool) throws -> Never {
        let socket = Environment.inherited["RAFT_SOCKET"] ?? ""
        if hasCursor {
            _ = try HTTPClient(at: socket).ask(HTTPClient.request("GET", "/store/cursor"))
        }
        let now = Instant.now
        let term = Environment.inherited["RAFT_TERM"] ?? ""
        StandardStream.error.write("\(mark) \(term) \(now.microseconds) \(socket)\n")
        while true { _ = try Poll.wait(for: [], until: nil) }
    }

    /// The last start in the log of a peer.
    static func last(in log: String) -> CommandStart? {
        let line = log.utf8.suffix(8_192).split(separator: UInt8(ascii: "\n"))
            .last { $0.starts(with: mark.utf8) }
        let words = line.map { String(decoding: $0, as: UTF8.self).split(separator: " ") } ?? []
        guard words.count >= 3, let term = UInt64(words[1]), let at = UInt64(words[2]) else {
            return nil
        }
        return CommandStart(
            at: Instant(microseconds: at), term: Term(term),
            socket: words.count > 3 ? String(words[3]) : nil)
    }
}
