internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Flag {
    fileprivate static let gone = Flag(
        "--gone", .required("ID[,ID...]"), "the ids or hosts of the members that are lost")
}

extension Command {
    /// The `raftctl recover` command, which lets the remaining peers continue as the cluster after
    /// a majority of the members is lost.
    package static let recover = Command(
        syntax: CommandSyntax(
            "recover", "continue with the remaining peers after a majority is lost",
            explanation: """
                Brings a cluster back after it has permanently lost most of its machines. First
                remove the lost machines with raftctl update, or from cluster.json on each remaining
                machine. Then run recover, and name all the lost members with --gone. The remaining
                peers become the cluster, and use the most up-to-date store among them. Terms and
                revisions continue above the highest that they know.

                Make sure that the lost machines are really off. If they were only cut off, the
                service runs twice until the two sides hear from each other again. Changes that only
                the lost machines had are gone.

                A machine that was removed or replaced may not know that, and then reports a lost
                majority if it cannot reach the others. Do not recover it while the cluster runs
                elsewhere, because the service would run twice. Run raftctl leave there instead.

                Exits with 0 once there is a leader, also if you repeat the command. It changes
                nothing and exits with 1 if the old members still have a leader or a majority, if a
                peer named in --gone answers, or if a remaining peer does not answer. The default
                --timeout is at least 15s, and grows with the election timeout. With the default
                timing of init, it is 30.6s.

                This command needs the key file. If the cluster has no keys, run it on the machine
                of a remaining peer.
                """,
            flags: [.gone], examples: ["raftctl recover --gone db2,db3"])
    ) { baseContext in
        let client = try baseContext.makeClient()
        // Allow three election timeouts for the recovery to begin, and one for the election that
        // follows.
        let context = baseContext.withDefaultTimeout(.seconds(15))
            .extendingDefaultTimeout(forElectionTimeouts: 4, of: client.configuration.timing)
        let record = try context.fetchNewestRecord(client)
        // An unknown host should fail after the short timeout of an ordinary command.
        let gone = try baseContext.lostMemberIDs(consulting: record)
        let remaining = client.configuration.peers.map(\.id)
        if let id = gone.first(where: remaining.contains) {
            throw try context.errorForListedPeer(id, client)
        }
        // Keep trying for a while, because the peers need an election timeout to notice that their
        // majority is gone.
        let limit = min(
            context.deadline, .now + client.configuration.timing.electionTimeout.upperBound * 3)
        let isRepeated = record?.showsRecovery(of: remaining, without: gone) == true
        while let blocker = try context.tryToStartRecovery(remaining, without: gone, client) {
            if isRepeated,
                try client.waitForLeader(until: .now + .milliseconds(400)).view.leaderReport != nil
            {
                break
            }
            guard .now < limit else { throw CommandError("nothing was changed: \(blocker)") }
            Poll.sleep(for: .milliseconds(50))
        }
        try context.requireUndrainedPeer(among: remaining, client)
        let (agreedLeader, view) = try client.waitForLeader(until: context.deadline)
        guard let agreedLeader else {
            throw CommandError(
                "the recovery has begun, and needs all remaining peers; run this again when they "
                    + "answer: \(try context.healthSummary(of: view, client))")
        }
        let machines = MachineNames(client.configuration)
        let subject = remaining.count == 1 ? "the only member is" : "the members are"
        let members = "\(subject) \(machines.namesJoinedByAnd(remaining.sorted()))"
        try context.printLeader(
            agreedLeader, client, as: "\(members); \(machines.describe(agreedLeader))")
        return .done
    }
}

extension MembershipRecord {
    /// Returns the id of the former member on a host, or `nil` unless it is the only peer there.
    func formerMember(on host: String) -> NodeID? {
        let matches = members.filter {
            (try? PeerAddress($0.address))?.host.lowercased() == host.lowercased()
        }
        return matches.count == 1 && !matches[0].isVoting ? matches[0].id : nil
    }

    /// Returns whether the `remaining` peers have already continued without the members in `gone`.
    func showsRecovery(of remaining: [NodeID], without gone: [NodeID]) -> Bool {
        !gone.isEmpty && gone.allSatisfy { self[$0]?.status == .lost } && ids == remaining.sorted()
    }
}

extension CommandContext {
    /// Returns the newest membership record of the peers that begin to answer in time.
    fileprivate func fetchNewestRecord(_ client: ClusterClient) throws -> MembershipRecord? {
        try client.fetchMembersReports(until: .now + min(timeout / 4, .milliseconds(800)))
            .newestRecord
    }

    /// Returns the ids of the members that `--gone` lists by id or by host.
    ///
    /// Once a recovery has begun, only the membership record still knows their hosts.
    fileprivate func lostMemberIDs(consulting record: MembershipRecord?) throws -> [NodeID] {
        let words = arguments.value(.gone)?.split(separator: ",", omittingEmptySubsequences: false)
        return try (words ?? []).map { word in
            if let number = UInt64(word), number <= Term.last.number { return NodeID(number) }
            if let id = record?.formerMember(on: String(word)) { return id }
            // Use a separate client, because looking up a host adds the lost members to the
            // client's list of peers.
            return try withFreshDeadline.peerID(named: String(word), makeClient())
        }
    }

