internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Flag {
    fileprivate static let to = Flag(
        "--to", .required("ID"),
        "the id or host of the peer that is to lead (default: the most up-to-date one)")
}

extension Command {
    static let transfer = Command(
        syntax: CommandSyntax(
            "transfer", "transfer the leadership to another peer",
            explanation: """
                Asks the leader to transfer its leadership, waits for the outcome, and prints the new
                leader. This needs the key file. If the cluster has no keys, run it on the leader's
                machine. Without --timeout, it waits as long as the leader's command takes to end.
                Exits with 1 if the leadership was not transferred, or not to the peer that --to
                names.
                """,
            flags: [.to], examples: ["raftctl transfer --to 3", "raftctl transfer --to db2"])
    ) { context in
        let client = try context.connect()
        let context = context.allowing(electionTimeouts: 1, of: client.configuration.timing)
        let target = try context.id(.to, client)
        let (found, view) = try client.leader(until: context.deadline)
        guard let old = found else {
            throw CommandError("there is no leader to hand over: \(context.verdict(on: view))")
        }
        guard old.leader != target else {
            try context.write(old, client, as: "\(old) already")
            return .done
        }
        let begun = Instant.now
        let new = try context.transfer(old, to: target, client)
        if let complaint = new.complaint(after: old, wanted: target) {
            throw CommandError(complaint)
        }
        let span = (.now - begun).inWords
        let (leader, former) = (view.machines.describe(new), view.machines.names([old.leader]))
        try context.write(new, client, as: "\(leader); \(former) handed over in \(span)")
        return .done
    }
}

extension CommandContext {
    /// Asks the leader to hand off, once, and waits for a leader in a later term.
    ///
    /// If the first reply is lost, the retry can find the old leader already following its
    /// successor. That is not a rejection, and the request must not go on to the new leader.
    fileprivate func transfer(_ old: Leadership, to target: NodeID?, _ client: ClusterClient) throws
        -> Leadership
    {
        let report = try ask(.transfer(to: target), of: old.leader, client)
        let stillLeads = report.leader == old.leader && report.term == old.term
        guard report.isAccepted || !stillLeads else {
            throw client.refusal(report, of: old.leader, "does not hand over")
        }
        guard let new = try successor(client, where: { $0.term > old.term }) else {
            throw CommandError(
                "peer \(old.leader) was asked to hand over term \(old.term), but no later leader "
                    + "was agreed on within \(elapsed.inWords); see raftctl state")
        }
        return new
    }
}

extension Leadership {
    /// The error message if the old leader won again or a peer other than the target won.
    func complaint(after old: Leadership, wanted target: NodeID?) -> String? {
        if leader == old.leader { return "\(self) again: the transfer failed; see raftctl state" }
        guard let target, leader != target else { return nil }
        return "\(self), and not peer \(target); try raftctl transfer again"
    }
}
