import RaftHTTP
import RaftPOSIX
import Raft
import RaftTesting

/// The line that the guarded command writes to its peer's standard error when it starts.
struct CommandStart {
    let at: Instant
    let term: Term

    /// The path of the store's socket; `nil` if this version of `raftd` has no store.
    let socket: String?

    /// The argument that runs `raftbench` as a guarded command that reports its start time.
    static let stamp = "--stamp"

    /// Like `stamp`, but the command first reads its cursor from the store.
    static let stampWithCursor = "--stamp-with-cursor"

    fileprivate static let mark = "raftbench-stamp"

    /// Runs as the guarded command: reports the start, and waits to be killed.
    static func tellAndWait(hasCursor: Bool) throws -> Never {
        let socket = Environment.inherited["RAFT_SOCKET"] ?? ""
        if hasCursor {
            _ = try HTTPClient(at: socket).ask(HTTPClient.request(.get, "/store/cursor"))
        }
        let now = Instant.now
        let term = Environment.inherited["RAFT_TERM"] ?? ""
        StandardStream.error.write("\(mark) \(term) \(now.microseconds) \(socket)\n")
        while true { _ = try Poll.wait(for: [], until: nil) }
    }

    /// The last start in the log of a peer.
    fileprivate static func last(in log: String) -> CommandStart? {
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

extension Cluster {
    /// The last start of the guarded command on each peer.
    var commandStarts: [CommandStart] { peers.compactMap { CommandStart.last(in: $0.log) } }

    /// How often the guarded command has started, on all peers together.
    var commandStartCount: Int {
        peers.flatMap { $0.log.utf8.split(separator: UInt8(ascii: "\n")) }
            .count { $0.starts(with: CommandStart.mark.utf8) }
    }

    /// Waits until the guarded command has reported the store's socket, and returns its path.
    func storeSocket() throws -> String {
        try wait(for: "the command to start", upTo: .seconds(20)) { _ in
            commandStarts.max { $0.term < $1.term }?.socket
        }
    }
}
