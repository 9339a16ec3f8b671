internal import Raft

extension Lesson {
    static var fencingToken: Lesson {
        var lesson = Lesson(
            "fencing-token", "The fencing token",
            """
            A machine freezes in the middle of a write. When it wakes up, the store refuses the \
            rest.
            """)
        let key = "invoice-7"
        var cluster = ScriptedCluster(lessonOf: 3)
        cluster.run(for: .milliseconds(380))
        cluster.simulateStoreWrite("begun", at: key, token: 1, from: 1, to: 1)
        cluster.run(for: .milliseconds(98))
        cluster.freeze(1, for: .milliseconds(600))
        cluster.run(for: .milliseconds(400))
        cluster.simulateStoreWrite("sent", at: key, token: 2, from: 2, to: 2)
        cluster.run(for: .milliseconds(198))
        cluster.simulateStoreWrite("failed", at: key, token: 1, from: 1, to: 2)
        cluster.run(for: .milliseconds(100))
        lesson.addScriptedRun(cluster, as: "A frozen writer")
        lesson.narrate(
            .nextEvent(.written, to: 1),
            "The service on peer 1 writes to the store, with its token 1.",
            [.serviceRuns(on: 1, token: 1), .eventHappened(.written, to: 1)],
            """
            The token is the term of its leader. The service finds it in RAFT_TERM. The store is \
            the one that raftd replicates.
            """, notes: [1: "token 1: written"])
        lesson.narrate(
            .nextEvent(.paused, to: 1),
            "The whole machine freezes: peer 1, its guard and the service.",
            [.eventHappened(.paused, to: 1)],
            "A virtual machine may be moved, or the host may be out of memory.")
        lesson.narrate(
            .nextEvent(.command, to: 2),
            "Its lease runs out, peer 2 leads, and the service starts there with token 2.",
            [.leaseEnded(of: 1), .is(2, .leader, in: 2), .serviceRuns(on: 2, token: 2)],
            "Peer 1 cannot end its service in time, because nothing runs on that machine.")
        lesson.narrate(
            .nextEvent(.written, to: 2), "The new service writes as well, with token 2.",
            [.eventHappened(.written, to: 2), .serviceRuns(on: 2, token: 2)],
            notes: [2: "token 2: written"])
        lesson.narrate(
            .firstSatisfying(.writeArrived(withToken: 1, from: 1, to: 2)),
            "The machine wakes up, and the old service sends its next write, still with token 1.",
            [.eventHappened(.resumed, to: 1), .writeArrived(withToken: 1, from: 1, to: 2)],
            """
            No clock and no lease can prevent this: the service believes that no time has passed. \
            Its guard ends it at once, but the write is on its way. The dotted arrows are late \
            answers to the probes that waited for peer 1.
            """, view: .close, notes: [2: "write with token 1"])
        lesson.narrate(
            .after(.milliseconds(8)),
            "The store refuses it: token 1 belongs to a leadership that is over.",
            [
                .writeArrived(withToken: 1, from: 1, to: 2), .writeRefused(from: 2, to: 1),
                .is(2, .leader, in: 2), .token(1, isOlderThanTermOf: 2),
            ],
            """
            Every peer checks the term of each change. Another database can do the same: it has to \
            reject a lower token than the highest that it has seen.
            """, view: .close, notes: [2: "token 1: refused"])
        return lesson
    }
}
