internal import Raft

extension Lesson {
    static var preVote: Lesson {
        var lesson = Lesson(
            "pre-vote", "Why there is a pre-vote",
            """
            A peer is cut off for a while and comes back: once with the pre-vote, and once without \
            it.
            """)
        var cluster = ScriptedCluster(lessonOf: 3)
        cluster.run(for: .milliseconds(136))
        cluster.isolate(3)
        cluster.run(for: .milliseconds(900))
        cluster.restoreAllLinks()
        cluster.run(for: .milliseconds(150))
        lesson.addScriptedRun(cluster, as: "With the pre-vote")
        lesson.narrate(
            .nextEvent(.linksCut),
            "Peer 3 is cut off, while peers 1 and 2 are a majority and go on.",
            [.isCutOff(3), .is(1, .leader, in: 1), .follows(2, 1)])
        lesson.narrate(
            .whenPeerLogs(3, .preVoteStarted),
            "Peer 3 hears nobody: it asks for pre-votes, and stays in term 1.",
            [.votes(for: 3, by: [3]), .is(3, .follower, in: 1)])
        lesson.narrate(
            .whenPeerLogs(2, .preVoteRefused),
            "Its link works again, and the others refuse, because they hear the leader.",
            [
                .eventHappened(.linksMended),
                .logged(1, "refuses peer 3 a pre-vote"),
                .logged(2, "refuses peer 3 a pre-vote"),
            ])
        lesson.narrate(
            .whenPeerLogs(3, .suspicionLifted),
            "So peer 3 follows as before, and the service has not noticed anything.",
            [.follows(3, 1), .serviceRuns(on: 1, token: 1)])
        lesson.addScriptedRun(runWithoutPreVote(), as: "Without it")
        lesson.narrate(
            .whenPeerLogs(3, .electionStarted),
            "The same again, but peer 3 does not wait for pre-votes: it enters term 2.",
            [.is(3, .candidate, in: 2)],
            """
            The peers of this project always ask. For this story, peer 3 was told that peer 2 had \
            said yes.
            """)
        lesson.narrate(
            .firstSatisfying(.is(3, .candidate, in: 4)),
            "Nobody hears it, so it never wins, and every try raises its term.",
            [
                .logged(3, "lost the election for term 2"),
                .logged(3, "lost the election for term 3"),
            ])
        lesson.narrate(
            .whenPeerLogs(1, .leadershipLost),
            "Peer 3 is back: peer 1 hears of term 4, and has to step down.",
            [
                .eventHappened(.linksMended),
                .logged(1, "no longer leads term 1: peer 3 is in term 4"),
            ],
            """
            A leader that hears of a later term steps down. This rule keeps two leaders apart, but \
            here it brings down a healthy one.
            """)
        lesson.narrate(
            .nextEvent(.command, to: 1),
            "So the service had to end for nothing, which a pre-vote would have prevented.",
            [.serviceEnded(on: 1), .leaseUnexpired(of: 1)],
            """
            The service needs a moment to end. That is safe: the hatched bar is the rest of the \
            lease, and no new service starts before the lease has run out.
            """, notes: [1: "service ended in time"])
        return lesson
    }

    /// Returns a run in which an isolated follower skips the pre-vote, and therefore keeps raising
    /// its term.
    private static func runWithoutPreVote() -> ScriptedCluster {
        var cluster = ScriptedCluster(lessonOf: 3)
        cluster.run(for: .milliseconds(136))
        cluster.isolate(3)
        cluster.run(for: .milliseconds(190))
        for term in 2...4 {
            cluster.forgePreVoteGrant(to: 3, from: 2)
            cluster.run(for: .milliseconds(200))
            if term < 4 {
                cluster.delayElections(of: 3, for: .milliseconds(1))
                cluster.run(for: .milliseconds(390))
            }
        }
        cluster.restoreAllLinks()
        cluster.run(for: .milliseconds(700))
        return cluster
    }
}
