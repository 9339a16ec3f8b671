internal import RaftCommandLine
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

extension Flag {
    fileprivate static let untilSettled = Flag(
        "--wait", "wait until the members are those of the file (default --timeout 60s)")
}

extension Command {
    static let members = Command(
        syntax: CommandSyntax(
            "members", "show the members, and what a change of them waits for",
            explanation: """
                To change the members, put the new cluster.json on every machine that runs or comes,
                reload the peers, and start the new ones, in any order.

                This shows the members, whether each peer's file lists the same ids as the local one,
                and what a change waits for. Exits with 0 if the committed members are the peers of
                the file, each with its present disk. A member that does not answer counts as having it.
                Exits with 1 if a peer hears another cluster of this name, or answers only at its old address.

                A cluster is fixed until all of its peers have answered with this version or a later
                one. Until then, a change of the members needs restarts.
                """,
            flags: [.untilSettled],
            examples: ["systemctl reload raftd@web && raftctl members --wait"])
    ) { given in
        let isWaiting = given.arguments.has(.untilSettled)
        let context = isWaiting ? given.waitingByDefault(.seconds(60)) : given
        let client = try context.connect()
        let round = isWaiting ? min(context.timeout, .seconds(1)) : context.timeout
        var status = try client.membersStatus(within: round)
        // A member that is just starting may have an empty disk.
        let grace = Instant.now + .seconds(1)
        // New machines that have just founded a cluster hear an older one within two of its rounds.
        var quietFrom = Instant.now
        var patience = Patience(context, while: [.stopping])
        while isWaiting, .now < patience.deadline {
            if !status.waitingFor.isEmpty {
                if .now > grace { patience.note(try client.leader(until: .now + round / 4).view) }
                quietFrom = .now
            } else if !(status.hasSilentPeer && .now < grace),
                !status.mayBeNew || .now >= quietFrom + .milliseconds(500)
            {
                break
            }
            Poll.pause(for: .milliseconds(20))
            status = try client.membersStatus(within: round)
        }
        let lines = status.lines(context.console.paint, width: context.console.width)
        try context.write(json: status.json, lines: lines)
        return status.waitingFor.isEmpty ? .done : .no
    }
}

extension ClusterClient {
    /// Asks the peers of the file, and the members that they name.
    func membersStatus(within span: Duration) throws -> MembersStatus {
        var status = MembersStatus(configuration, try membersReports(until: .now + span))
        if let record = status.record, follow(record) {
            status = MembersStatus(configuration, try membersReports(until: .now + span))
        }
        status.moved = status.answering.compactMap { id in
            index(of: id).flatMap(otherAddress).map { MovedPeer(id, at: "\($0)") }
        }
        guard status.needsStates else { return status }
        var query = query(.state)
        query.limit(to: status.answering.compactMap(index))
        try run(&query, until: .now + span)
        status.states = query.view(of: configuration, at: .now).reports
        return status
    }
}
