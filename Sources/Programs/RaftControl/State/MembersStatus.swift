internal import RaftCommandLine
internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// How far the members are from the peers of this machine's file, as the peers report it.
struct MembersStatus {
    private let file: ClusterConfiguration
    private let reports: [MembersReport]

    /// The newest record; `nil` if the cluster is fixed, or if no peer answers.
    let record: MembershipRecord?

    /// The states of the peers, which show who leads, and where the members are heard.
    var states: [StateReport] = []

    /// The peers that have answered, but not at their addresses in the file.
    var moved: [MovedPeer] = []

    init(_ file: ClusterConfiguration, _ reports: [MembersReport]) {
        self.file = file
        self.reports = reports
        record = reports.compactMap(\.record).max { $0.version < $1.version }
    }

    private var fileName: String { file.fileName.printable }

    var machines: Machines { Machines(file) }

    private func name(_ id: NodeID) -> String { machines.names([id]) }

    private var wanted: [NodeID] { file.listed.map(\.id).sorted() }

    /// In a fixed cluster, the file is the membership.
    private var members: [NodeID] { record?.ids ?? (reports.isEmpty ? [] : wanted) }

    private var isFixed: Bool { record == nil && !reports.isEmpty }

    var answering: [NodeID] { reports.map(\.id) }

    var hasSilentPeer: Bool { wanted.contains { report(of: $0) == nil } }

    /// Whether the peers of the file answer, and none has other ids, so that a change needs no operator.
    var isUnanimous: Bool { !hasSilentPeer && reports.allSatisfy(hasSameIDs) }

    private func report(of id: NodeID) -> MembersReport? { reports.first { $0.id == id } }

    private func hasSameIDs(_ report: MembersReport) -> Bool {
        report.file.hasSameIDs(as: file.digest)
    }

    /// Whether the members have never changed, so that the cluster may just have been founded.
    var mayBeNew: Bool { record?.version.number == 1 }

    /// What is missing until the committed members are the wanted ones, each with its present disk,
    /// and no other cluster of this name is heard.
    var waitingFor: [String] { reasons(ignoring: []) }

    /// The other machines that have not taken their invitation yet: new ones that do not answer,
    /// and those whose file has other ids.
    func uninvited(besides own: NodeID) -> (new: [NodeID], outdated: [NodeID]) {
        guard let record, report(of: own).map(hasSameIDs) == true else { return ([], []) }
        let new = wanted.filter { record[$0]?.votes != true && report(of: $0) == nil }
        return (new, reports.filter { !hasSameIDs($0) }.map(\.id))
    }

    /// Like ``waitingFor``, without what is normal while some machines await their invitation.
    func reasons(ignoring uninvited: [NodeID]) -> [String] {
        // To a new disk, the old one is a stranger; beside a leader, that holds up no recovery.
        let hearing = reports.filter { report in
            report.stranger?.kind != .member || !isLeaderHeard || !hasNewDisk(report)
        }
        let misplaced = moved.filter { wanted.contains($0.id) }.map {
            "\(name($0.id)) answers only at \($0.address); restart it with \(fileName), or start its new machine"
        }
        let strangers = Stranger.findings(hearing.map { ($0.id, $0.stranger) })
        let view = ClusterView(of: states, in: file)
        return strangers.map(view.verdict.text) + unfinished(ignoring: uninvited) + misplaced
    }

    private func unfinished(ignoring uninvited: [NodeID]) -> [String] {
        guard !reports.isEmpty else { return ["no peer answers, or all run an earlier version"] }
        guard let record else {
            let silent = wanted.filter { report(of: $0) == nil }
            return silent.isEmpty
                ? otherFiles(ignoring: []) + [
                    "the cluster is fixed until it has a leader that hears all peers"
                ]
                : silent.map {
                    "the cluster is fixed: \(name($0)) does not answer, or runs an earlier version"
                }
        }
        let newDisks = reports.filter(hasNewDisk)
        let isCommitted = record.membership().isQuorum { id in
            guard let standing = report(of: id)?.file.standing else { return false }
            return standing.history == record.history && !standing.isUnsaved
                && standing.version?.number == record.version.number
        }
        guard record.ids != wanted || record.phase != .settled || !newDisks.isEmpty || !isCommitted
        else { return [] }
        let absent = wanted.filter { record[$0]?.votes != true && report(of: $0) == nil }
        var reasons = absent.filter { !uninvited.contains($0) }.map {
            "\(name($0)) does not answer"
        }
        if record.ids != wanted { reasons += otherFiles(ignoring: uninvited) }
        reasons += reports.compactMap(\.waitingFor)
            .filter { !isRoutine($0, whileAwaiting: uninvited) }
            .map(machines.replacingIDs).filter { !reasons.contains($0) }
        // Only one at a time, because the old disks may be the majority.
        reasons += newDisks.compactMap { oldDisk(of: $0.id) }.prefix(1)
        if !hasMajority, !isLeaderHeard {
            reasons.append(
                "a majority of the members does not answer; start them, or see raftctl recover")
        } else if !hasMajority, reasons.isEmpty, newDisks.isEmpty {
            reasons.append("there is a leader, but too few members answer this machine")
        }
        guard reasons.isEmpty, uninvited.isEmpty else { return reasons }
        return newDisks.map { "the new disk of \(name($0.id)) has no vote yet" }
            + (newDisks.isEmpty ? ["the leader has not finished the change"] : [])
    }

