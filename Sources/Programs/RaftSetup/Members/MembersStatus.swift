internal import RaftCommandLine
internal import RaftControlKit
internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Compares the cluster's actual members with the peers in this machine's cluster file, and
/// explains what a membership change is waiting for.
///
/// The operator changes the members by changing the cluster file on every machine, after which the
/// leader carries out the change. `raftctl members` displays this status, and `raftctl join` polls
/// it.
///
/// The actual members come from the newest membership record that any peer reports. A cluster is
/// called *fixed* while it has no such record, which is until one leader has heard all peers.
/// Its members are then simply the peers in the cluster file.
struct MembersStatus {
    private let file: ClusterConfiguration
    private let reports: [MembersReport]

    /// The newest membership record that a peer has reported.
    ///
    /// It is `nil` if no peer answers, or if the members are fixed by the cluster file.
    let record: MembershipRecord?

    /// The peers' state reports, which show the leader and the address from which each member's
    /// messages arrive.
    var states: [StateReport] = []

    /// The peers that have answered from a different address than the one in the cluster file.
    var moved: [MovedPeer] = []

    init(_ file: ClusterConfiguration, _ reports: [MembersReport]) {
        self.file = file
        self.reports = reports
        record = reports.newestRecord
    }

    private var fileName: String { file.fileName.printable }

    var machines: MachineNames { MachineNames(file) }

    private func machineName(_ id: NodeID) -> String { machines.namesJoinedByAnd([id]) }

    /// The ids of the peers in the cluster file, which are to become the members.
    private var desiredMembers: [NodeID] { file.listedPeers.map(\.id).sorted() }

    /// The ids of the current members.
    ///
    /// They normally come from the membership record. If peers answer but none has a record, they
    /// come from the cluster file.
    private var members: [NodeID] { record?.ids ?? (reports.isEmpty ? [] : desiredMembers) }

    /// Whether the cluster file alone defines the members, because none of the answering peers has
    /// a membership record.
    private var isFixed: Bool { record == nil && !reports.isEmpty }

    var answeringPeers: [NodeID] { reports.map(\.id) }

    var hasSilentPeer: Bool { desiredMembers.contains { report(of: $0) == nil } }

    /// Whether every peer in the cluster file answers and lists the same peer ids.
    ///
    /// A membership change can then finish without the operator.
    var allPeersAgreeOnIDs: Bool { !hasSilentPeer && reports.allSatisfy(listsSamePeerIDs) }

    private func report(of id: NodeID) -> MembersReport? { reports.first { $0.id == id } }

    /// Returns whether the reporting peer's cluster file lists the same peer ids as this machine's.
    private func listsSamePeerIDs(_ report: MembersReport) -> Bool {
        report.digest.hasSameIDs(as: file.digest)
    }

    /// Whether the cluster may have just been created, because its members have never changed.
    var mayBeNew: Bool { record?.version.number == 1 }

    /// The reasons why the membership is not settled yet, as phrases for the operator.
    ///
    /// The membership is settled once all of the following are true:
    ///
    /// - The committed members match the cluster file.
    /// - No member's disk has been replaced since it was recorded.
    /// - No peer receives messages from another cluster with the same name.
    var waitingFor: [String] { reasonsMembershipIsUnsettled(ignoring: []).map(\.sentence) }

    /// Returns the peers on other machines that still need an invitation from `raftctl invite`.
    ///
    /// The `new` peers are not voting members yet, and do not answer. The `outdated` peers answer,
    /// but their cluster file lists different peer ids than this machine's.
    func uninvitedPeers(excluding own: NodeID) -> (new: [NodeID], outdated: [NodeID]) {
        guard let record, report(of: own).map(listsSamePeerIDs) == true else { return ([], []) }
        let new = desiredMembers.filter { record[$0]?.isVoting != true && report(of: $0) == nil }
        return (new, reports.filter { !listsSamePeerIDs($0) }.map(\.id))
    }

