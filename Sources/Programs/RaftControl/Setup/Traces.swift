internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftWire

/// The paths and the unit of a cluster on a machine.
struct SetupPaths {
    let name: String

    var configuration: String { "\(ClusterConfiguration.systemDirectory)/\(name).json" }
    var newKey: String { "\(ClusterConfiguration.systemDirectory)/\(name).key" }
    var note: String { "\(ClusterConfiguration.systemDirectory)/\(name).setup" }
    var data: String { "/var/lib/raft/\(name)" }
    var unit: String { "raftd@\(name).service" }

    /// The name sorts before `override.conf`, so that `systemctl edit` has the last word.
    var dropIn: String { "/etc/systemd/system/\(unit).d/50-raftctl.conf" }

    /// The drop-in that keeps the running peer's user until its restart.
    var dropInUntilRestart: String { "/run/systemd/system/\(unit).d/60-until-restart.conf" }
}

/// What a machine has of a cluster, and what `init`, `invite`, `join` and `leave` conclude from that.
struct Traces {
    let paths: SetupPaths
    var note: SetupNote?
    var hasConfiguration = false
    var hasNewKey = false
    var hasDropIn = false

    /// The id of the peer that owns the data directory.
    var owner: NodeID?

    /// The members, as the data directory has them.
    var record: MembershipRecord?

    private var name: String { paths.name }

    var isFounding: Bool { note?.unfinished == .founding }

    /// This machine's history, after those that it continues; empty if it is bound to none.
    var histories: [UInt64] {
        record.map { $0.ancestors + [$0.history] } ?? (hasDropIn ? note?.histories ?? [] : [])
    }

    /// Why `init` must not run here; `nil` if it may begin.
    var objectionToInit: String? {
        guard !hasConfiguration, owner == nil else {
            return "this machine has the cluster \(name) already, in "
                + "\(hasConfiguration ? paths.configuration : paths.data); init runs once, and the "
                + "other machines use raftctl join. See raftctl update, and raftctl leave --undo"
        }
        return hasNewKey ? "\(paths.newKey) exists already; move it away, or use raftctl join" : nil
    }

    /// Why this machine cannot invite others; `nil` if it can.
    var objectionToInvite: String? {
        if let unfinished = note?.unfinished {
            return "raftctl \(unfinished.rawValue) has not finished on this machine; type it again"
        }
        return hasConfiguration ? nil : "there is no \(paths.configuration) on this machine"
    }

    /// Why this machine must not take an invitation; `nil` if it may.
    func objection(to invitation: Invitation) -> String? {
        if let own = histories.last, !invitation.histories.contains(own) {
            return
                "the invitation is from another history of \(name) than this machine; to give up "
                + "this machine's data, type raftctl leave \(name), remove \(paths.data), and join again"
        }
        guard let note, invitation.age < note.age,
            !histories.isEmpty || note.histories.contains(where: invitation.histories.contains)
        else { return nil }
        return "the invitation is older than what this machine has; invite it again from a machine "
            + "with the latest files"
    }

    /// The members in the data directory; during a change, the old and the new ones.
    var voters: [NodeID] { record?.members.filter(\.votes).map(\.id) ?? [] }

    /// The members; another peer knows better if this one has missed its removal.
    func members(_ view: ClusterView?) -> [NodeID] {
        if let report = view?.newestMembers, let version = report.configuration?.standing?.version,
            record.map({ $0.version < version && !report.isChanging }) ?? true
        {
            return report.members
        }
        return record == nil && view?.mayBootstrap == true ? view?.members ?? [] : voters
    }

    /// Why `leave --undo` must not run here; `nil` if it may.
    func objectionToUndo(_ view: ClusterView?, isForced: Bool) -> String? {
        guard let owner, members(view).contains(owner) else { return nil }
        guard members(view) == [owner] else {
            return
                "this machine is one of several members of \(name). On one that stays, type raftctl "
                + "update \(name) with the machines that stay, and the commands that it prints. Then type "
                + "raftctl leave \(name) --undo on each removed machine, and last on the only member. "
                + "If the others have left already, type raftctl leave \(name), move \(paths.data) "
                + "away, type this again, and enable the unit on one machine"
        }
        guard !isForced, let lost = record?.members.filter({ $0.part == .lost }), !lost.isEmpty
        else { return nil }
        // A recovery also marks the members that were removed before it, because the lost majority
        // may have added them again. So these are not always the machines of `recover --gone`.
        let hosts = lost.map { (try? PeerAddress($0.address))?.host ?? "peer \($0.id)" }
        return "\(name) has been through a recovery, so it cannot rule out that a former member "
            + "still has the old cluster and runs the service too. Check \(hosts.listed(with: "and")), "
            + "and add --force if each has left or was wiped"
    }

    /// What the other machines need once this machine's peer has stopped for good.
    func adviceAfterLeaving(_ view: ClusterView?) -> String {
        let members = members(view)
        guard let owner, members.contains(owner) else {
            let others = "If the file of the other machines lists this one, remove it there."
            return record == nil ? others : "It was no member, so the other machines need nothing."
        }
        guard members != [owner] else {
            return
                "It was the only member, so the cluster has stopped. For the plain service, add --undo."
        }
        let gone = members.filter { $0 == owner || view != nil && view?.report(of: $0) == nil }
        guard gone != members else {
            return "It still counts as a member, and no other one answers."
        }
        let update = "On another machine, type raftctl update \(name) with the machines that stay"
        guard gone.count * 2 < members.count else {
            return
                "Without it, the cluster has no majority, so the service stops. \(update), and then "
                + "raftctl --cluster \(name) recover --gone \(gone.map { "\($0)" }.joined(separator: ","))."
        }
        return "It still counts as a member. \(update), and invite the others again."
    }
}
