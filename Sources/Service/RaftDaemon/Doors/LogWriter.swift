internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
package import Raft
internal import RaftServer

/// The format of the log.
package enum LogFormat: String, Sendable, CaseIterable {
    /// A sentence for people.
    case text
    /// A JSON object for programs.
    case json
}

/// The daemon's log on standard error, with one line for each event.
///
/// It never blocks: if the reader is too slow, lines are dropped and counted.
struct LogWriter: Sendable {
    let cluster: String
    let peer: NodeID
    var level: LogLevel
    let format: LogFormat

    /// Whether systemd's journal reads the log; it adds the time itself.
    var isJournal = StandardStream.error.isJournal

    /// Whether a command has ended since the last line, perhaps in the middle of a line.
    var followsCommand = false

    /// The lines that were dropped since the last one that was written.
    var lost: UInt64 = 0

    /// Writes the line if its level is enabled.
    mutating func write(_ line: LogLine) {
        guard line.level <= level else { return }
        if lost > 0, offer(.linesLost(lost)) { lost = 0 }
        if !offer(line) { lost += 1 }
    }

    private mutating func offer(_ line: LogLine) -> Bool {
        let start = beginsNewLine(after: StandardStream.error.endsLine) ? "\n" : ""
        guard StandardStream.error.offer(start + text(of: line, at: WallClock.timestamp)) else {
            return false
        }
        followsCommand = false
        return true
    }

    /// Whether to write a line feed first, so that the line does not continue another process's
    /// line.
    ///
    /// The command and the hook write to the same stream. In a file, the last byte tells whether
    /// their line has ended. A pipe does not tell: after the end of a command, an empty line is
    /// better than an event that no program can parse. The journal drops empty lines.
    ///
    /// `endsLine` is `nil` if the stream does not tell.
    func beginsNewLine(after endsLine: Bool?) -> Bool {
        if let endsLine { return !endsLine }
        return isJournal || followsCommand
    }

    /// The line for an event, with its line feed.
    func text(of line: LogLine, at time: String) -> String {
        let sentence = "peer \(peer): \(line.message.printable)"
        let priority = isJournal ? line.level.priority : ""
        return switch format {
        case .text where isJournal: "\(priority)\(sentence)\n"
        case .text: "\(time) \(line.level.rawValue) \(sentence)\n"
        case .json: priority + line.object(at: time, of: cluster, peer)
        }
    }
}

extension LogFormat {
    /// The last line of a daemon that exits with an error, with its line feed.
    ///
    /// The cluster and the peer are `nil` if they are not known yet.
    package func lastLine(_ reason: String, of cluster: String?, _ peer: NodeID?) -> String {
        let stream = StandardStream.error
        let time = WallClock.timestamp
        let line = lastLine(reason, of: cluster, peer, isJournal: stream.isJournal, at: time)
        return stream.endsLine == false ? "\n" + line : line
    }

    func lastLine(
        _ reason: String, of cluster: String?, _ peer: NodeID?, isJournal: Bool, at time: String
    ) -> String {
        let line = LogLine.fatal(reason)
        let priority = isJournal ? line.level.priority : ""
        return switch self {
        case .text: "\(priority)raftd: \(reason)\n"
        case .json: priority + line.object(at: time, of: cluster, peer)
        }
    }
}

extension LogLine {
    /// The line as JSON, with its line feed.
    fileprivate func object(at time: String, of cluster: String?, _ peer: NodeID?) -> String {
        var json = JSONWriter()
        json.write(time, "time")
        json.write(level.rawValue, "level")
        json.write(event, "event")
        json.write(cluster, "cluster")
        json.write(peer?.number, "peer")
        for field in fields {
            switch field.value {
            case .number(let number): json.write(number, field.name)
            case .text(let text): json.write(text.withoutKeys, field.name)
            }
        }
        json.write(message.withoutKeys, "message")
        return String(decoding: json.object, as: UTF8.self) + "\n"
    }
}

extension LogLevel {
    /// The priority of `syslog(3)`, which the journal takes off the start of a line.
    fileprivate var priority: String {
        switch self {
        case .error: "<3>"
        case .warning: "<4>"
        case .info: "<6>"
        case .debug: "<7>"
        }
    }
}
