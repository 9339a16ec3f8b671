internal import Raft

extension Lesson {
    static var figure8: Lesson {
        var lesson = Lesson(
            "figure-8", "Figure 8",
            """
            Why a leader does not count the copies of an older entry: the figure of the paper, \
            with peers 1 to 5 for S1 to S5. The paper begins with term 2, this run with term 1.
            """)
        lesson.addScriptedRun(runWithOverwrittenEntry(), as: "The entry is overwritten (d)")
        lesson.narrate(
            .firstSatisfying(.logTerms(of: 2, [1, 1], committed: 1)),
            "(a) Peer 1 leads, and its second entry has reached only peer 2.",
            [
                .is(1, .leader, in: 1), .logTerms(of: 1, [1, 1], committed: 1),
                .logTerms(of: 2, [1, 1], committed: 1),
                .logTerms(of: 3, [1], committed: 1), .logTerms(of: 4, [1], committed: 1),
                .logTerms(of: 5, [1], committed: 1),
            ],
            """
            The boxes are the logs: one entry each, with its term. The green line shows how far \
            they are committed.
            """)
        lesson.narrate(
            .firstSatisfying(.logTerms(of: 5, [1, 2], committed: 1)),
            "(b) Peer 1 has died: peer 5 leads term 2, and takes another second entry.",
            [.eventHappened(.killed, to: 1), .is(5, .leader, in: 2)])
        lesson.narrate(
            .whenPeerLogs(1, .leadershipWon),
            "(c) Peer 5 dies, and peer 1 is back and leads term 3.",
            [
                .eventHappened(.killed, to: 5), .eventHappened(.started, to: 1),
                .is(1, .leader, in: 3),
            ])
        lesson.narrate(
            .firstSatisfying(.logTerms(of: 3, [1, 1], committed: 1)),
            "Its old entry of term 1 is now on three of five peers, but is not committed.",
            [
                .logTerms(of: 1, [1, 1], committed: 0), .logTerms(of: 2, [1, 1], committed: 1),
            ],
            "A leader commits only entries of its own term by counting copies.")
        lesson.narrate(
            .whenPeerLogs(5, .leadershipWon),
            "(d) Peer 1 dies, and peer 5 wins: its last entry has the later term, 2.",
            [
                .eventHappened(.killed, to: 1), .is(5, .leader, in: 4),
                .logTerms(of: 5, [1, 2], committed: 0),
            ])
        lesson.narrate(
            .firstSatisfying(.logTerms(of: 3, [1, 2], committed: 1)),
            "The entry that was on a majority is overwritten: it was right not to commit it.",
            [.logTerms(of: 3, [1, 2], committed: 1), .is(5, .leader, in: 4)],
            "If it had counted as committed, a client would have lost a change that was confirmed.")
        lesson.addScriptedRun(runWithCommittedEntry(), as: "The entry is kept (e)")
        lesson.narrate(
            .firstSatisfying(.logTerms(of: 1, [1, 1, 3], committed: 0)),
            "The same up to (c), but peer 1 takes a new entry in term 3.",
            [.is(1, .leader, in: 3)])
        lesson.narrate(
            .firstSatisfying(.logTerms(of: 1, [1, 1, 3], committed: 3)),
            "(e) The new entry is on a majority: it is committed, and with it all before it.",
            [.logTerms(of: 1, [1, 1, 3], committed: 3)])
        lesson.narrate(
            .firstSatisfying(.votes(for: 5, by: [4, 5], against: [2, 3])),
            "Peer 1 dies, but peer 5 cannot win: peers 2 and 3 have later entries, and refuse.",
            [
                .eventHappened(.killed, to: 1), .logTerms(of: 5, [1, 2], committed: 0),
                .votes(for: 5, by: [4, 5], against: [2, 3]), .logTerms(of: 4, [1], committed: 1),
                .logged(2, "refuses peer 5 a pre-vote for term 4: its own log"),
                .logged(3, "refuses peer 5 a pre-vote for term 4: its own log"),
            ],
            """
            Peer 4 says yes, because its log is shorter. That makes two of five: every majority \
            includes a peer that has the committed entry.
            """, view: .close, notes: [2: "no", 3: "no", 4: "yes"])
        lesson.narrate(
            .whenPeerLogs(2, .leadershipWon), "Peer 2 leads term 4: it has all that was committed.",
            [.is(2, .leader, in: 4), .logTerms(of: 2, [1, 1, 3], committed: 3)])
        return lesson
    }

    /// Returns a run that follows Figure 8 of the Raft paper up to part (c).
    ///
    /// At that point, the entry of term 1 is on three peers, and peer 1 leads term 3.
    private static func runFigure8UpToPartC() -> ScriptedCluster {
        var cluster = ScriptedCluster(lessonOf: 5, hasService: false)
        cluster.run(for: .milliseconds(50))
        cluster.propose(at: 1)
        cluster.run(for: .milliseconds(320))
        cluster.cutAllLinks(except: [(1, 2), (2, 3), (2, 4), (2, 5), (3, 4), (3, 5), (4, 5)])
        cluster.propose(at: 1)
        cluster.run(for: .milliseconds(20))
        // Part (b) of the figure begins here.
        cluster.kill(1)
        cluster.cutAllLinks(except: [(3, 4), (3, 5), (4, 5)])
        for peer in [2, 3, 4] { cluster.delayElections(of: peer, for: .seconds(2)) }
        cluster.run(for: .milliseconds(400))
        cluster.isolate(5)
        cluster.propose(at: 5)
        cluster.run(for: .milliseconds(20))
        // Part (c) of the figure begins here.
        cluster.kill(5)
        cluster.start(1)
        cluster.cutAllLinks(except: [(1, 2), (1, 3), (2, 3)])
        cluster.run(for: .milliseconds(500))
        return cluster
    }

    /// Returns a run that follows Figure 8 of the Raft paper to part (d).
    ///
    /// There, peer 5 leads again and overwrites the entry of term 1.
    private static func runWithOverwrittenEntry() -> ScriptedCluster {
        var cluster = runFigure8UpToPartC()
        cluster.kill(1)
        cluster.start(5)
        cluster.restoreAllLinks()
        for peer in [2, 3, 4] { cluster.delayElections(of: peer, for: .seconds(3)) }
        cluster.run(for: .milliseconds(700))
        return cluster
    }

    /// Returns a run that follows Figure 8 of the Raft paper to part (e).
    ///
    /// There, the leader commits an entry of its own term, which also commits the older entry.
    private static func runWithCommittedEntry() -> ScriptedCluster {
        var cluster = runFigure8UpToPartC()
        cluster.propose(at: 1)
        cluster.run(for: .milliseconds(100))
        cluster.kill(1)
        cluster.start(5)
        cluster.restoreAllLinks()
        for peer in [3, 4] { cluster.delayElections(of: peer, for: .seconds(3)) }
        cluster.run(for: .milliseconds(1_000))
        return cluster
    }
}
