internal import Raft

extension Lesson {
    static var deadLeader: Lesson {
        var lesson = Lesson(
            "dead-leader", "A leader that dies",
            """
            Another peer takes over the service: after a loss of power within half a second, after \
            a crash of the process within milliseconds.
            """)
        var cluster = ScriptedCluster(lessonOf: 3)
        cluster.run(for: .milliseconds(136))
        cluster.powerOff(1)
        cluster.run(for: .milliseconds(450))
        lesson.addScriptedRun(cluster, as: "The machine loses its power")
        lesson.narrate(
            .nextEvent(.command, to: 1), "Peer 1 leads and runs the service.",
            [.is(1, .leader, in: 1), .serviceRuns(on: 1, token: 1)])
        lesson.narrate(
            .nextEvent(.lostPower, to: 1),
            "Its machine loses its power, and nobody is left to say so.",
            [.eventHappened(.lostPower, to: 1)])
        lesson.narrate(
            .whenPeerLogs(2, .heartbeatLate),
            "A heartbeat is late, so peer 2 asks the leader for a sign of life.",
            [.logged(2, "no heartbeat from leader 1")],
            """
            The paper would wait for the election timer to run out. Asking takes one round trip, \
            and a leader that lives is not disturbed by it.
            """)
        lesson.narrate(
            .whenPeerLogs(2, .leaderSuspected),
            "Four questions, and no answer: peer 2 suspects the leader.",
            [.unansweredProbes(4, from: 2, to: 1), .logged(2, "suspects leader 1")],
            """
            This is no proof, because its own link may be to blame. So it has to ask the others \
            first.
            """)
        lesson.narrate(
            .whenPeerLogs(2, .electionStarted),
            "Peer 3 misses the leader too, so peer 2 may start an election in term 2.",
            [.logged(3, "suspects leader 1"), .is(2, .candidate, in: 2)],
            "If peer 3 still heard the leader, it would say no, and nothing would change.")
        lesson.narrate(
            .whenPeerLogs(2, .leadershipWon),
            "Peer 2 leads term 2, but must wait: the lease of peer 1 has not run out.",
            [.is(2, .leader, in: 2), .leaseUnexpired(of: 1)],
            """
            The hatched bar is the rest of that lease. Peer 2 cannot know that peer 1 is dead: it \
            could be cut off, with its service running.
            """, notes: [2: "no lease, no service"])
        lesson.narrate(
            .nextEvent(.command, to: 2),
            "The lease of peer 1 has run out, so peer 2 starts the service.",
            [.leaseEnded(of: 1), .serviceRuns(on: 2, token: 2)],
            "Its fencing token is 2, the new term.", view: .unfolded)
        cluster = ScriptedCluster(lessonOf: 3)
        cluster.run(for: .milliseconds(136))
        cluster.kill(1)
        cluster.run(for: .milliseconds(150))
        lesson.addScriptedRun(cluster, as: "Only the process dies")
        lesson.narrate(
            .nextEvent(.killed, to: 1), "The same again, but only the process of peer 1 is killed.",
            [.eventHappened(.killed, to: 1)])
        lesson.narrate(
            .nextEvent(.willSent, to: 1),
            "Its guard lives: it ends the service, and tells peer 2 to take over.",
            [.serviceEnded(on: 1), .leaseUnexpired(of: 1), .guardOrderedTakeOver(of: 1, to: 2)],
            """
            The guard is a small process beside each peer. The leader has left this order with it, \
            in case the leader dies. The service outlives the peer for a moment, but not the lease, \
            whose rest is the hatched bar. The order gives that rest up.
            """, notes: [1: "service ended in time"])
        lesson.narrate(
            .nextEvent(.command, to: 2),
            "The old service is certainly gone, so peer 2 starts its own within milliseconds.",
            [.is(2, .leader, in: 2), .serviceRuns(on: 2, token: 2)])
        return lesson
    }
}
