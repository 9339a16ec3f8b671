internal import RaftCommandLine
internal import Raft
package import RaftWire

// Whether the service runs on the leader, and whether another peer could run it.
extension ClusterView {
    var serviceFindings: [Finding] {
        let failed = ids {
            $0.command?.state == .cannotStart && !$0.isUnfit && $0.id != leaderReport?.id
        }
        let uncleaned = ids { $0.command?.cleanup != nil }
        return [
            withoutCommand, withoutGate, notRunning,
            failed.finding(.warning, "could", "could", "not start the service"),
            uncleaned.isEmpty
                ? nil
                : Finding(
                    .fault, uncleaned,
                    "the clean-up has failed on \(uncleaned.asPeers), and is being repeated"),
            withoutSuccessor ?? unprovenSuccessors, mixedStandbys, escaping,
        ].compactMap(\.self)
    }

    /// The members that may lead, and lack the command that others have.
    ///
    /// That is how a new command is rolled out, so it holds up no rollout while the service runs.
    private var withoutCommand: Finding? {
        guard reports.contains(where: { $0.command != nil && $0.priority != 0 }) else { return nil }
        let lacking = ids { $0.lacksCommand && $0.priority != 0 && members.contains($0.id) }
        let isLeading = lacking.contains { $0 == leaderReport?.id }
        return lacking.finding(
            isLeading ? .outage : .fault, "has", "have",
            isLeading
                ? "no command, so the service runs nowhere"
                : "no command, and cannot run the service",
            remedy: "give raftd the same command there, or priority 0", holdsRollout: isLeading)
    }

    private var withoutGate: Finding? {
        ids { $0.command?.lacksGate == true }.finding(
            .outage, "has", "have", "lost the gate of a unit, which may run twice",
            remedy: "restore the drop-in with raftctl join, and restart raftd there")
    }

    /// The finding if the leader's service is on its way; the outcome names any trouble.
    private var notRunning: Finding? {
        guard let leader = leaderReport, let command = leader.command else { return nil }
        guard command.waiting != .warming else {
            return Finding(
                .fault, [leader.id],
                "the service does not work yet: its standby on peer \(leader.id) is warming")
        }
        guard command.trouble == nil else { return nil }
        guard command.state != .running else {
            let cause = "the service has not passed its health check yet"
            return command.isUnchecked
                ? Finding(.warning, [leader.id], cause, holdsRollout: true) : nil
        }
        return Finding(
            .fault, [leader.id], "the service does not run on peer \(leader.id) at present"
        ).unsummarized
    }

    /// The finding if there are successors, but none of them could take the service over at once.
    package var withoutSuccessor: Finding? {
        let hasService = leaderReport?.command != nil
        let unable = successors.filter { $0.command?.isUnable ?? (hasService && $0.lacksCommand) }
        let standbys = successors.compactMap(\.command?.waiting)
        // A warming peer that wins the election hands over only to a ready one, never to a cold one.
        guard leaderReport?.command?.waiting != .warming, !unable.isEmpty,
            unable.count == successors.count
                || standbys.contains(.warming) && !standbys.contains(.ready)
        else { return nil }
        let (ids, commands) = (unable.map(\.id), unable.compactMap(\.command))
        guard !commands.isEmpty else {
            return Finding(
                .fault, ids, "no other peer has the command",
                remedy: "give raftd the same command there", holdsRollout: false
            ).unsummarized
        }
        guard commands.contains(where: { $0.waiting == .warming }) else {
            return Finding(
                .fault, ids, "no other peer can start the service",
                remedy: "correct what their logs name, then try one with raftctl transfer")
        }
        let isWarming = commands.contains { $0.waiting == .warming && $0.reason == nil }
        return Finding(
            .fault, ids, "no standby is ready to take over",
            remedy: isWarming ? nil : "they keep failing; see the logs of \(ids.asPeers)")
    }

    /// Only a warning, because a follower cannot know whether the cause of its failure is gone.
    private var unprovenSuccessors: Finding? {
        guard successors.allSatisfy({ $0.command?.hasFailed == true }) else { return nil }
        return successors.map(\.id).finding(
            .warning, "has", "have", "not run the service since it failed there",
            remedy: "try that with raftctl transfer")
    }

    /// Only advice, because the service may never use its right to become another user.
    private var escaping: Finding? {
        ids { $0.command?.mayEscape == true }.finding(
            .advice, "has", "have",
            "CAP_SETUID without CAP_KILL, so workers of another user would outlive the lease",
            remedy: "add CAP_KILL to AmbientCapabilities= and CapabilityBoundingSet=")
    }

    /// The advice if only some of the peers that may lead run with `--standby`.
    package var mixedStandbys: Finding? {
        let with = ids { $0.command?.standby != nil }
        let without = ids { $0.command?.standby == nil && $0.priority != 0 }
            .filter(members.contains)
        guard !with.isEmpty, !without.isEmpty else { return nil }
        return Finding(
            .advice, without, "only some peers run with --standby",
            remedy: "add it on \(without.asPeers), or the service starts cold there")
    }
}

extension StateReport {
    /// A reply that is too long loses its version before its command.
    fileprivate var lacksCommand: Bool { command == nil && version != nil }
}

extension CommandReport {
    /// How long a follower whose command has failed counts as no successor: its shortest resignation.
    package static let distrust = Duration.seconds(10)

    /// `warming` or `ready`; `nil` after the answer, and without `--standby`.
    package var waiting: Standby? { standby == .answered ? nil : standby }

    fileprivate var hasFailed: Bool { state == .backingOff && exits > 0 && lastStatus != 0 }

    fileprivate var isUnable: Bool {
        waiting == .warming || state == .cannotStart || hasFailed && since < Self.distrust
    }

    /// The reason why the command does not do its work, or does not end; `nil` if there is none.
    package var trouble: String? {
        switch state {
        case .idle, .starting, .running, .stopping: reason?.printable ?? keepsFailing
        case .backingOff: "\(ends)\(reason.map { ", \($0.printable)" } ?? "")\(nextTryInWords)"
        case .cannotStart:
            "cannot start: \((reason ?? "unknown reason").printable)\(nextTryInWords)"
        case .failingCheck: "fails its check" + (reason.map { ": \($0.printable)" } ?? "")
        }
    }

    /// The words for a command that runs again, but has not yet outlived its last runs.
    package var keepsFailing: String? {
        guard let failures, state == .starting || state == .running else { return nil }
        return
            "keeps failing: \(lastStatus.map { "status \($0), " } ?? "")\(failures) times in a row"
    }

    /// The end of a sentence that says when the command starts again; empty if it does not.
    package var nextTryInWords: String { nextTry.map { ", next try in \($0.inWords)" } ?? "" }

    private var ends: String {
        guard let lastStatus else { return "exited" }
        return exits > 1
            ? "exited \(exits) times (status \(lastStatus))" : "exited with status \(lastStatus)"
    }
}