    /// Returns the reasons why the membership is not settled yet.
    ///
    /// The peers in `uninvited` have not run `raftctl join` yet. Delays that are to be expected
    /// until they do are left out.
    func reasonsMembershipIsUnsettled(ignoring uninvited: [NodeID]) -> [ChangeBlocker] {
        // A peer with a new disk reports its old disk as a foreign peer. While there is a leader,
        // that does not hold up the recovery, so such a report is ignored.
        let relevantReports = reports.filter { report in
            let hearsOldDisk = report.foreignPeer?.kind == .member && hasReplacedDisk(report)
            return !(hearsOldDisk && leader != nil)
        }
        let misplaced = moved.filter { desiredMembers.contains($0.id) }.map {
            "\(machineName($0.id)) answers only at \($0.address); restart it with \(fileName), or start its new machine"
        }
        let foreignPeers = ForeignPeer.foreignPeerFindings(
            relevantReports.map { ($0.id, $0.foreignPeer) })
        let view = ClusterView(of: states, in: file)
        return foreignPeers.map { ChangeBlocker(view.verdict.text(of: $0)) }
            + reasonsChangeIsIncomplete(ignoring: uninvited)
            + misplaced.map { ChangeBlocker($0) }
    }

    /// Returns the reasons why the membership change is incomplete, or an empty list if it is
    /// complete.
    private func reasonsChangeIsIncomplete(ignoring uninvited: [NodeID]) -> [ChangeBlocker] {
        guard let record else { return reasonsRecordIsMissing.map { ChangeBlocker($0) } }
        let newDisks = reports.filter(hasReplacedDisk)
        let isCommitted = record.votingMembership().isQuorum { id in
            guard let header = report(of: id)?.digest.membershipHeader else { return false }
            return header.clusterID == record.clusterID && !header.isUnsaved
                && header.version?.number == record.version.number
        }
        let isComplete =
            record.ids == desiredMembers && record.phase == .settled && newDisks.isEmpty
            && isCommitted
        guard !isComplete else { return [] }
        if let removalNotice { return [ChangeBlocker(removalNotice)] }
        let absent = desiredMembers.filter { record[$0]?.isVoting != true && report(of: $0) == nil }
        var observed = absent.filter { !uninvited.contains($0) }.map {
            "\(machineName($0)) does not answer"
        }
        if record.ids != desiredMembers { observed += fileMismatchMessages(ignoring: uninvited) }
        var reasons = observed.map { ChangeBlocker($0) }
        reasons += reportedBlockers.filter {
            !isExpected($0, whileAwaiting: uninvited) && !observed.contains($0.sentence)
        }
        // The operator is asked to stop only one old disk at a time, because the old disks may be
        // the majority.
        if let advice = newDisks.compactMap({ adviceToStopReplacedPeer(for: $0.id) }).first {
            reasons.append(ChangeBlocker(advice))
        }
        if !hasMajority, leader == nil {
            let advice =
                file.script.map { "\($0) status says what to do" }
                ?? "start them, or see raftctl recover if they are gone for good"
                + machines.recoveryWarning(for: answeringPeers)
            reasons.append(ChangeBlocker("a majority of the members does not answer; \(advice)"))
        } else if !hasMajority, reasons.isEmpty, newDisks.isEmpty, let leader {
            reasons.append(
                ChangeBlocker(
                    "\(machineName(leader)) still leads, but too few members answer this machine"))
        }
        guard reasons.isEmpty, uninvited.isEmpty else { return reasons }
        if newDisks.isEmpty { return [ChangeBlocker("the leader has not finished the change")] }
        return newDisks.map {
            ChangeBlocker("the new disk of \(machineName($0.id)) has no vote yet")
        }
    }

    /// The message that this machine's cluster file is that of a removed machine, so that no change
    /// is to be expected.
    ///
    /// It is `nil` if a member has the same file, because the machine is then being added again.
    private var removalNotice: String? {
        guard !removedPeers.isEmpty else { return nil }
        return ClusterView(of: [], in: file).verdict.text(of: Finding(.removed, removedPeers))
    }

    private var removedPeers: [NodeID] {
        let sameFile = reports.filter { $0.digest.isSameFile(as: file.digest) }
        return hasMajority && sameFile.allSatisfy(isRemovedButListed) ? sameFile.map(\.id) : []
    }

    private func isRemovedButListed(_ report: MembersReport) -> Bool {
        guard let record, let peer = file.listedPeers.first(where: { $0.id == report.id }) else {
            return false
        }
        return record.hasRemoved(
            peer.id, disk: report.digest.membershipHeader?.disk, at: "\(peer.address)")
    }

