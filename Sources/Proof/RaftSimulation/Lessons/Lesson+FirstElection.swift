internal import Raft

extension Lesson {
    static var firstElection: Lesson {
        var lesson = Lesson(
            "first-election", "A first election",
            "The first election again, with all that raftd adds to the paper: probes, a pre-vote and a lease."
        )
        var cluster = ScriptedCluster(lessonOf: 3)
        cluster.run(for: .milliseconds(250))
        lesson.addScriptedRun(cluster, as: "Three new peers")
        lesson.narrate(
            .beginning, "Three peers start with empty disks, and ask each other what they know.",
            [.is(1, .follower, in: 0)],
            """
            An empty disk may replace one on which a vote was saved. A peer that forgot its vote \
            could vote twice, so it does not vote before it knows.
            """)
        lesson.narrate(
            .whenPeerLogs(2, .bootstrapped),
            "Nobody remembers anything, so the cluster is new, and peer 2 may vote.",
            [.mayVote(2)])
        lesson.narrate(
            .whenPeerLogs(1, .preVoteStarted),
            "Peer 1 has the lowest id and goes first: it asks who would vote for it.",
            [.votes(for: 1, by: [1]), .is(1, .follower, in: 0)],
            "This question is a pre-vote. It binds nobody, and peer 1 stays in term 0 meanwhile.")
        lesson.narrate(
            .whenPeerLogs(1, .electionStarted),
            "One yes and its own make a majority: peer 1 enters term 1 and asks for votes.",
            [.is(1, .candidate, in: 1)],
            "The steps below each lane are its terms. A peer never goes back to an earlier term.")
        lesson.narrate(
            .whenPeerLogs(2, .voteGranted),
            "Peer 2 votes for peer 1, and saves its vote before it answers.",
            [.logged(2, "votes for peer 1 in term 1")],
            "A peer has one vote in each term. Even after a crash, it cannot vote again in term 1.")
        lesson.narrate(
            .whenPeerLogs(1, .leadershipWon), "With two of three votes, peer 1 leads term 1.",
            [.logged(1, "leads term 1 with 2 of 3 votes")],
            """
            Any other majority would need one of these two voters. So no other peer can win this \
            term.
            """)
        lesson.narrate(
            .whenPeerLogs(3, .following),
            "The heartbeats of peer 1 say who leads, and reset the election timers.",
            [.follows(2, 1), .follows(3, 1)],
            """
            The grey slopes above the lanes are the timers. A follower whose timer runs out would \
            ask for an election.
            """)
        lesson.narrate(
            .nextEvent(.command, to: 1),
            "A majority has answered, so peer 1 holds the lease and runs the service.",
            [.holdsLease(1), .serviceRuns(on: 1, token: 1)],
            """
            The green bar is the lease. Every round of heartbeats that a majority answers prolongs \
            it. The service gets the term as its fencing token.
            """)
        return lesson
    }
}
