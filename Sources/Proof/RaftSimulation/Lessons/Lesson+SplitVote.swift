internal import Raft

extension Lesson {
    static var splitVote: Lesson {
        var lesson = Lesson(
            "split-vote", "A split vote",
            "Two peers start an election at the same time, and neither gets a majority.")
        let race = SplitVoteScenario()
        let one = race.first
        let other = race.second
        lesson.addScriptedRun(race.runWithSplitVote(), as: "Timers alone, as in the paper")
        lesson.narrate(
            .nextEvent(.lostPower, to: 1),
            "Peer 1, the leader, loses its power: no more heartbeats reset the election timers.",
            [.eventHappened(.lostPower, to: 1), .electionTimeouts(between: 300, and: 600)],
            """
            The grey slopes are the timers. With each heartbeat, a follower draws a new length at \
            random, between 300 and 600 ms.
            """)
        lesson.narrate(
            .whenPeerLogs(other, .preVoteStarted),
            "By chance, the timers of peers \(race.candidateNames) run out within a millisecond.",
            [.bothLogged(one, other, .preVoteStarted, within: .milliseconds(1))],
            """
            That is rare. This run was chosen from \(race.seed) runs, in which everything else was \
            the same.
            """, view: .unfolded)
        lesson.narrate(
            .whenPeerLogs(other, .electionStarted),
            "Both enter term 2, vote for themselves and ask for votes.",
            [.is(one, .candidate, in: 2), .is(other, .candidate, in: 2)],
            """
            For this story, one datagram was lost and two were late. Otherwise peer \
            \(max(one, other)) would have heard that peer \(min(one, other)) asks, and would have \
            let it go first.
            """)
        lesson.narrate(
            .firstSatisfying(race.splitVoteAssertion(for: other)),
            "Each has two of five votes, and the fifth voter is dead: the votes are split.",
            [
                race.splitVoteAssertion(for: one), race.splitVoteAssertion(for: other),
                .eventHappened(.lostPower, to: 1),
            ],
            "The circles are the answers: a full one is a yes, and a crossed one is a no.",
            view: .close,
            notes: [race.voters[0]: "voted for \(one)", race.voters[1]: "voted for \(other)"])
        lesson.narrate(
            .whenPeerLogs(other, .electionLost),
            "Both give up, so term 2 has no leader, and each sets a new random timer.",
            [
                .logged(one, "lost the election for term 2"),
                .logged(other, "lost the election for term 2"),
            ],
            notes: [one: .timer, other: .timer])
        lesson.narrate(
            .whenAnyPeerLogs(.preVoteStarted),
            "This time the timers differ: one runs out well before the other.",
            [.onePeerStartsPreVote(among: [one, other], aheadBy: 20)],
            view: .unfolded, notes: [one: .timer, other: .timer])
        lesson.narrate(
            .whenAnyPeerLogs(.leadershipWon),
            "That peer asks alone, gets the votes, and leads term 3.",
            [.anyPeerLeads(term: 3)],
            """
            This is why timeouts are random: it is unlikely that two peers draw the same twice. \
            There may be terms without a leader, but never two leaders in one term.
            """)
        var cluster = ScriptedCluster(lessonOf: 5)
        cluster.run(for: .milliseconds(120))
        cluster.powerOff(1)
        cluster.run(for: .milliseconds(400))
        lesson.addScriptedRun(cluster, as: "As raftd does it")
        lesson.narrate(
            .nextEvent(.lostPower, to: 1),
            "The same again, but now the followers do not only wait.",
            [.eventHappened(.lostPower, to: 1)])
        lesson.narrate(
            .whenPeerLogs(5, .leaderSuspected),
            """
            They ask the silent leader, get no answer, and suspect it long before a timer runs \
            out.
            """,
            [.logged(2, "suspects leader 1"), .logged(5, "suspects leader 1")])
        lesson.narrate(
            .whenPeerLogs(2, .preVoteStarted),
            "They start elections in turn, 10 ms apart: peer 2 is the first.",
            [.votes(for: 2, by: [2]), .electionTimer(of: 3, expiresIn: 10)],
            notes: [3: .timer, 4: .timer, 5: .timer])
        lesson.narrate(
            .whenPeerLogs(2, .leadershipWon),
            "Peer 2 leads term 2 before the next peer's turn has come.",
            [.logged(2, "leads term 2 with 3 of 5 votes")],
            "So votes are split only if datagrams are lost, or if the peers are far apart.")
        return lesson
    }
}

/// A run in which the leader of five peers dies, and two followers become candidates at nearly the
/// same time.
private struct SplitVoteScenario {
    private let cluster: ScriptedCluster

    /// The seed of the run.
    ///
    /// It is the lowest seed that makes two followers' election timers expire less than a
    /// millisecond apart.
    let seed: UInt64

    /// The id of the follower whose election timer expires first.
    let first: Int

    /// The id of the follower whose election timer expires just after that of `first`.
    let second: Int
    /// The ids of the two followers that do not become candidates.
    let voters: [Int]

    var candidateNames: String { "\(min(first, second)) and \(max(first, second))" }

    init() {
        var seed: UInt64 = 0
        while true {
            seed += 1
            var cluster = ScriptedCluster(lessonOf: 5, isProbing: false, seed: seed)
            cluster.run(for: .milliseconds(120))
            let timers = (2...5).sorted {
                cluster.timeUntilElection(of: $0) < cluster.timeUntilElection(of: $1)
            }
            let lead =
                cluster.timeUntilElection(of: timers[1]) - cluster.timeUntilElection(of: timers[0])
            guard lead < .microseconds(900) else { continue }
            self.cluster = cluster
            self.seed = seed
            first = timers[0]
            second = timers[1]
            voters = Array(timers[2...]).sorted()
            return
        }
    }

    /// Asserts that the vote is split from this candidate's point of view.
    ///
    /// The candidate has its own vote and that of one voter. The other candidate and the other
    /// voter have refused.
    func splitVoteAssertion(for candidate: Int) -> LessonAssertion {
        let opponent = candidate == first ? second : first
        let side = candidate == first ? 0 : 1
        return .votes(
            for: candidate, by: [candidate, voters[side]], against: [opponent, voters[1 - side]])
    }

    /// Powers off the leader, and returns the run in which the next election ends in a split vote.
    ///
    /// To force the split, one pre-vote request is dropped and two vote requests are delayed.
    func runWithSplitVote() -> ScriptedCluster {
        var cluster = cluster
        cluster.powerOff(1)
        cluster.interceptNextDatagram(
            .preVote, from: min(first, second), to: max(first, second), .isLost)
        cluster.interceptNextDatagram(
            .vote, from: first, to: voters[1], .isLate(by: .milliseconds(2)))
        cluster.interceptNextDatagram(
            .vote, from: second, to: voters[0], .isLate(by: .milliseconds(2)))
        cluster.run(for: .milliseconds(1_300))
        return cluster
    }
}
