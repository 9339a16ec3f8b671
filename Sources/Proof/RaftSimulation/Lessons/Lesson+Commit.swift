internal import Raft

extension Lesson {
    static var commit: Lesson {
        var lesson = Lesson(
            "commit", "How a change is committed",
            "The leader copies each change to a majority before it counts, so it survives the loss of a peer."
        )
        let cluster = runWithThreeWrites()
        lesson.addScriptedRun(cluster, as: "Three changes") {
            $0 = $0.simplified(from: TrueTime(microseconds: 60_000), showingTimers: false)
            $0.commands = cluster.describeLogCommands(of: 1)
        }
        // The whole lesson takes place in one term, so the picture does not show terms.
        lesson.hiddenTopics = [.terms]
        lesson.narrateFirstWrite()
        lesson.narrateCatchingUp()
        lesson.narrateIsolatedLeader()
        return lesson
    }

    /// Returns a run with three writes.
    ///
    /// The first write reaches all peers. The second misses one follower. The third reaches no
    /// follower at first.
    private static func runWithThreeWrites() -> ScriptedCluster {
        var cluster = ScriptedCluster(peers: 3, seed: nil) { settings in
            settings.latency = 2_000...2_000
            settings.timing = Timing(heartbeatInterval: .milliseconds(30), isProbing: false)
        }
        cluster.run(for: .milliseconds(81))
        cluster.set("x", to: "1", at: 1)
        cluster.runAndRecordStoreContents(forMilliseconds: 40)
        cluster.isolate(3)
        cluster.runAndRecordStoreContents(forMilliseconds: 6)
        cluster.set("y", to: "2", at: 1)
        cluster.runAndRecordStoreContents(forMilliseconds: 18)
        cluster.restoreAllLinks()
        cluster.runAndRecordStoreContents(forMilliseconds: 42)
        cluster.isolate(1)
        cluster.runAndRecordStoreContents(forMilliseconds: 3)
        cluster.set("x", to: "3", at: 1)
        cluster.runAndRecordStoreContents(forMilliseconds: 18)
        cluster.restoreAllLinks()
        cluster.runAndRecordStoreContents(forMilliseconds: 70)
        return cluster
    }

    private mutating func narrateFirstWrite() {
        narrate(
            .after(.milliseconds(19)),
            "Peer 1 leads, and each peer has a copy of the data: its store.",
            [.is(1, .leader, in: 1)] + (1...3).map { LessonAssertion.storeContents(of: $0, nil) },
            """
            The stores are at the right, each below its log: the list of all changes, in order. If \
            all peers apply the same log, they have the same store. The grey arrows are heartbeats.
            """)
        narrate(
            .nextEvent(.proposal, to: 1),
            "A client asks for the change x=1, and the leader appends it to its log.",
            [.logTerms(of: 1, [1], committed: 0), .storeContents(of: 1, nil)],
            """
            A change in a log is called an entry. The entry is pale, because it does not count \
            yet. Only the leader accepts changes, so it alone decides their order. The client, in \
            the top row, waits for its answer.
            """, view: .close, notes: [1: "appends x=1"])
        narrate(
            .firstSatisfying(.logTerms(of: 3, [1], committed: 0)),
            "The leader sends the entry to the followers, which append it and say ok.",
            [.logTerms(of: 2, [1], committed: 0), .logTerms(of: 3, [1], committed: 0)],
            """
            The message is called AppendEntries; a heartbeat is one without entries. A follower \
            answers only when the entry is on its disk.
            """, view: .close, notes: [2: "appends, says ok", 3: "appends, says ok"])
        narrate(
            .whenPeerLogs(1, .committed),
            "With the first ok, a majority has the entry: now it is committed.",
            [.logTerms(of: 1, [1], committed: 1), .storeContents(of: 1, nil)],
            """
            The green line in a log shows how far it is committed. A committed entry is never \
            lost: a new leader needs a majority too, and no peer votes for a candidate whose log \
            is behind its own.
            """, view: .close, notes: [1: "committed"])
        narrate(
            .nextEvent(.applied, to: 1),
            "Only now does the leader apply the entry to its store, and answer the client.",
            [.storeContents(of: 1, "x=1"), .storeContents(of: 2, nil), .storeContents(of: 3, nil)],
            view: .close,
            notes: [1: "applies x=1"])
        narrate(
            .firstSatisfying(.all([.storeContents(of: 2, "x=1"), .storeContents(of: 3, "x=1")])),
            "The next heartbeats say what is committed, and the followers apply it too.",
            [.storeContents(of: 2, "x=1"), .storeContents(of: 3, "x=1")],
            notes: [2: "applies x=1", 3: "applies x=1"])
    }

    private mutating func narrateCatchingUp() {
        narrate(
            .nextEvent(.proposal, to: 1), "Peer 3 is cut off, so it misses the next change, y=2.",
            [
                .isCutOff(3), .logTerms(of: 1, [1, 1], committed: 1),
                .logTerms(of: 3, [1], committed: 1),
            ],
            "A red cross is a message that is lost.", view: .close, notes: [3: "cut off"])
        narrate(
            .nextEvent(.applied, to: 1),
            "The leader and peer 2 are a majority, so the change is committed without peer 3.",
            [
                .storeContents(of: 1, "x=1, y=2"), .logTerms(of: 2, [1, 1], committed: 1),
                .logTerms(of: 3, [1], committed: 1), .isCutOff(3),
            ], "So a slow or dead follower delays no client.", view: .close,
            notes: [1: "committed", 3: "lacks y=2"])
        narrate(
            .nextEvent(.applied, to: 3),
            "Peer 3 is back: the leader sends the missing entry again, and peer 3 catches up.",
            [
                .eventHappened(.linksMended), .logTerms(of: 3, [1, 1], committed: 2),
                .storeContents(of: 3, "x=1, y=2"),
            ],
            """
            The leader knows how much of its log each follower has. It repeats the rest until the \
            follower says ok.
            """, notes: [3: "applies y=2"])
    }

    private mutating func narrateIsolatedLeader() {
        narrate(
            .nextEvent(.proposal, to: 1),
            "Now the leader itself is cut off, and its next entry, x=3, reaches no follower.",
            [.isCutOff(1), .logTerms(of: 1, [1, 1, 1], committed: 2)], view: .close,
            notes: [1: "appends x=3"])
        narrate(
            .after(.milliseconds(14)),
            "One of three is no majority: the entry is not committed, and the client waits.",
            [
                .isCutOff(1), .logTerms(of: 1, [1, 1, 1], committed: 2),
                .storeContents(of: 1, "x=1, y=2"),
            ],
            """
            If the cut lasted, the others would elect a new leader, which could overwrite this \
            entry. That would break no promise, because the client has had no answer.
            """, notes: [1: "not committed"])
        narrate(
            .firstSatisfying(
                .all((1...3).map { LessonAssertion.storeContents(of: $0, "x=3, y=2") })),
            "The network works again, and all peers have applied the same changes in the same order.",
            [.eventHappened(.linksMended)]
                + (1...3).map { LessonAssertion.logTerms(of: $0, [1, 1, 1], committed: 3) },
            """
            That is what Raft is for. The other lessons show what can go wrong on the way, and how \
            the peers deal with it.
            """)
    }
}
