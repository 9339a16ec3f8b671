internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Flag {
    fileprivate static let transferTarget = Flag(
        "--to", .required("ID"),
        "the id or host of the new leader (default: the most up-to-date one)")
}

extension Command {
    /// The `raftctl transfer` command, which asks the leader to hand over to another peer and waits
    /// for the result.
    package static let transfer = Command(
        syntax: CommandSyntax(
            "transfer", "transfer the leadership to another peer",
            explanation: """
                Moves the leadership, and the service with it, to another peer. It waits for the
                outcome and prints the new leader. Without --timeout, it waits as long as the
                service takes to stop. It warns if the service did not stop in time, and was killed.
                Exits with 1 if the leadership did not move, or moved to a different peer than --to
                names.

                Without --to, it refuses to stop a working service if every other machine is known
                to be unable to start it. It does not wait to see whether the service works after
                the move, and exits with 0 even if the service then fails there. To test the service
                on another machine, use raftctl rehearse MACHINE.

                If another machine is preferred, the service moves on to that machine after 30 s,
                or later if it has kept failing there, and transfer warns you. To keep the service
                off a machine, use raftctl drain.

                This command needs the key file. If the cluster has no keys, run it on the leader's
                machine.
                """,
            flags: [.transferTarget],
            examples: ["raftctl transfer --to 3", "raftctl transfer --to db2"])
    ) { context in
        let client = try context.makeClient()
        let context = context.extendingDefaultTimeout(
            forElectionTimeouts: 1, of: client.configuration.timing)
        let target = try context.peerID(from: .transferTarget, client)
        let (found, view) = try client.waitForLeader(until: context.deadline)
        guard let old = found else {
            throw CommandError(
                "there is no leader to hand over: \(try context.healthSummary(of: view, client))")
        }
        guard old.leader != target else {
            try context.printLeader(old, client, as: "\(old) already")
            context.warnIfLeaderWillBePreempted(old.leader, client)
            return .done
        }
        if target == nil, view.serviceName != nil { try context.requireAbleSuccessor(client) }
        defer { if view.serviceName != nil { context.warnIfKilled(under: old, view, client) } }
        let start = Instant.now
        let new: LeaderAndTerm
        do {
            new = try context.withFreshDeadline.transferLeadership(from: old, to: target, client)
            if let failure = new.transferFailureMessage(
                after: old, target: target, in: client.configuration)
            {
                throw CommandError(failure)
            }
        } catch let error as CommandError where view.serviceName != nil {
            throw context.addingSilentSystemd(
                on: [old.leader, target ?? old.leader], to: error, client)
        }
        let duration = (.now - start).inWords
        let leader = view.machines.describe(new)
        let former = view.machines.namesJoinedByAnd([old.leader])
        try context.printLeader(new, client, as: "\(leader); \(former) handed over in \(duration)")
        context.warnIfLeaderWillBePreempted(new.leader, client)
        return .done
    }
}

extension CommandContext {
    /// Throws if a transfer would stop a working service that no other machine can start.
    fileprivate func requireAbleSuccessor(_ client: ClusterClient) throws {
        let view = try client.fetchClusterView(until: .now + .milliseconds(500)) {
            $0.isComplete || !$0.serviceSuccessors.isEmpty
        }
        guard let blocker = view.transferBlocker else { return }
        throw CommandError(
            "\(view.setup.subject) was not moved, because \(view.verdict.text(of: blocker))")
    }

    /// Returns the error of a failed transfer, with any finding about these machines' silent systemd.
    ///
    /// The leader knows only that such a machine does not want to lead, and not why.
    fileprivate func addingSilentSystemd(
        on ids: [NodeID], to error: CommandError, _ client: ClusterClient
    ) -> CommandError {
        let view = try? client.fetchClusterView(
            awaiting: ids, until: .now + min(timeout / 4, .milliseconds(500)))
        guard let verdict = view?.verdict,
            let silence = verdict.worstFinding(among: [.systemdSilent]),
            silence.peers.contains(where: ids.contains)
        else { return error }
        return CommandError("\(error); \(verdict.text(of: silence))", status: error.status)
    }

