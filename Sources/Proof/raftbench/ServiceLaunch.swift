import RaftHTTP
import RaftPOSIX
import Raft
import RaftTesting

/// A record of one launch of the dummy service that the benchmarks run on the leader.
///
/// The service is `raftbench` itself. It announces its start with a line on standard error, which
/// the benchmark finds in the peer's log.
struct ServiceLaunch {
    let time: Instant
    let term: Term

    /// The path of the store's Unix socket, or `nil` if the measured version of `raftd` has no
    /// store.
    let socket: String?

    /// The hidden argument that makes `raftbench` act as a dummy service, which only announces its
    /// start.
    static let announceArgument = "--stamp"

    /// The hidden argument that makes `raftbench` act as a dummy service that uses the store.
    ///
    /// The service reads the key `cursor`, and then announces its start.
    static let readAndAnnounceArgument = "--stamp-with-cursor"

    fileprivate static let linePrefix = "raftbench-stamp"

    /// Runs the dummy service, which announces its start on standard error and then waits to be
    /// killed.
    static func announceLaunchAndWait(readsStoreFirst: Bool) throws -> Never {
        let socket = Environment.inherited["RAFT_SOCKET"] ?? ""
        if readsStoreFirst {
            _ = try HTTPClient(at: socket).fetch(.get, "/store/cursor")
        }
        let now = Instant.now
        let term = Environment.inherited["RAFT_TERM"] ?? ""
        StandardStream.error.write("\(linePrefix) \(term) \(now.microseconds) \(socket)\n")
        while true { _ = try Poll.wait(for: [], until: nil) }
    }

    /// Parses the service's most recent launch announcement from the end of a peer's log, or
    /// returns `nil` if there is none.
    fileprivate static func lastLaunch(inLog log: String) -> ServiceLaunch? {
        let line = log.utf8.suffix(8_192).split(separator: UInt8(ascii: "\n"))
            .last { $0.starts(with: linePrefix.utf8) }
        let words = line.map { String(decoding: $0, as: UTF8.self).split(separator: " ") } ?? []
        guard words.count >= 3, let term = UInt64(words[1]), let at = UInt64(words[2]) else {
            return nil
        }
        return ServiceLaunch(
            time: Instant(microseconds: at), term: Term(term),
            socket: words.count > 3 ? String(words[3]) : nil)
    }
}

extension Cluster {
    /// The most recent start of the service on each peer that has run it.
    var latestServiceLaunches: [ServiceLaunch] {
        peers.compactMap { ServiceLaunch.lastLaunch(inLog: $0.log) }
    }

    /// The total number of times that the service has started on any peer.
    var serviceLaunchCount: Int {
        peers.flatMap { $0.log.utf8.split(separator: UInt8(ascii: "\n")) }
            .count { $0.starts(with: ServiceLaunch.linePrefix.utf8) }
    }

    /// Waits until the service has started, and returns the path of the key-value store's socket on
    /// the peer that runs the service.
    func waitForStoreSocket() throws -> String {
        try waitForCondition("the command to start", upTo: .seconds(20)) { _ in
            latestServiceLaunches.max { $0.term < $1.term }?.socket
        }
    }
}
