internal import Raft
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

    /// Why `init` must not run here; `nil` if it may begin, or finish.
    var objectionToInit: String? {
        guard !isFounding else { return nil }
        guard !hasConfiguration, owner == nil else {
            return "this machine has the cluster \(name) already, in "
                + "\(hasConfiguration ? paths.configuration : paths.data); init runs once, and the "
                + "other machines use raftctl join"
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

    /// What the other machines need once this machine's peer has stopped for good.
    var adviceAfterLeaving: String {
        guard let owner, let record, record[owner]?.votes == true else {
            let others = "If the file of the other machines lists this one, remove it there."
            return record == nil ? others : "It was no member, so the other machines need nothing."
        }
        let others = record.ids.filter { $0 != owner }
        guard !others.isEmpty else { return "It was the only member, so the cluster has stopped." }
        let edit =
            "remove peer \(owner) from \(paths.configuration), type systemctl reload raftd@\(name)"
        guard others.count > record.ids.count / 2 else {
            return
                "Without it, the cluster has no majority. On the other machine, \(edit), and then "
                + "raftctl --cluster \(name) recover --gone \(owner)."
        }
        return
            "It still counts as a member. On another machine, \(edit), and invite the others again."
    }
}
