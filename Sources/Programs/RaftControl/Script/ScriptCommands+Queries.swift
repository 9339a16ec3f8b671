internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftVerdict
internal import RaftWire

extension Command {
    /// Waits for a leader, but fails as soon as all peers have answered and none of them may lead.
    static let awaitFirstLeader = Command(
        forScript: "first-leader", "wait for the first leader after a start"
    ) { context in
        let client = try context.makeClient()
        repeat {
            let (found, view) = try client.waitForLeader(
                until: min(context.deadline, .now + .milliseconds(300)))
            if found != nil { return [] }
            let blocker = view.verdict.allFindings.first {
                $0.code == .noEligiblePeer || $0.code == .nothingToJoin
            }
            if let blocker, view.listedIDs.allSatisfy({ view.report(of: $0) != nil }) {
                throw CommandError("the peers run, but \(view.verdict.text(of: blocker))")
            }
        } while Instant.now < context.deadline
        throw CommandError(
            "no leader after \(context.timeout.inWords); the peers still run, and "
                + "\(context.script) status says what to do")
    }

    /// Prints `LEADER TERM`.
    static let awaitAgreement = Command(
        forScript: "agreement", "wait until all peers follow the same leader"
    ) { context in
        let client = try context.makeClient()
        // `waitForLeader` ignores replies after 250 ms, and on a busy machine not all peers answer
        // within that time.
        repeat {
            let view = try client.fetchClusterView(until: min(context.deadline, .now + .seconds(1)))
            if let found = view.agreement.agreedLeader,
                view.listedIDs.allSatisfy({ view.report(of: $0)?.leaderAndTerm == found })
            {
                return ["\(found.leader) \(found.term)"]
            }
            Poll.sleep(for: .milliseconds(20))
        } while Instant.now < context.deadline
        throw CommandError(
            "the peers do not agree on a leader after \(context.timeout.inWords); "
                + "\(context.script) logs says why")
    }

    /// Prints `LEADER STATE REASON`, where the state is as in `raftctl state --json`.
    ///
    /// Without a service, it waits until the leader holds the lease, and prints only `LEADER`.
    static let awaitService = Command(
        forScript: "service", "wait until the leader has tried to start the service"
    ) { context in
        let (found, view) = try context.makeClient().waitForLeader(until: context.deadline) {
            _, view in
            guard let state = view.leaderReport?.command?.state else {
                return view.leaderReport?.holdsLease == true
            }
            return [.running, .backingOff, .cannotStart].contains(state)
        }
        guard let found else {
            throw CommandError(
                "no leader is ready after \(context.timeout.inWords); see \(context.script) logs")
        }
        guard let command = view.leaderReport?.command else { return ["\(found.leader)"] }
        return ["\(found.leader) \(command.state.rawValue) \(command.reason?.printable ?? "")"]
    }

    static let findFollower = Command(forScript: "follower", "print the id of a follower") {
        context in
        let view = try context.makeClient().fetchClusterView(until: context.deadline)
        guard let id = view.ids(where: { $0.role == .follower }).first else {
            throw CommandError("no follower answers; \(context.script) status says why")
        }
        return ["\(id)"]
    }

    static let listMembers = Command(forScript: "members", "print the members' ids in one line") {
        context in
        let view = try context.makeClient().fetchClusterView(until: context.deadline)
        return [view.members.map(\.description).joined(separator: " ")]
    }

    /// Prints `LEADER TERM`, why that leader was elected, and how long there was no leader.
    static let lastElection = Command(forScript: "election", "describe the latest election") {
        context in
        let client = try context.makeClient()
        let replies = try client.fetchReplies(to: .leaderChanges(after: 0), until: context.deadline)
        guard let tenure = client.configuration.timeline(of: replies)?.tenures.last else {
            throw CommandError("the peers remember no leader; see \(context.script) logs")
        }
        let leadership = "\(tenure.leadership.leader) \(tenure.leadership.term)"
        return [leadership, tenure.causeInDemo, tenure.gapInDemo]
    }

    static let servePage = Command(
        forScript: "page", "serve the live page, and print its URL", flags: serve.syntax.flags
    ) { context in
        _ = try serveOneCluster(context, beforeURL: "")
        return []
    }
}

extension LeaderTimeline.Tenure {
    /// How the peers of the demo found out that they needed this leader.
    fileprivate var causeInDemo: String {
        switch cause.flatMap(ElectionCause.init) {
        case .refused: "its guard process or its closed port told the others, so nobody timed out"
        case .silent: "the others probed the late leader in vain, so nobody timed out"
        case .timeout: "nobody told the others: they heard no heartbeat for an election timeout"
        case .firstStart, .deposed, .leadershipTransfer, nil:
            "raftctl history gives the cause of the election as \"\(cause ?? "unknown")\""
        }
    }

    fileprivate var gapInDemo: String {
        guard let gap else { return "an unknown time" }
        return switch gapBound {
        case .atMost: "at most \(gap.milliseconds) ms"
        case .atLeast: "at least \(gap.milliseconds) ms"
        case nil: "\(gap.milliseconds) ms"
        }
    }
}
