import Raft
import RaftCommandLine
import RaftSimulation

/// The `raftsim distance` command, which measures how long a cluster is without a leader at
/// different round-trip times.
enum DistanceCommand {
    static let peers = Flag(
        "--peers", .required("N,..."), "how many peers, 1 to 101 (default 3,5,7)")
    static let trial = Flag(
        "--trial", .required("NAME,..."),
        "the trials to run (default kill,silence,first-start); choose from "
            + LeadershipTrial.allCases.map(\.description).joined(separator: ", "))
    static let roundTrip = Flag(
        "--round-trip", .required("MS,..."),
        "the round-trip time between peers (default 0.1,1,10,20,50,100,200)")
    static let flush = Flag("--flush", .required("MS"), "the time to save a vote (default 0)")
    static let datagramCost = Flag(
        "--datagram-cost", .required("MS"), "the time to send or receive one datagram (default 0)")
    static let runs = Flag(
        "--runs", .required("N"), "how many clusters for each line (default 300)")

    static let syntax = CommandSyntax(
        "distance", "measure elections at different round-trip times",
        explanation: """
            Measures how long healthy clusters have no leader after a fault of the leader, and how many
            elections they need, on simulated time. Exits with 1 if a cluster never elects another
            leader.
            """,
        flags: [peers, trial, roundTrip, flush, datagramCost, runs],
        examples: ["raftsim distance --peers 5 --trial kill --round-trip 20,50"])

    /// Prints a line of measurements for each combination of trial, cluster size and round-trip
    /// time.
    ///
    /// The result is whether every run ended with a leader.
    static func measureLeaderlessTimes(_ arguments: ParsedArguments) throws(UsageError) -> Bool {
        let sizes = try arguments.parseList(peers) { Int($0).flatMap { 1...101 ~= $0 ? $0 : nil } }
        let trials = try arguments.parseList(trial, LeadershipTrial.init(rawValue:))
        let roundTrips = try arguments.parseList(roundTrip, parseMicroseconds)
        let flush = try arguments.microseconds(flush, upTo: .seconds(1))
        let cost = try arguments.microseconds(datagramCost, upTo: .milliseconds(100))
        let runs = try arguments.number(runs, in: 1...1_000_000) ?? 300
        printLine(
            "trial                 peers  round trip      mean       p99     worst  "
                + "one election  most  none in 30 s")
        var allSucceeded = true
        for trial in trials ?? [.kill, .silence, .firstStart] {
            for peers in sizes ?? [3, 5, 7] where trial.applies(toPeers: peers) {
                for roundTrip in roundTrips ?? [
                    100, 1_000, 10_000, 20_000, 50_000, 100_000, 200_000,
                ] {
                    let measurements = TrialMeasurements(
                        trial, peers: peers, roundTrip: roundTrip, flush: flush, datagramCost: cost,
                        runs: runs)
                    printLine(
                        tableRow(for: measurements, trial, peers: peers, roundTrip: roundTrip))
                    allSucceeded = allSucceeded && measurements.failures == 0
                }
            }
        }
        return allSucceeded
    }

    /// Parses a time in milliseconds, and returns it in microseconds.
    ///
    /// The result is `nil` unless the time is positive and at most 10 s.
    private static func parseMicroseconds(_ word: String) -> Int64? {
        guard let duration = Duration(parsing: word, defaultUnit: .milliseconds), duration > .zero,
            duration <= .seconds(10)
        else { return nil }
        return duration.microseconds
    }

    /// Formats one row of the table of results, with times in milliseconds.
    private static func tableRow(
        for measurements: TrialMeasurements, _ trial: LeadershipTrial, peers: Int, roundTrip: Int64
    ) -> String {
        let singleElectionPermille =
            measurements.elections.count { $0 <= 1 } * 1_000 / measurements.elections.count
        let times = [measurements.mean, measurements.quantile(0.99), measurements.quantile(1)]
        return [
            trial.description.padded(to: -20), "\(peers)".padded(to: 5),
            Duration.microseconds(roundTrip).inMilliseconds.padded(to: 10),
            times.map { Duration.microseconds($0).inMilliseconds.padded(to: 8) }.joined(
                separator: "  "),
            "\(singleElectionPermille / 10).\(singleElectionPermille % 10) %".padded(to: 12),
            "\(measurements.elections.max() ?? 0)".padded(to: 4),
            "\(measurements.failures)".padded(to: 12),
        ].joined(separator: "  ")
    }
}

extension ParsedArguments {
    /// Parses the comma-separated values of a flag, or returns `nil` if the flag is absent.
    fileprivate func parseList<Value>(
        _ flag: Flag, _ read: (String) -> Value?
    ) throws(UsageError) -> [Value]? {
        guard let text = value(flag) else { return nil }
        let words = text.split { ", ".contains($0) }
        let values = words.compactMap { read(String($0)) }
        guard values.count == words.count, !values.isEmpty else {
            throw invalidValueError(
                for: flag, expected: "values like its default, separated by commas", found: text)
        }
        return values
    }

    /// Parses a flag whose value is in milliseconds, and returns it in microseconds.
    ///
    /// The result is zero if the flag is absent.
    fileprivate func microseconds(_ flag: Flag, upTo limit: Duration) throws(UsageError) -> Int64 {
        try durationValue(flag, in: .zero...limit, unit: .milliseconds)?.microseconds ?? 0
    }
}