    /// The next steps for the machines that do not answer, beginning with any invitations.
    private var adviceForSilentMachines: [String] {
        guard let checks = checksForSilentMachines() else { return [] }
        let new = desiredMembers.filter { !members.contains($0) && report(of: $0) == nil }
        guard record != nil, !new.isEmpty, ClusterView(of: [], in: file).isInstalled else {
            return ["check \(checks)"]
        }
        return new.map { "\(machineName($0)) has not joined yet, so run: \(invitation(of: $0))" }
            + ["if that does not help, check \(checks)"]
    }

    private func invitation(of id: NodeID) -> String {
        RolloutCommand.invite(machines.name(of: id), to: file.cluster.shellQuoted).line
    }

    private var reasonsRecordIsMissing: [String] {
        guard !reports.isEmpty else { return ["no peer answers"] }
        let silent = desiredMembers.filter { report(of: $0) == nil }
        return silent.isEmpty
            ? fileMismatchMessages(ignoring: []) + [
                "the cluster is fixed until it has a leader that hears all peers"
            ]
            : silent.map { "the cluster is fixed: \(machineName($0)) does not answer" }
    }

    /// The blockers that the peers report, with machine names instead of ids in their sentences.
    private var reportedBlockers: [ChangeBlocker] {
        reports.compactMap(\.waitingFor).map {
            ChangeBlocker(machines.replacingIDs(in: $0.sentence), code: $0.code, peer: $0.peer)
        }
    }

    /// Returns what to check on the machines that do not answer, as a clause that follows "check".
    ///
    /// The result is `nil` if each peer in the cluster file answers, has a loopback address, or is
    /// `uninvited`.
    func checksForSilentMachines(ignoring uninvited: [NodeID] = []) -> String? {
        let silent = file.listedPeers.filter {
            report(of: $0.id) == nil && !$0.address.isLoopback && !uninvited.contains($0.id)
        }
        guard !silent.isEmpty else { return nil }
        let ports = Set(silent.map(\.address.port)).sorted().map { "\($0)" }
        return "that raftd runs on \(machines.namesJoinedByAnd(silent.map(\.id))), and that the "
            + "firewall lets UDP port\(ports.count == 1 ? "" : "s") \(ports.joinedAsList(with: "and")) pass"
    }

    /// Returns whether a delay of the membership change is to be expected while the `uninvited`
    /// peers have not joined.
    ///
    /// It is expected if it is a normal step of the change, or if an uninvited peer is silent or
    /// has an old cluster file.
    private func isExpected(_ blocker: ChangeBlocker, whileAwaiting uninvited: [NodeID]) -> Bool {
        guard !uninvited.isEmpty else { return false }
        let needsInvitation = blocker.code == .silent || blocker.code == .otherIDs
        return blocker.isNormalStep || needsInvitation && uninvited.contains { $0 == blocker.peer }
    }

    /// Whether the caller should also query the peers' state, and store the replies in `states`.
    ///
    /// The state helps to explain a stalled membership change if no majority answers, or if a
    /// member's disk has been replaced.
    var needsStates: Bool {
        guard record != nil else { return false }
        return !hasMajority || reports.contains(where: hasReplacedDisk)
    }

    /// Whether a majority of the members answers this machine.
    ///
    /// A member does not count if its disk differs from the one in the membership record.
    private var hasMajority: Bool {
        guard let record else { return false }
        return record.votingMembership().isQuorum {
            record.hasVoter($0, disk: report(of: $0)?.digest.membershipHeader?.disk)
        }
    }

    /// Returns whether a voting member's disk has been replaced, judging by the disk id in the
    /// membership record.
    private func hasReplacedDisk(_ report: MembersReport) -> Bool {
        record?[report.id].map { $0.isVoting && $0.disk != report.digest.membershipHeader?.disk }
            ?? false
    }

    /// The peer that `raftctl state` would name as the leader, judging by `states`.
    private var leader: NodeID? {
        let view = ClusterView(of: states, in: file)
        return view.agreement.agreedLeader?.leader ?? view.activeLeader
    }

    /// Returns a message that asks the operator to stop the old instance of a replaced member.
    ///
    /// After a member is replaced, two processes may run under the same `id`: one with the old
    /// disk, and one with the new disk. The new one gets its vote once the old one is stopped. The
    /// result is `nil` if no peer hears from the old instance.
    private func adviceToStopReplacedPeer(for id: NodeID) -> String? {
        states.flatMap(\.moved).first { $0.id == id }.map {
            "the old disk of \(machineName(id)) still runs at \($0.address); stop it, and the new one gets "
                + "its vote"
        }
    }

