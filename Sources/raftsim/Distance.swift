import CommandLine
import POSIX
import RaftSimulation

/// The flags of `raftsim distance`.
private enum DistanceFlags {
    static let peers = Flag(
        "--peers", .required("N,..."), "how many peers, 1 to 101 (default 3,5,7)")
    static let trial = Flag(
        "--trial", .required("NAME,..."),
        "the trials to run (default kill,silence,first-start); choose from "
            + Trial.allCases.map(\.description).joined(separator: ", "))
    static let roundTrip = Flag(
        "--round-trip", .required("MS,..."),
        "the round-trip time between peers (default 0.1,1,10,20,50,100,200)")
    static let flush = Flag(
        "--flush", .required("MS"), "the time to save a vote (default 0)")
    static let datagramCost = Flag(
        "--datagram-cost", .required("MS"),
        "the time to send or receive one datagram (default 0)")
    static let runs = Flag(
        "--runs", .required("N"), "how many clusters for each line (default 300)")
}

/// `raftsim distance`: how long a cluster is without a leader, by the distance of its peers.
struct Distance {
    private let sizes: [Int]
    private let trials: [Trial]
    private let roundTrips: [Int64]
    private let flush: Int64
    private let datagramCost: Int64
    private let runs: UInt64

    /// The command line of `raftsim distance`.
    static let syntax = CommandSyntax(
        "distance", "measure elections at different round-trip times",
        explanation: """
            Measures how long healthy clusters have no leader after a fault of the leader, and how many
            elections they need, on simulated time. Exits with 1 if a cluster never elects another
            leader.
            """,
        flags: [
            DistanceFlags.peers, DistanceFlags.trial, DistanceFlags.roundTrip, DistanceFlags.flush,
            DistanceFlags.datagramCost, DistanceFlags.runs,
        ], examples: ["raftsim distance --peers 5 --trial kill --round-trip 20,50"])

    init(_ arguments: ParsedArguments) throws(UsageError) {
        sizes =
            try arguments.list(DistanceFlags.peers) { Self.number($0, in: 1...101) }
            ?? [3, 5, 7]
        trials =
            try arguments.list(DistanceFlags.trial) { Trial(rawValue: $0) }
            ?? [.kill, .silence, .firstStart]
        roundTrips =
            try arguments.list(DistanceFlags.roundTrip, Self.microseconds)
            ?? [100, 1_000, 10_000, 20_000, 50_000, 100_000, 200_000]
        flush =
            try arguments.duration(
                DistanceFlags.flush, in: .zero ... .seconds(1), unit: .milliseconds
            ).map { Int64($0 / .microseconds(1)) } ?? 0
        datagramCost =
            try arguments.duration(
                DistanceFlags.datagramCost, in: .zero ... .milliseconds(100), unit: .milliseconds
            ).map { Int64($0 / .microseconds(1)) } ?? 0
        runs = try arguments.number(DistanceFlags.runs, in: 1...1_000_000) ?? 300
    }

    private static func number(_ word: String, in range: ClosedRange<Int>) -> Int? {
        Int(word).flatMap { range.contains($0) ? $0 : nil }
    }

    private static func microseconds(_ word: String) -> Int64? {
        guard let span = Duration(typed: word, inUnit: .milliseconds), span > .zero,
            span <= .seconds(10)
        else { return nil }
        return Int64(span / .microseconds(1))
    }
}

extension ParsedArguments {
    /// The values that a flag was given, separated by commas.
    fileprivate func list<Value>(
        _ flag: Flag, _ read: (String) -> Value?
    ) throws(UsageError) -> [Value]? {
        guard let text = value(flag) else { return nil }
        let words = text.split { ", ".contains($0) }
        let values = words.compactMap { read(String($0)) }
        guard values.count == words.count, !values.isEmpty else {
            throw refusal(flag, "values like its default, separated by commas", text)
        }
        return values
    }
}

extension Distance {
    /// Prints a line for each study, and returns whether every trial ended with a leader.
    func measure() -> Bool {
        StandardStream.output.write(
            "trial                 peers  round trip      mean       p99     worst  "
                + "one election  most  none in 30 s\n")
        var isSound = true
        for trial in trials {
            for peers in sizes where trial.applies(toPeers: peers) {
                for roundTrip in roundTrips {
                    var study = TrialStudy(
                        trial, peers: peers, roundTrip: roundTrip, flush: flush,
                        datagramCost: datagramCost)
                    for seed in 0..<runs { study.run(seed: seed) }
                    StandardStream.output.write(study.line + "\n")
                    isSound = isSound && study.failures == 0
                }
            }
        }
        return isSound
    }
}

extension TrialStudy {
    /// The numbers in one line, times in milliseconds.
    fileprivate var line: String {
        let single = elections.count { $0 <= 1 } * 1_000 / max(1, elections.count)
        return [
            trial.description.padded(to: -20), "\(peers)".padded(to: 5),
            roundTrip.milliseconds.padded(to: 10), mean.milliseconds.padded(to: 8),
            quantile(0.99).milliseconds.padded(to: 8), quantile(1).milliseconds.padded(to: 8),
            "\(single / 10).\(single % 10) %".padded(to: 12),
            "\(elections.max() ?? 0)".padded(to: 4), "\(failures)".padded(to: 12),
        ].joined(separator: "  ")
    }
}

extension Int64 {
    /// Microseconds as milliseconds, with one decimal place.
    fileprivate var milliseconds: String { Duration.microseconds(self).inMilliseconds }
}
