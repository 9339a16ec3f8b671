internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Flag {
    fileprivate static let termAfter = Flag(
        "--term-after", .required("T"), "wait for a leader in a term above T")
    fileprivate static let excludedLeader = Flag(
        "--not", .required("ID"), "wait for a leader other than ID")
    fileprivate static let here = Flag(
        "--here", .optional("ID"), "wait until this machine's peer holds the lease")
    fileprivate static let ready = Flag(
        "--ready", "wait until a rolling restart may go on (default --timeout 60s)")
}

extension Command {
    /// The `raftctl wait` command, which waits until there is a leader, or with `--ready` until a
    /// rolling restart may go on.
    package static let wait = Command(
        syntax: CommandSyntax(
            "wait", "wait until a majority agrees on a leader",
            explanation: """
                Waits until a majority agrees on a leader, and prints that leader. Exits with 1 if
                the time runs out first. The default --timeout is at least 500ms, and grows with the
                election timeout. With the default timing of init, it is 8.3s.

                With --here, it waits until this machine's peer leads and holds the lease. This
                machine's peer is the one that has an address of this machine, unless you give an
                ID.

                Use --ready between the steps of a rolling restart. It waits until the service runs
                and every member answers, votes and has caught up with the Raft log. The members
                must not be changing, and every standby must be ready. If the time runs out, it
                prints what is missing. Without --timeout, it allows extra time for the longest stop
                and the longest start of the service, but only for one of each.

                --ready does not prove that the service works on another machine. If the service has
                failed on the followers earlier, it warns you but exits with 0, so that you can roll
                out the fix. To test the followers, use raftctl rehearse.
                """,
            flags: [.termAfter, .excludedLeader, .here, .ready],
            examples: [
                "raftctl wait --term-after 4 --not 2 --timeout 5000",
                "raftctl wait --here --timeout 86400000 && ./only-on-the-leader",
                "systemctl restart raftd@web && raftctl wait --ready",
            ])
    ) { baseContext in
        guard !baseContext.arguments.has(.ready) else {
            return try baseContext.withDefaultTimeout(.seconds(60)).waitUntilReady()
        }
        let client = try baseContext.makeClient()
        // Allow one election timeout to notice that the leader has died silently, and another for a
        // split vote.
        let context = baseContext.extendingDefaultTimeout(
            forElectionTimeouts: 2, of: client.configuration.timing)
        let termToExceed = try context.arguments.number(.termAfter, in: 0...Term.last.number)
        let excludedID = try context.peerID(from: .excludedLeader, client)
        let namedID = try context.peerID(from: .here, client)
        let isHere = context.arguments.has(.here)
        let localIDs =
            try isHere ? context.localPeerIDs(client, named: namedID, suggesting: "--here ID") : nil
        var waitLimit = ExtendableDeadline(context, while: [.stopping])
        while true {
            let (agreedLeader, view) = try waitLimit.waitForLeader(using: client) { found, view in
                guard found.leader != excludedID else { return false }
                if let termToExceed, found.term <= Term(termToExceed) { return false }
                guard let localIDs else { return true }
                return localIDs.contains(found.leader)
                    && view.report(of: found.leader)?.holdsLease == true
                    && client.isLocalPeer(found.leader)
            }
            guard let agreedLeader else {
                let problem =
                    isHere ? "this machine's peer does not lead after" : "no new leader within"
                let waited = waitLimit.extendedTimeout.inWords
                let verdict = try client.addingPathChecks(to: view).verdict
                throw CommandError("\(problem) \(waited): \(verdict)")
            }
            if isHere,
                try !client.askWhetherPeerHasLease(agreedLeader.leader, until: waitLimit.deadline)
            {
                continue
            }
            try context.printLeader(agreedLeader, client)
            return .done
        }
    }
}

extension CommandContext {
    /// Runs `wait --ready`, which returns once the service runs and every member has caught up.
    fileprivate func waitUntilReady() throws -> ExitStatus {
        if let other = [Flag.termAfter, .excludedLeader, .here].first(where: arguments.has) {
            throw arguments.usageError(
                "--ready is about the whole cluster, so it excludes \(other.name)")
        }
        let client = try makeClient()
        var waitLimit = ExtendableDeadline(self)
        var deadline: Instant { waitLimit.deadline }
        func pollUntilReady(until limit: Instant) throws -> ClusterView {
            try client.pollClusterHealth(until: limit, settlingTime: timeout) {
                waitLimit.extendIfNeeded(for: $0)
                return $0.withoutFormerMembers.verdict.isReady
            }.view.withoutFormerMembers
        }
        var view: ClusterView
        // A view that looked ready during an examination can be out of date by the time the
        // examination returns, so try again until the deadline.
        repeat {
            view = try pollUntilReady(until: deadline)
            guard view.verdict.isReady else { continue }
            // Examine the cluster a second time, because the leader learns the round-trip time to a
            // new follower only from the follower's first reply.
            view = try pollUntilReady(until: max(deadline, .now + .milliseconds(500)))
        } while !view.verdict.isReady && Instant.now < deadline
        guard view.verdict.isReady, let agreedLeader = view.agreement.agreedLeader else {
            try client.fetchMembershipChangeBlocker(into: &view, until: .now + .milliseconds(500))
            let missing = view.verdict.rolloutBlockers.map(view.verdict.text)
            for line in missing.dropFirst() { console.printNotice(line) }
            throw CommandError(
                "not ready after \(waitLimit.extendedTimeout.inWords): \(missing[0])")
        }
        try printLeader(agreedLeader, client)
        if !isJSON {
            console.printNotice(view.verdict.readinessMessage)
        }
        return .done
    }
}