    /// Returns messages about the peers whose cluster file lists different ids than this machine's.
    private func fileMismatchMessages(ignoring uninvited: [NodeID]) -> [String] {
        guard reports.contains(where: listsSamePeerIDs) else {
            return [
                "no peer has the ids of this machine's \(fileName); invite from the machine with the right file, or copy it and reload"
            ]
        }
        return reports.filter { !listsSamePeerIDs($0) && !uninvited.contains($0.id) }.map {
            "\(machineName($0.id)) has other ids in its file than this machine; invite it, or copy the right file and reload"
        }
    }

    /// Returns a peer's membership status for the `PART` column, such as "member" or "new disk".
    private func membershipLabel(of id: NodeID) -> String {
        guard let record else { return isFixed ? "member" : "-" }
        guard let member = record[id], member.isVoting else { return "no member" }
        if let disk = report(of: id)?.digest.membershipHeader?.disk, disk != member.disk {
            return "new disk"
        }
        return member.status == .voter ? "member" : member.status.rawValue
    }

    /// Returns the lines that `raftctl members` prints: a table of the peers, followed by the
    /// members and what a change is waiting for.
    func lines(_ paint: TextPainter, width: Int? = nil) -> [String] {
        let rows = file.peers.map { peer -> [Table.Cell] in
            let kind: Table.Cell =
                switch report(of: peer.id) {
                case nil: .init("no answer", .bad)
                case let report? where !listsSamePeerIDs(report): .init("other ids", .doubtful)
                case let report? where !report.digest.isSameFile(as: file.digest):
                    .init("same ids", .doubtful)
                case _?: "same"
                }
            return ["\(peer.id)", "\(peer.address)", "\(membershipLabel(of: peer.id))", kind]
        }
        let table = Table(
            columns: [("ID", true), ("ADDRESS", false), ("PART", false), ("FILE", false)],
            rows: rows)
        let waits = waitingFor.map { paint("waiting: \($0.printable)", .doubtful) }
        let names =
            machines.usesHostNames ? machines.namesJoinedByAnd(members) : members.commaSeparated
        let present = record == nil ? [] : ["the members are \(names)"]
        let done = paint("the members are \(names), as in \(fileName)", .good)
        // The leader may still report a step of the change that has just been completed.
        let remarks = reportedBlockers.filter { !$0.isNormalStep }.map {
            paint($0.sentence.printable, .doubtful)
        }
        let advice = adviceForSilentMachines.map { paint($0, .doubtful) }
        let reasons = removalNotice.map { [paint($0, .doubtful)] } ?? waits + advice
        let summary = waits.isEmpty ? remarks + advice + [done] : present + reasons
        return table.lines(paint, width: width) + [""]
            + summary.wrapped(to: width, keepingWhole: commandLines)
    }

    /// The command lines that the sentences below the table may have.
    private var commandLines: [String] {
        let findings =
            ForeignPeer.foreignPeerFindings(reports.map { ($0.id, $0.foreignPeer) })
            + [Finding(.removed, removedPeers)]
        let verdict = ClusterView(of: states, in: file).verdict
        return desiredMembers.map(invitation) + findings.flatMap(verdict.commandLines(of:))
    }

    /// The output of `raftctl members --json`.
    var json: String {
        JSONWriter.objectLine { json in
            json.write(members.map(\.number), "members")
            json.write(desiredMembers.map(\.number), "wanted")
            json.write(texts: waitingFor, "waitingFor")
            json.write(isFixed, "fixed")
            json.writeList(of: file.peers, "peers") { peer, json in
                json.write(peer.id.number, "id")
                json.write("\(peer.address)", "address")
                json.write(membershipLabel(of: peer.id), "part")
                json.write(report(of: peer.id) != nil, "reachable")
                guard let report = report(of: peer.id) else { return }
                json.write(listsSamePeerIDs(report), "sameIds")
                json.write(report.digest.membershipHeader?.disk, "disk")
                json.write(report.digest.membershipHeader?.clusterID, "history")
                if let remark = report.waitingFor { json.write(remark.sentence, "remark") }
            }
        }
    }
}
