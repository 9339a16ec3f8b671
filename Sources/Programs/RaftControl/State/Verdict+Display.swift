internal import RaftCommandLine
internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

/// A colour on the page; the words are those of the JSON.
enum Tone: String {
    case good, warning, bad
    /// Nothing to judge, or about to change.
    case unknown
}

extension Colour {
    var tone: Tone {
        switch self {
        case .plain, .faint: .unknown
        case .good: .good
        case .doubtful: .warning
        case .bad: .bad
        }
    }
}

extension Finding.Severity {
    /// The colour everywhere; red means that the service is away, or may run twice.
    var colour: Colour {
        switch self {
        case .advice: .plain
        case .warning, .fault: .doubtful
        case .outage: .bad
        }
    }

    var mark: Checklist.Mark { self >= .fault ? .bad : .doubtful }
}

extension Verdict {
    var colour: Colour { severity == .advice ? .good : severity.colour }

    /// The findings without mere advice.
    var problems: [Finding] { findings.filter { $0.severity > .advice } }

    /// A line for each problem, and then the summary.
    func lines(_ paint: Paint, prefix: String = "") -> [String] {
        problems.map {
            paint("\($0.severity.mark.rawValue) \(prefix)\(text(of: $0))", $0.severity.colour)
        }
            + [paint(prefix + summary, colour)]
    }

    /// What `raftctl check --json` prints.
    var json: String {
        let list = JSONWriter.lines(findings) { finding, json in
            json.write(finding.code.rawValue, "code")
            json.write("\(finding.severity)", "severity")
            json.write(finding.peers.map(\.number), "peers")
            json.write(text(of: finding), "text")
        }
        return #"{"ok":\#(passesCheck),"findings":\#(list.dropLast())}"#
    }

    /// Why no entry can be committed, if disks are the cause.
    var stalledStore: String? {
        guard let stall = first(of: [.storeStalled]), let disk = first(of: Finding.Code.ofDisk)
        else { return nil }
        return "\(sentence(for: stall).cause), and \(text(of: disk))"
    }
}

// The findings about one peer, as the cells of its row.
extension Verdict {
    private static let conditions: [Finding.Code: String] = [
        .unreachable: "unreachable", .logDamaged: "log damaged", .diskReadOnly: "disk read-only",
        .diskUnwritable: "cannot write", .diskHung: "disk hung", .diskFull: "disk full",
        .filesRewritten: "files rewritten", .tooFar: "too far", .noVote: "no vote yet",
        .catchingUp: "catching up", .drained: "drained", .paused: "paused",
        .stateMachineBlocked: "blocked", .stateMachineWarming: "warming",
    ]

    private static let failures: [Finding.Code: String] = [
        .serviceFails: "failing", .cleanupFailed: "clean-up failed", .failedBefore: "failed",
        .checkFails: "failing", .stillStopping: "stopping",
        .cannotStart: "cannot start", .networkUnfit: "cannot start",
    ]

    private func cell(_ words: [Finding.Code: String], about id: NodeID) -> Table.Cell? {
        first(of: Array(words.keys), about: id).map {
            .init(words[$0.code] ?? "", $0.severity.colour)
        }
    }

    /// What keeps a peer from counting in full, such as `disk full`.
    func condition(of id: NodeID) -> Table.Cell? {
        view.report(of: id) == nil || view.members.contains(id)
            ? cell(Self.conditions, about: id) : .init("no member", .doubtful)
    }

    /// What a peer does for the service, in a word or two.
    func activity(of peer: StateReport) -> Table.Cell {
        if let failure = cell(Self.failures, about: peer.id) { return failure }
        if peer.priority == 0 { return .init("witness", .faint) }
        let absence = first(
            of: [.leaderLacksCommand, .leaderWarming, .serviceNotRunning], about: peer.id)
        let colour = absence?.severity.colour ?? (peer.id == view.leaderReport?.id ? .good : .faint)
        guard let command = peer.command else { return .init(peer.role.rawValue, colour) }
        let isIdle = command.state == .idle || command.state == .backingOff
        return .init(isIdle ? command.waiting?.rawValue ?? "idle" : command.state.rawValue, colour)
    }

    /// Both in one cell.
    func cell(of peer: PeerView) -> Table.Cell {
        let activity = peer.report.map(activity)
        let condition = condition(of: peer.id)
        guard let activity, let condition, activity.colour != .faint else {
            return condition ?? activity ?? "-"
        }
        return .init(
            "\(activity.text), \(condition.text)", activity.colour == .bad ? .bad : condition.colour
        )
    }
}
