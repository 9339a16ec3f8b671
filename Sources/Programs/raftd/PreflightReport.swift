import RaftCommandLine
import RaftJSON

/// The results of `raftd --check`, as a list for people and as JSON for `raftctl`.
struct PreflightReport {
    private var checklist = Checklist()
    private var problems: [String] = []
    private var warnings: [String] = []

    /// The units that `raftctl` must order the peer after, because they bring up its tunnels.
    var tunnelUnits: [String] = []

    var lines: [String] { checklist.lines }
    var isGood: Bool { checklist.hasPassed }

    var json: String {
        JSONWriter.objectLine { json in
            json.write(texts: problems, "problems")
            json.write(texts: warnings, "warnings")
            if !tunnelUnits.isEmpty { json.write(texts: tunnelUnits, "tunnelUnits") }
        }
    }

    mutating func add(_ mark: Checklist.Mark, _ text: String) {
        checklist.addLine(mark, text)
        switch mark {
        case .good: break
        case .doubtful: warnings.append(text.printable)
        case .bad: problems.append(text.printable)
        }
    }

    /// Adds a warning whose only cause is that the peer is already running.
    ///
    /// The JSON output omits this warning, because `raftctl join` and `raftctl update` expect the
    /// peer to be running.
    mutating func addAlreadyRunningWarning(_ text: String) { checklist.addLine(.doubtful, text) }
}
