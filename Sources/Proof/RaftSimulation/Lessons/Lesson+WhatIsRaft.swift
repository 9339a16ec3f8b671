internal import Raft

extension Lesson {
    static var whatIsRaft: Lesson {
        var lesson = Lesson(
            "what-is-raft", "What Raft is",
            "Three computers elect a leader, and replace it when it fails: one word at a time.")
        let run = TwoElectionsScenario.first
        lesson.addScriptedRun(run.cluster, as: "Two elections") {
            $0 = $0.simplified(from: TwoElectionsScenario.start, showingTimers: true)
        }
        lesson.hiddenTopics = [.roles, .timers, .terms]
        lesson.narrateFollowers()
        lesson.narrateElection()
        lesson.narrateLeaderFailure(successor: run.successor)
        return lesson
    }

    private mutating func narrateFollowers() {
        let followers = (1...3).map { LessonAssertion.is($0, .follower, in: 0) }
        narrate(
            .after(.milliseconds(8)),
            "Raft lets several computers, called peers, act as one, even if some of them fail.",
            followers,
            """
            For that, the peers elect one leader, which decides for all. Each row is a peer, and \
            time runs from left to right. The picture shows a real run, without the messages that \
            raftd adds to the basic algorithm.
            """, notes: [1: "one computer", 2: "a second one", 3: "a third one"])
        reveal(.roles)
        narrate(
            .after(.milliseconds(8)),
            "Every peer starts as a follower: it waits to hear from a leader.", followers,
            "A peer is always a follower, a candidate or the leader. A follower only answers.",
            notes: [1: "follower", 2: "follower", 3: "follower"])
        reveal(.timers)
        narrate(
            .after(.milliseconds(12)),
            "No follower waits forever: each has a timer of random length, the grey slope.",
            [
                .timer(of: 2, endsBefore: [1, 3]), .electionTimeouts(between: 60, and: 120),
                .eventHappened(.beginning, to: 2),
            ],
            """
            Here each timer is between 60 and 120 ms long. The lengths are random, so that one \
            timer usually runs out well before the others.
            """, notes: [1: .timer, 2: .timer, 3: .timer])
        narrate(
            .nextEvent(.timeout, to: 2),
            "The timer of peer 2 runs out first: this is an election timeout.",
            [
                .eventHappened(.timeout, to: 2), .is(2, .follower, in: 0),
                .eventHappened(.beginning, to: 2),
            ],
            """
            Peer 2 has heard no leader, and concludes that there is none. It then checks that the \
            others agree, which the lesson about the pre-vote shows.
            """, notes: [2: "timeout"])
    }

    private mutating func narrateElection() {
        narrate(
            .whenPeerLogs(2, .electionStarted),
            "Peer 2 becomes a candidate: it wants to be the leader.",
            [.is(2, .candidate, in: 1)], view: .close, notes: [2: "candidate"])
        reveal(.terms)
        narrate(
            .after(.microseconds(700)),
            "Its election begins term 1: each election has a higher number, called its term.",
            [.is(2, .candidate, in: 1), .is(1, .follower, in: 0), .is(3, .follower, in: 0)],
            """
            The band below each row is the peer's term. Every message carries the term of its \
            sender. A peer that sees a higher term adopts it, and rejects messages of lower terms.
            """, view: .close, notes: [1: "term 0", 2: "term 1", 3: "term 0"])
        narrate(
            .after(.microseconds(700)),
            "The candidate votes for itself, and asks the others for their votes.",
            [.votes(for: 2, by: [2])],
            "The arrows are messages, called RequestVote. Each full circle is a vote for peer 2.",
            view: .close, notes: [2: "1 of 3 votes"])
        narrate(
            .whenPeerLogs(3, .voteGranted),
            "Each peer has one vote in a term, and both give theirs to peer 2.",
            [.logged(1, "votes for peer 2 in term 1"), .logged(3, "votes for peer 2 in term 1")],
            """
            The first candidate that asks gets the vote, if its data is not behind the voter's. The \
            voter saves its vote on disk, so it cannot vote twice even after a crash.
            """, view: .close, notes: [1: "votes for 2", 3: "votes for 2"])
        narrate(
            .whenPeerLogs(2, .leadershipWon),
            "Two of three votes are a majority, so peer 2 is the leader.",
            [.logged(2, "leads term 1 with 2 of 3 votes")],
            """
            A majority is more than half of all peers. Two candidates cannot both have one, so a \
            term never has two leaders.
            """, view: .close, notes: [2: "leader"])
        narrate(
            .after(.milliseconds(3)),
            "The leader tells the others that it leads, with a message called a heartbeat.",
            [.follows(1, 2), .follows(3, 2)], view: .close,
            notes: [1: "follows 2", 3: "follows 2"])
        narrate(
            .after(.milliseconds(55)),
            "It repeats the heartbeat, and each one restarts a timer: no new election begins.",
            [
                .receivedHeartbeats(3, from: 2, by: 1, within: 62),
                .receivedHeartbeats(3, from: 2, by: 3, within: 62),
                .is(2, .leader, in: 1), .heartbeats(every: 20),
            ],
            """
            Here a heartbeat comes every 20 ms, long before a timer can run out. Each time, the \
            follower draws a new random length, and answers.
            """)
    }

