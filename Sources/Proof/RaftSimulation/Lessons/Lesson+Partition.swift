internal import Raft

extension Lesson {
    static var partition: Lesson {
        var lesson = Lesson(
            "partition", "A partition",
            """
            The leader ends up with a minority. The majority elects another one, and the minority \
            waits.
            """)
        var cluster = ScriptedCluster(lessonOf: 5)
        cluster.run(for: .milliseconds(136))
        cluster.cutAllLinks(except: [(1, 2), (3, 4), (3, 5), (4, 5)])
        cluster.run(for: .milliseconds(1_400))
        cluster.restoreAllLinks()
        cluster.run(for: .milliseconds(100))
        lesson.addScriptedRun(cluster, as: "Two and three")
        lesson.narrate(
            .nextEvent(.linksCut), "The network breaks: peer 1 leads, but reaches only peer 2.",
            [.is(1, .leader, in: 1), .eventHappened(.linksCut), .follows(2, 1)])
        lesson.narrate(
            .whenPeerLogs(5, .leaderSuspected),
            "On the other side, three of five peers miss the leader.",
            [
                .logged(3, "suspects leader 1"), .logged(4, "suspects leader 1"),
                .logged(5, "suspects leader 1"),
            ])
        lesson.narrate(
            .whenPeerLogs(3, .leadershipWon),
            "They are a majority: peer 3 leads term 2, while peer 1 still leads term 1.",
            [.is(3, .leader, in: 2), .is(1, .leader, in: 1)],
            "There is one leader in each term. What must never exist twice is the lease.")
        lesson.narrate(
            .nextEvent(.command, to: 1),
            "No majority has answered peer 1 for a while, so it ends its service in time.",
            [.serviceEnded(on: 1), .is(1, .leader, in: 1), .lease(of: 1, lasts: 297)],
            """
            A lease lasts for 297 ms from the last heartbeat that a majority answered. The service \
            has to be gone before that.
            """)
        lesson.narrate(
            .whenPeerLogs(1, .leadershipLost),
            "A leader without its service is of no use, so peer 1 steps down.",
            [.logged(1, "no longer leads term 1: no majority answered"), .serviceEnded(on: 1)])
        lesson.narrate(
            .nextEvent(.command, to: 3),
            "Peer 3 waits for the old lease to end, and starts the service with token 2.",
            [.serviceEnded(on: 1), .leaseEnded(of: 1), .serviceRuns(on: 3, token: 2)])
        lesson.narrate(
            .whenPeerLogs(1, .preVoteStarted),
            "Two of five cannot elect a leader: they go on asking, and stay in term 1.",
            [
                .logged(2, "asks if it could win term 2"), .is(1, .follower, in: 1),
                .is(2, .follower, in: 1),
            ])
        lesson.narrate(
            .whenPeerLogs(2, .following),
            "The network is whole again, and both follow peer 3 without another election.",
            [.eventHappened(.linksMended), .follows(1, 3), .follows(2, 3), .is(3, .leader, in: 2)],
            "They learn of term 2 from the first message that reaches them from the other side.")
        return lesson
    }
}
