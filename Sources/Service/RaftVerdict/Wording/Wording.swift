internal import RaftCommandLine
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

/// The message for a finding, which consists of what is wrong and one next step for the operator.
package struct Sentence: Sendable {
    package let cause: String
    package let remedy: Remedy

    /// Whether the remedy has to wait, because it would disturb the work on a paused leader.
    package fileprivate(set) var isPostponed = false

    /// Whether the remedy restarts a peer, unlike that of other findings with the same code.
    fileprivate let restartsPeer: Bool

    init(_ cause: String, remedy: Remedy, restartsPeer: Bool = false) {
        self.cause = cause
        self.remedy = remedy
        self.restartsPeer = restartsPeer
    }

    /// Creates the message for a problem with the cluster file, as `raftd --check` prints it too.
    init(includingRemedy text: String) { self.init(text, remedy: "") }
}

extension Verdict {
    package func sentence(for finding: Finding) -> Sentence {
        var sentence = finding.code.sentence(Wording(finding: finding, verdict: self))
        let restarts = sentence.restartsPeer || Self.curedByRestart.contains(finding.code)
        sentence.isPostponed = (restarts || sentence.remedy.mayMoveService) && view.isLeaderPaused
        return sentence
    }

    /// The findings whose remedy restarts a peer or its machine.
    private static let curedByRestart: [Finding.Code] = [
        .needsRestart, .otherTiming, .serviceDiffers, .addressesDiffer, .systemdSilent,
        .ungatedUnit, .tooFar, .interrupted, .otherVersion,
    ]

    /// Returns the next step for a finding in words, which is empty if the cause includes it.
    package func remedyText(for finding: Finding) -> String {
        let sentence = sentence(for: finding)
        let text = sentence.remedy.text(for: view)
        return sentence.isPostponed ? "wait until the pause has ended; after that, \(text)" : text
    }

    /// The command lines in the messages about this cluster, which a terminal must not wrap.
    package var commandLines: [String] {
        findings.flatMap(commandLines(of:)) + view.reports.compactMap(\.command?.unitJournalCommand)
    }

    package func commandLines(of finding: Finding) -> [String] {
        sentence(for: finding).remedy.commandLines(for: view)
    }

    /// Returns the message for a finding as a single line, with the cause followed by the remedy.
    package func text(of finding: Finding) -> String {
        let cause = sentence(for: finding).cause
        let remedy = remedyText(for: finding)
        return remedy.isEmpty ? cause : "\(cause): \(remedy)"
    }
}

/// The words and phrases from which the declaration of a finding builds its sentence.
struct Wording {
    let finding: Finding
    let verdict: Verdict

    static let noBootstrap = "\"bootstrap\": false"
    static let acceptUnsigned = "\"unsigned\": \"accepted\""

    var view: ClusterView { verdict.view }
    var peers: [NodeID] { finding.peers }
    var detail: String { finding.detail.printable }
    var fileName: String { view.fileName.printable }

    /// What the finding's first peer reports about the service.
    var command: CommandReport? { peers.first.flatMap(view.report(of:))?.command }

    /// That peer's setup, which can differ from the leader's while an update is under way.
    var setup: SetupKind {
        command.map { SetupKind(isAddressOnly: $0.isAddressOnly) } ?? view.setup
    }

    /// The finding's machines, such as `db1 and db3`.
    var names: String { view.machines.namesJoinedByAnd(peers) }

    var isOnePeer: Bool { peers.count == 1 }
    var are: String { isOnePeer ? "is" : "are" }
    var have: String { isOnePeer ? "has" : "have" }

    /// The ending of a verb whose subject is `names`.
    var s: String { isOnePeer ? "s" : "" }

    /// Whether all peers have loopback addresses, so that the network cannot be at fault.
    var isLoopback: Bool { view.machines.areLoopback(view.peers.map(\.id)) }

    var seeLog: Remedy {
        if let script = view.script { return "see \(.script(script, "logs"))" }
        guard view.isInstalled else { return "see the log of raftd there" }
        let units = peers.compactMap { view.report(of: $0)?.command?.unit?.printable }.distinct
        return "run \(.journal(of: units + ["raftd@\(view.cluster)"])) there"
    }

    /// Returns the errors that the finding's peers report, in parentheses, or an empty string.
    ///
    /// The machines are named only if their errors differ.
    func errors(_ error: (CommandReport) -> String?) -> String {
        let errors = peers.map { view.report(of: $0)?.command.flatMap(error)?.printable }
        guard errors.distinct.count > 1 else { return errors.first?.map { " (\($0))" } ?? "" }
        let named = zip(peers, errors).compactMap { id, error in
            error.map { "\(view.machines.namesJoinedByAnd([id])): \($0)" }
        }
        return " (\(named.joined(separator: "; ")))"
    }

    /// The message for machines whose own server fails the check, which `raftd` never restarts.
    var failingServerSentence: Sentence {
        let repair: Remedy = "start or repair your server there"
        let isPaused = peers.contains { view.report(of: $0)?.isPaused == true }
        return Sentence(
            "the health check fails on \(names)\(errors(\.reason))",
            remedy: isPaused
                ? "when the work is done, \(repair)" : addingCheckTimeoutAdvice(to: repair))
    }

    /// The first step after the guard process has died on the finding's machines.
    var findGuardKiller: Remedy {
        "find out what killed raftd-guard there (\(.kernelLog) shows whether memory ran out)"
    }

    /// Returns the remedy for a failing service, which also names `--check-timeout` if the health
    /// check has timed out on one of the finding's machines.
    func addingCheckTimeoutAdvice(to remedy: Remedy) -> Remedy {
        let hasTimedOut = peers.contains { view.report(of: $0)?.command?.hasCheckTimedOut == true }
        return hasTimedOut ? "\(CommandReport.checkTimeoutAdvice); otherwise, \(remedy)" : remedy
    }

    /// The commands that give this machine's files to the finding's machines.
    var invitations: Remedy {
        peers.map { id -> Remedy in
            let host = view.address(of: id)?.host ?? "MACHINE"
            return "\(.setup("invite", view.cluster)) | \(.setup("join", on: .remote(host)))"
        }.joinedAsCommands
    }

    /// Replaces the default name `cluster.json` in a piece of advice with the actual name of the
    /// client's cluster file.
    ///
    /// The advice uses the default name because the peers write the same text to their logs.
    func substitutingFileName(in advice: String) -> Remedy {
        let usual = ClusterConfiguration.localPath
        let words = advice.split(separator: " " as Character).map { word in
            word.hasPrefix(usual) ? fileName + word.dropFirst(usual.count) : String(word)
        }
        return "\(words.joined(separator: " "))"
    }
}
