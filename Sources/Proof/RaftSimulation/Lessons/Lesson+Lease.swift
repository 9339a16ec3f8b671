internal import Raft

extension Lesson {
    static var lease: Lesson {
        var lesson = Lesson(
            "lease", "Two leaders, one lease",
            """
            For a moment two peers lead, each in its own term. But only one of them holds the \
            lease.
            """)
        var cluster = ScriptedCluster(lessonOf: 3)
        cluster.run(for: .milliseconds(480))
        cluster.isolate(1)
        cluster.run(for: .milliseconds(800))
        cluster.restoreAllLinks()
        cluster.run(for: .milliseconds(100))
        lesson.addScriptedRun(cluster, as: "The leader is cut off")
        lesson.narrate(
            .nextEvent(.linksCut),
            "The leader, peer 1, is cut off: it holds the lease and runs the service.",
            [.isCutOff(1), .holdsLease(1), .serviceRuns(on: 1, token: 1)],
            """
            The green bar is the lease. Peer 1 cannot see that it is cut off: datagrams get lost \
            all the time.
            """)
        lesson.narrate(
            .whenPeerLogs(2, .leadershipWon),
            "The others elect peer 2, while peer 1 still leads: there are two leaders.",
            [.is(2, .leader, in: 2), .is(1, .leader, in: 1)],
            """
            No clock and no network can rule this out. It does no harm, because peer 2 does not \
            act yet.
            """)
        lesson.narrate(
            .nextEvent(.command, to: 1),
            "The lease of peer 1 runs out soon, so it ends its service.",
            [.serviceEnded(on: 1), .holdsLease(1)],
            "A lease is counted from the last heartbeat that a majority answered.")
        lesson.narrate(
            .whenPeerLogs(1, .leadershipLost),
            "Peer 1 steps down too, but it cannot tell the others.",
            [.logged(1, "no longer leads term 1: no majority answered"), .isCutOff(1)])
        lesson.narrate(
            .nextEvent(.command, to: 2),
            "The lease of peer 1 has run out, so peer 2 holds one and starts the service.",
            [
                .leaseEnded(of: 1), .holdsLease(2), .serviceEnded(on: 1),
                .serviceRuns(on: 2, token: 2),
                .wonElection(2, millisecondsAgo: 124),
            ],
            """
            Each voter says how long a lease that it has acknowledged can still run. The new leader \
            waits for the longest of these spans, here 124 ms. That includes a margin, because one \
            clock can run a little faster than another.
            """)
        lesson.narrate(
            .whenPeerLogs(1, .following), "Peer 1 is back, learns of term 2, and follows peer 2.",
            [.eventHappened(.linksMended), .logged(1, "learns of term 2"), .follows(1, 2)])
        return lesson
    }
}