    /// Prints a warning if the hand-over has killed the service on the `old` leader.
    fileprivate func warnIfKilled(
        under old: LeaderAndTerm, _ view: ClusterView, _ client: ClusterClient
    ) {
        let context = withFreshDeadline(atMost: .milliseconds(500))
        guard let report = try? context.fetchState(of: old.leader, client),
            report.command?.killedTerm == old.term
        else { return }
        console.printNotice(view.killWarning(for: report))
    }

    /// Prints a warning if a peer with a higher priority may take over from the new leader.
    ///
    /// A new leader announces a time only after a few heartbeats, when it knows that peer's links.
    fileprivate func warnIfLeaderWillBePreempted(_ leader: NodeID, _ client: ClusterClient) {
        let file = client.configuration
        guard !isJSON, file.isPreempting, let priority = file.peer(leader)?.priority,
            file.peers.contains(where: { $0.priority > priority }),
            let (view, _) = try? client.pollClusterHealth(
                until: .now + .milliseconds(500),
                isGood: { $0.failbackFinding(from: leader)?.code == .failbackDue }),
            let finding = view.failbackFinding(from: leader)
        else { return }
        console.printNotice(view.verdict.text(of: finding))
    }

    /// Asks the leader to hand over, and waits for a leader in a later term.
    ///
    /// A refusal is an error only if the old leader still leads in the same term. Otherwise the
    /// transfer may already have succeeded.
    ///
    /// Suppose that peer 1 leads in term 5 and accepts the request, but its reply is lost. By the
    /// time the request is retransmitted, peer 2 leads in term 6. Peer 1 now refuses, because it is
    /// a follower. Sending the request on to peer 2 would be wrong, because that would move the
    /// leadership a second time.
    fileprivate func transferLeadership(
        from old: LeaderAndTerm, to target: NodeID?, _ client: ClusterClient
    ) throws
        -> LeaderAndTerm
    {
        let (report, context) = try requestTransfer(from: old, to: target, client)
        let stillLeads = report.leader == old.leader && report.term == old.term
        guard report.isAccepted || !stillLeads else {
            throw client.refusalError(report, from: old.leader, "does not hand over")
        }
        guard let new = try context.waitForSuccessor(client, where: { $0.term > old.term }) else {
            throw CommandError(
                "peer \(old.leader) was asked to hand over term \(old.term), but no later leader "
                    + "was agreed on within \(context.elapsed.inWords); see \(client.configuration.raftctl("state"))"
            )
        }
        return new
    }

    /// How long a refused transfer is retried, which allows for several heartbeats.
    private static let transferRetryPeriod = Duration.seconds(1)

    /// Sends the request for a transfer, and retries briefly if `target` is unwilling or silent.
    ///
    /// The retries use at most half of an explicit `--timeout`, so that time is left for the
    /// hand-over, and they do not count against the default timeout.
    ///
    /// - Returns: The last reply, and the context in which to wait for the new leader.
    private func requestTransfer(
        from old: LeaderAndTerm, to target: NodeID?, _ client: ClusterClient
    ) throws -> (ControlReply, CommandContext) {
        var retryEnd = Instant.now + Self.transferRetryPeriod
        if arguments.has(.timeout) { retryEnd = min(retryEnd, deadline - timeout / 2) }
        var context = self
        while true {
            let reply = try context.sendControlRequest(
                .transfer(to: target), to: old.leader, client)
            guard target != nil, reply.term == old.term, .now < retryEnd, reply.isWorthRetrying
            else { return (reply, context) }
            Poll.sleep(for: min(.milliseconds(50), timeout / 10))
            context = withDefaultTimeout(timeout)
        }
    }
}

extension LeaderAndTerm {
    /// Returns an error message if a leadership transfer has produced the wrong leader, and `nil`
    /// otherwise.
    ///
    /// A transfer has failed if the old leader was elected again, or if a peer other than `target`
    /// was elected.
    func transferFailureMessage(
        after old: LeaderAndTerm, target: NodeID?, in file: ClusterConfiguration
    ) -> String? {
        if leader == old.leader {
            return "\(self) again: the transfer failed; see \(file.raftctl("state"))"
        }
        guard let target, leader != target else { return nil }
        return
            "\(self), and not peer \(target); try again with \(file.raftctl("transfer", "--to", "\(target)"))"
    }
}