    /// The end of the leader's sentence about a new peer that is catching up.
    static let gettingTheLog = "is getting the log"

    /// Whether the leader's reason to wait is a normal step of every change.
    private static func isProgress(_ reason: String) -> Bool {
        let steps = [
            gettingTheLog, "has not answered for 2 s yet",
            "a majority has not saved the members and the log yet",
        ]
        return steps.contains(where: reason.hasSuffix)
    }

    /// Whether the leader's reason to wait goes away by itself, or with the remaining invitations.
    ///
    /// The leader reports only a sentence. One that is not listed here counts as a real obstacle.
    private func isRoutine(_ reason: String, whileAwaiting uninvited: [NodeID]) -> Bool {
        guard !uninvited.isEmpty else { return false }
        return Self.isProgress(reason)
            || uninvited.contains {
                reason == "peer \($0) does not answer"
                    || reason.hasPrefix("peer \($0) has other ids")
            }
    }

    /// Whether ``states`` can change what the members wait for.
    var needsStates: Bool { record != nil && (!hasMajority || reports.contains(where: hasNewDisk)) }

    /// Whether a majority of the members answers this machine, each with its own disk.
    private var hasMajority: Bool {
        guard let record else { return false }
        return record.membership().isQuorum {
            record.counts($0, disk: report(of: $0)?.file.standing?.disk)
        }
    }

    private func hasNewDisk(_ report: MembersReport) -> Bool {
        record?[report.id].map { $0.votes && $0.disk != report.file.standing?.disk } ?? false
    }

    /// Only a leader says what a change waits for, but any peer says that it has refused a reload.
    private var isLeaderHeard: Bool {
        reports.contains { $0.waitingFor != nil && !hasRefused($0) }
            || states.contains { $0.leader.map($0.unheard.contains) == false }
    }

    private func hasRefused(_ report: MembersReport) -> Bool {
        states.contains { $0.id == report.id && $0.refusal != nil }
    }

    /// Where the member still runs under whose id a new disk answers; `nil` if no peer hears it.
    private func oldDisk(of id: NodeID) -> String? {
        states.flatMap(\.moved).first { $0.id == id }.map {
            "the old disk of \(name(id)) still runs at \($0.address); stop it, and the new one gets "
                + "its vote"
        }
    }

    private func otherFiles(ignoring uninvited: [NodeID]) -> [String] {
        guard reports.contains(where: hasSameIDs) else {
            return [
                "no peer has the ids of this machine's \(fileName); invite from the machine with the right file, or copy it and reload"
            ]
        }
        return reports.filter { !hasSameIDs($0) && !uninvited.contains($0.id) }.map {
            "\(name($0.id)) has other ids in its file than this machine; invite it, or copy the right file and reload"
        }
    }

    private func part(of id: NodeID) -> String {
        guard let record else { return isFixed ? "member" : "-" }
        guard let member = record[id], member.votes else { return "no member" }
        if let disk = report(of: id)?.file.standing?.disk, disk != member.disk { return "new disk" }
        return member.part == .voter ? "member" : member.part.rawValue
    }

    func lines(_ paint: Paint, width: Int? = nil) -> [String] {
        let rows = file.peers.map { peer -> [Table.Cell] in
            let kind: Table.Cell =
                switch report(of: peer.id) {
                case nil: .init("no answer", .bad)
                case let report? where !hasSameIDs(report): .init("other ids", .doubtful)
                case let report?
                where report.file.difference(from: (file.digest.safety, file.digest.layout)) != nil:
                    .init("same ids", .doubtful)
                case _?: "same"
                }
            return ["\(peer.id)", "\(peer.address)", "\(part(of: peer.id))", kind]
        }
        let table = Table(
            columns: [("ID", true), ("ADDRESS", false), ("PART", false), ("FILE", false)],
            rows: rows)
        let waits = waitingFor.map { paint("waiting: \($0.printable)", .doubtful) }
        let names = machines.areNamed ? machines.names(members) : members.listed
        let present = record == nil ? [] : ["the members are \(names)"]
        let done = paint("the members are \(names), as in \(fileName)", .good)
        // The leader may still report a step of the change that has just been completed.
        let remarks = reports.compactMap(\.waitingFor).filter { !Self.isProgress($0) }.map {
            paint(machines.replacingIDs(in: $0).printable, .doubtful)
        }
        return table.lines(paint, width: width) + [""]
            + (waits.isEmpty ? remarks + [done] : present + waits).wrapped(to: width)
    }

    var json: String {
        JSONWriter.line { json in
            json.write(members.map(\.number), "members")
            json.write(wanted.map(\.number), "wanted")
            json.write(texts: waitingFor, "waitingFor")
            json.write(isFixed, "fixed")
            json.writeList(of: file.peers, "peers") { peer, json in
                json.write(peer.id.number, "id")
                json.write("\(peer.address)", "address")
                json.write(part(of: peer.id), "part")
                json.write(report(of: peer.id) != nil, "reachable")
                guard let report = report(of: peer.id) else { return }
                json.write(hasSameIDs(report), "sameIds")
                json.write(report.file.standing?.disk, "disk")
                json.write(report.file.standing?.history, "history")
                if let remark = report.waitingFor { json.write(remark, "remark") }
            }
        }
    }
}
