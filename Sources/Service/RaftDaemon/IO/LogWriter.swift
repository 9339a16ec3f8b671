internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
package import Raft
internal import RaftServer

/// The format in which `raftd` writes its log.
package enum LogFormat: String, Sendable, CaseIterable {
    /// Each line is a sentence for people to read.
    case text
    /// Each line is a JSON object for programs to parse.
    case json
}

/// Writes the daemon's log to standard error, with one line for each event.
///
/// Writing never blocks. If whatever reads the log is too slow, lines are dropped, and a later line
/// reports how many were lost.
struct LogWriter: Sendable {
    let cluster: String
    let peer: NodeID
    var level: LogLevel
    let format: LogFormat

    /// The file that gets a copy of each line, or `nil` if there is none.
    var copyPath: String?

    /// Whether the log goes to the systemd journal, which adds its own timestamps.
    var isJournal = StandardStream.error.isJournal

    /// Whether a child process has ended since the last log line was written.
    ///
    /// The child shares standard error, and may have left a line unfinished.
    var mayFollowPartialLine = false

    /// The number of dropped lines that the log has not reported yet.
    var droppedLineCount: UInt64 = 0

    /// Writes the line if its level is enabled.
    mutating func write(_ line: LogLine) {
        guard line.level <= level else { return }
        if droppedLineCount > 0, tryToWrite(.linesLost(droppedLineCount)) { droppedLineCount = 0 }
        if !tryToWrite(line) { droppedLineCount += 1 }
    }

    /// Writes a line without blocking, and returns whether standard error accepted it.
    private mutating func tryToWrite(_ line: LogLine) -> Bool {
        let start =
            needsLeadingLineFeed(streamEndsLine: StandardStream.error.endsWithNewline) ? "\n" : ""
        let text = text(of: line, at: WallClock.timestamp)
        guard StandardStream.error.tryWrite(start + text) else { return false }
        if let copyPath { try? FileUtilities.append(text, to: copyPath) }
        mayFollowPartialLine = false
        return true
    }

    /// Returns whether the next log line needs a leading line feed, so that it does not continue
    /// another process's unfinished line.
    ///
    /// The service and the `--on-change` hook write to the same stream as `raftd`. If the stream is
    /// a file, its last byte shows whether their line is complete. A pipe does not show that, so a
    /// line feed is added after a child has ended: an empty line is better than an event that no
    /// program can parse. The journal drops empty lines, so it always gets a line feed.
    ///
    /// - Parameter endsLine: Whether the stream ends with a line feed, or `nil` if that is unknown.
    /// - Returns: `true` if a line feed should be written first.
    func needsLeadingLineFeed(streamEndsLine endsLine: Bool?) -> Bool {
        if let endsLine { return !endsLine }
        return isJournal || mayFollowPartialLine
    }

    /// Formats a log event as one line of text or JSON, including the final line feed.
    func text(of line: LogLine, at time: String) -> String {
        let sentence = "peer \(peer): \(line.message.printable)"
        let syslogPrefix = isJournal ? line.level.syslogPrefix : ""
        return switch format {
        case .text where isJournal: "\(syslogPrefix)\(sentence)\n"
        case .text: "\(time) \(line.level.rawValue) \(sentence)\n"
        case .json: syslogPrefix + line.jsonLine(at: time, cluster: cluster, peer: peer)
        }
    }
}

extension LogFormat {
    /// Formats the log line that `raftd` writes just before it exits with an error.
    ///
    /// The result includes the final line feed. Pass `nil` for the cluster and the peer if they are
    /// not known yet.
    package func fatalErrorLine(_ reason: String, cluster: String?, peer: NodeID?) -> String {
        let stream = StandardStream.error
        let time = WallClock.timestamp
        let line = fatalErrorLine(
            reason, cluster: cluster, peer: peer, isJournal: stream.isJournal, at: time)
        return stream.endsWithNewline == false ? "\n" + line : line
    }

    func fatalErrorLine(
        _ reason: String, cluster: String?, peer: NodeID?, isJournal: Bool, at time: String
    ) -> String {
        let line = LogLine.fatal(reason)
        let syslogPrefix = isJournal ? line.level.syslogPrefix : ""
        return switch self {
        case .text: "\(syslogPrefix)raftd: \(reason)\n"
        case .json: syslogPrefix + line.jsonLine(at: time, cluster: cluster, peer: peer)
        }
    }
}

extension LogLine {
    /// Formats this log event as a JSON object, followed by a line feed.
    fileprivate func jsonLine(at time: String, cluster: String?, peer: NodeID?) -> String {
        var json = JSONWriter()
        json.write(time, "time")
        json.write(level.rawValue, "level")
        json.write(event, "event")
        json.write(cluster, "cluster")
        json.write(peer?.number, "peer")
        for field in fields {
            switch field.value {
            case .number(let number): json.write(number, field.name)
            case .text(let text): json.write(text.withKeysRedacted, field.name)
            }
        }
        json.write(message.withKeysRedacted, "message")
        return String(decoding: json.object, as: UTF8.self) + "\n"
    }
}

extension LogLevel {
    /// The `syslog(3)` priority prefix for this level, which the systemd journal strips from the
    /// start of a line.
    fileprivate var syslogPrefix: String {
        switch self {
        case .error: "<3>"
        case .warning: "<4>"
        case .info: "<6>"
        case .debug: "<7>"
        }
    }
}
