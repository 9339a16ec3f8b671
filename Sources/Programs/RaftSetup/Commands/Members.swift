internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftWire

extension Flag {
    fileprivate static let untilSettled = Flag(
        "--wait", "wait until the members match the cluster file (default --timeout 60s)")
}

extension Command {
    /// The `raftctl members` command, which shows the cluster's members and what is blocking a
    /// membership change.
    package static let members = Command(
        syntax: CommandSyntax(
            "members", "show the members, and the progress of a membership change",
            explanation: """
                Shows the members of the cluster, whether each peer's cluster file lists the same
                ids as this machine's, and what a membership change is waiting for.

                To change the members, put the new cluster.json on every current and every new
                machine, reload the running peers, and start the new ones. The order does not
                matter.

                Exits with 0 if the committed members are exactly the peers in the cluster file, and
                none of them has a new disk that is still waiting for its vote. A member that does
                not answer is assumed to have kept its disk. Exits with 1 if a peer hears from
                another cluster with the same name, or answers only at its old address.

                A new cluster is called "fixed" until all of its peers have answered one leader.
                Until then, a membership change needs restarts.
                """,
            flags: [.untilSettled],
            examples: ["systemctl reload raftd@web && raftctl members --wait"])
    ) { baseContext in
        let isWaiting = baseContext.arguments.has(.untilSettled)
        let context = isWaiting ? baseContext.withDefaultTimeout(.seconds(60)) : baseContext
        let client = try context.makeClient()
        let queryTimeout = isWaiting ? min(context.timeout, .seconds(1)) : context.timeout
        var status = try client.membersStatus(within: queryTimeout)
        // Give silent members a moment to reply, because one that is just starting may turn out to
        // have an empty disk.
        let graceEnd = Instant.now + .seconds(1)
        // If new machines have just bootstrapped a second cluster, they hear from the older cluster
        // within two of its rounds of messages. So a new cluster counts as settled only after 500
        // ms without a blocker.
        var unblockedSince = Instant.now
        var waitLimit = ExtendableDeadline(context, while: [.stopping])
        while isWaiting, .now < waitLimit.deadline {
            if status.waitingFor.isEmpty {
                let awaitsSilentPeer = status.hasSilentPeer && .now < graceEnd
                let mayHearOlderCluster =
                    status.mayBeNew && .now < unblockedSince + .milliseconds(500)
                if !awaitsSilentPeer, !mayHearOlderCluster { break }
            } else {
                if .now > graceEnd {
                    waitLimit.extendIfNeeded(
                        for: try client.waitForLeader(until: .now + queryTimeout / 4).view)
                }
                unblockedSince = .now
            }
            Poll.sleep(for: .milliseconds(20))
            status = try client.membersStatus(within: queryTimeout)
        }
        let lines = status.lines(context.console.paint, width: context.console.width)
        try context.write(json: status.json, lines: lines)
        return status.waitingFor.isEmpty ? .done : .no
    }
}

extension ClusterClient {
    /// Queries the peers, and returns the status of the cluster's membership.
    ///
    /// The replies may name members that are missing from the cluster file, and these members are
    /// queried too. In all there are up to three queries, each of which may last for `timeout`.
    func membersStatus(within timeout: Duration) throws -> MembersStatus {
        var status = MembersStatus(configuration, try fetchMembersReports(until: .now + timeout))
        if let record = status.record, addMembers(from: record) {
            status = MembersStatus(configuration, try fetchMembersReports(until: .now + timeout))
        }
        status.moved = status.answeringPeers.compactMap { id in
            index(of: id).flatMap(confirmedAlternateAddress).map { MovedPeer(id, at: "\($0)") }
        }
        guard status.needsStates else { return status }
        var query = makeQuery(.state)
        query.restrict(toPeersAt: status.answeringPeers.compactMap(index))
        try runQuery(&query, until: .now + timeout)
        status.states = query.makeClusterView(of: configuration, at: .now).reports
        return status
    }
}