    /// Returns the error for a peer that `--gone` names although the cluster file still lists it.
    fileprivate func errorForListedPeer(_ id: NodeID, _ client: ClusterClient) throws
        -> CommandError
    {
        guard let script = client.configuration.script else {
            return CommandError(
                "peer \(id) is still in \(configurationPath.printable); list only the remaining "
                    + "machines with raftctl update, or edit their files and reload")
        }
        // The peers of run-cluster.sh are on this machine, so they can always start again.
        let view = try client.fetchClusterView(until: .now + .milliseconds(400))
        let silent = view.listedIDs.filter { view.report(of: $0) == nil }
        guard !silent.isEmpty else { return CommandError("nothing was changed: no peer is gone") }
        let ids = silent.map(\.description).joined(separator: " ")
        return CommandError(
            "nothing was changed: the peers of run-cluster.sh need no recovery. To bring back those "
                + "that do not answer, run \(script) restart \(ids)")
    }

    /// Throws if the recovery cannot end with a leader, because the remaining peers are drained.
    fileprivate func requireUndrainedPeer(among remaining: [NodeID], _ client: ClusterClient) throws
    {
        let view = try client.fetchClusterView(
            awaiting: remaining, until: .now + .milliseconds(400))
        let drained = view.peersToUndrain(among: remaining)
        guard view.leaderReport == nil, !drained.isEmpty,
            remaining.allSatisfy({ view.report(of: $0) != nil })
        else { return }
        let commands = view.undrainCommands(for: drained).map(view.text).joined(separator: " && ")
        throw CommandError(
            "\(view.machines.namesAre(drained)) drained, so nobody "
                + "can lead; to finish the recovery, run: \(commands)")
    }

    /// Returns the next step if the `silent` peers of the file are lost too.
    ///
    /// The result is `nil` if no peer answers, or if those that answer are a majority of the file.
    private func adviceToRemove(
        _ silent: [NodeID], alreadyGone gone: [NodeID], from file: ClusterConfiguration
    ) -> String? {
        let answering = file.peers.map(\.id).filter { !silent.contains($0) }
        guard !answering.isEmpty, answering.count <= silent.count else { return nil }
        if let script = file.script {
            let ids = silent.map(\.description).joined(separator: " ")
            return "To bring the majority back, run \(script) restart \(ids)"
        }
        let machines = MachineNames(file)
        let condition = "If \(machines.namesAre(silent)) off for good"
        let installedPath = SetupPaths(name: file.cluster).clusterFile
        guard configurationPath == installedPath, !machines.hasSharedHosts else {
            let ids = (gone + silent).sorted().map(\.description).joined(separator: ",")
            return "\(condition), list only the remaining peers in \(configurationPath.printable), "
                + "reload them, and run: \(file.raftctl("recover", "--gone", ids))"
                + machines.recoveryWarning(for: answering)
        }
        let operands = ([file.cluster] + answering.map(machines.name)).map(\.shellQuoted)
        return "\(condition), run raftctl update \(operands.joined(separator: " ")), and then the "
            + "commands that it prints" + machines.recoveryWarning(for: answering)
    }

    /// Asks one of the `remaining` peers to continue the cluster without the members in `gone`.
    ///
    /// No request is sent if the cluster has a leader, if a member in `gone` still answers, or if a
    /// remaining peer does not answer.
    ///
    /// - Returns: `nil` if the recovery has started. Otherwise the reason why it has not, such as
    ///   the peer's refusal.
    fileprivate func tryToStartRecovery(
        _ remaining: [NodeID], without gone: [NodeID], _ client: ClusterClient
    ) throws -> String? {
        let view = try client.fetchClusterView(until: .now + .milliseconds(400))
        if let agreedLeader = view.agreement.agreedLeader { return "\(agreedLeader)" }
        if let id = gone.first(where: { view.report(of: $0) != nil }) {
            return "peer \(id) answers"
        }
        let silent = remaining.filter { view.report(of: $0) == nil }
        if let id = silent.first {
            let mayBeFirewall = !view.peersPossiblyBehindFirewall(among: [id]).isEmpty
            let silence =
                "peer \(id) does not answer" + (mayBeFirewall ? " (check its firewall)" : "")
            if let leader = view.activeLeader {
                return "\(silence), but peer \(leader) still leads"
            }
            let advice = adviceToRemove(silent, alreadyGone: gone, from: client.configuration)
            return silence + (advice.map { ". \($0)" } ?? "")
        }
        let localIDs = try client.localPeerIndices().map { client.configuration.peers[$0].id }
        // Prefer a peer that is waiting for its voting rights, because only that peer knows that it
        // does not count towards a majority.
        let waiting = remaining.filter { view.report(of: $0)?.awaitedPeers.isEmpty == false }
        let id =
            (waiting + remaining).first { client.isSigning || localIDs.contains($0) }
            ?? remaining[0]
        let report = try sendControlRequest(.recover(gone: gone), to: id, client)
        guard report.code != .notLocal else {
            throw client.refusalError(report, from: id, "refuses")
        }
        guard !report.isAccepted else { return nil }
        // If another peer has refused to reload its file, report that instead. The queried peer
        // knows only about its own reload, and would ask for a step that the operator has just
        // done.
        let refusal = view.verdict.allFindings.first {
            $0.code == .reloadRefused && !$0.peers.contains(id)
        }
        return refusal.map(view.verdict.text)
            ?? "\(client.refusalError(report, from: id, "refuses"))"
    }
}