    private mutating func narrateLeaderFailure(successor: Int) {
        narrate(
            .nextEvent(.lostPower, to: 2), "The leader loses its power, so its heartbeats stop.",
            [.eventHappened(.lostPower, to: 2)], notes: [1: .timer, 3: .timer])
        narrate(
            .nextEvent(.timeout, to: successor),
            "Nothing restarts the timers, and the timer of peer \(successor) runs out.",
            [.eventHappened(.timeout, to: successor)], notes: [successor: "timeout"])
        narrate(
            .whenPeerLogs(successor, .leadershipWon),
            "Peer \(successor) wins the election of term 2: two of three peers are still a majority.",
            [
                .logged(successor, "leads term 2 with 2 of 3 votes"),
                .eventHappened(.timeout, to: successor),
            ],
            """
            So three peers survive the failure of one, and five survive two. The next lesson shows \
            what the leader is for.
            """, view: .close, notes: [successor: "new leader"])
    }
}

/// A run in which peer 2 is elected after a timeout, dies, and is replaced.
///
/// In both elections, one timer expires well before the others, so that the picture is easy to
/// follow.
private struct TwoElectionsScenario {
    /// The time at which the lesson's picture begins.
    ///
    /// By then, the new peers have contacted each other and are only waiting for their election
    /// timers.
    static let start = TrueTime(microseconds: 40_000)

    /// The scenario for the lowest suitable seed.
    ///
    /// A seed is suitable if one timer expires well before the others in both elections. About one
    /// seed in thirty qualifies.
    static var first: TwoElectionsScenario {
        guard let run = (1...5_000).lazy.compactMap({ TwoElectionsScenario(seed: $0) }).first else {
            preconditionFailure("no seed has two clear elections")
        }
        return run
    }

    var cluster: ScriptedCluster
    let successor: Int

    private init?(seed: UInt64) {
        var cluster = ScriptedCluster(peers: 3, seed: seed) { settings in
            settings.latency = 2_000...2_000
            settings.hasStateMachine = false
            settings.timing = Timing(
                heartbeatInterval: .milliseconds(20),
                electionTimeout: .milliseconds(60) ... .milliseconds(120), isProbing: false)
        }
        // Without a cooldown, the peers of a new cluster would start elections right away instead
        // of waiting for a timeout.
        for peer in 1...3 {
            cluster.delayElections(of: peer, for: .microseconds(Self.start.microseconds))
        }
        cluster.run(for: .microseconds(Self.start.microseconds))
        let wait = cluster.timeUntilElection(of: 2)
        let otherWait = min(cluster.timeUntilElection(of: 1), cluster.timeUntilElection(of: 3))
        guard wait > .milliseconds(40), otherWait > wait + .milliseconds(20) else { return nil }
        cluster.run(for: wait + .milliseconds(78))
        cluster.powerOff(2)
        let one = cluster.timeUntilElection(of: 1)
        let other = cluster.timeUntilElection(of: 3)
        guard min(one, other) > .milliseconds(62),
            max(one, other) > min(one, other) + .milliseconds(20)
        else { return nil }
        cluster.run(for: min(one, other) + .milliseconds(30))
        self.cluster = cluster
        successor = one < other ? 1 : 3
    }
}
