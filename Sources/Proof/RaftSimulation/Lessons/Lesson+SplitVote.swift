internal import Raft

extension Lesson {
    static var splitVote: Lesson {
        var lesson = Lesson(
            "split-vote", "A split vote",
            "Two peers start an election at the same time, and neither gets a majority.")
        lesson.narrateSplitVote()
        lesson.narrateElectionSlots()
        return lesson
    }

    private mutating func narrateSplitVote() {
        let race = SplitVoteScenario()
        let one = race.first
        let other = race.second
        addScriptedRun(race.runWithSplitVote(), as: "With random timers alone") {
            $0 = $0.simplified(from: SplitVoteScenario.start, showingTimers: true)
        }
        narrate(
            .nextEvent(.lostPower, to: 1),
            "Peer 1, the leader, loses its power, so its heartbeats no longer restart the election timers.",
            [.eventHappened(.lostPower, to: 1), .electionTimeouts(between: 300, and: 600)],
            """
            The grey slopes are the timers. With each heartbeat, a follower picks a new random \
            timeout between 300 and 600 ms. The picture shows a real run, but leaves out the \
            pre-votes that raftd adds to the basic algorithm.
            """, view: .unfolded)
        narrate(
            .nextEvent(.timeout, to: other),
            "By chance, the timers of peers \(race.candidateNames) run out less than a millisecond apart.",
            [.bothTimedOut(one, other, within: .milliseconds(1))],
            "That is rare. The simulator tried \(race.seed) runs to find this one.",
            view: .close, notes: [one: "timeout", other: "timeout"])
        narrate(
            .whenPeerLogs(other, .electionStarted),
            "Both peers become candidates in term 2, vote for themselves, and ask the others for votes.",
            [.is(one, .candidate, in: 2), .is(other, .candidate, in: 2)],
            """
            The short delay after each timeout is the pre-vote, which the picture leaves out. It \
            would normally make peer \(max(one, other)) let peer \(min(one, other)) go first. To \
            force a split vote, the simulator drops one pre-vote request and delays two vote \
            requests.
            """, notes: [one: "candidate", other: "candidate"])
        narrate(
            .firstSatisfying(race.splitVoteAssertion(for: other)),
            "The vote is split: each candidate has two votes, but needs three of the five.",
            [
                race.splitVoteAssertion(for: one), race.splitVoteAssertion(for: other),
                .eventHappened(.lostPower, to: 1),
            ],
            """
            The circles show the answers to each candidate: a full circle is a yes, and a crossed \
            circle is a no. The empty circle is peer 1, which is down and cannot break the tie.
            """, view: .close,
            notes: [race.voters[0]: "voted for \(one)", race.voters[1]: "voted for \(other)"])
        narrate(
            .whenPeerLogs(other, .electionLost),
            "Both candidates give up and set new random timers, so term 2 has no leader.",
            [
                .logged(one, "lost the election for term 2"),
                .logged(other, "lost the election for term 2"),
            ],
            """
            The candidates keep asking peer 1, but get no answer. In the Raft paper, a candidate \
            waits for a whole election timeout and then tries again. In raftd, a candidate that \
            was refused a vote gives up sooner, and retries after a shorter random delay.
            """, notes: [one: .timer, other: .timer])
        let earlyTimeout = LessonAssertion.onePeerTimesOut(among: [one, other], aheadBy: 20)
        narrate(
            .firstSatisfying(earlyTimeout),
            "This time, one timer runs out well before the other.", [earlyTimeout],
            notes: [one: .timer, other: .timer])
        narrate(
            .whenAnyPeerLogs(.leadershipWon),
            "That peer is the only candidate, so it wins the election and leads term 3.",
            [.anyPeerLeads(term: 3)],
            """
            This is why the timeouts are random: two peers are unlikely to time out together twice \
            in a row. A term may have no leader, but it never has two.
            """)
    }

    private mutating func narrateElectionSlots() {
        var cluster = ScriptedCluster(lessonOf: 5, hasService: false)
        cluster.run(for: .milliseconds(120))
        cluster.powerOff(1)
        cluster.run(for: .milliseconds(400))
        addScriptedRun(cluster, as: "As raftd does it")
        narrate(
            .nextEvent(.lostPower, to: 1),
            "In a second run, the leader loses its power again, and raftd avoids the split vote.",
            [.eventHappened(.lostPower, to: 1)],
            "This picture shows every message, including those that raftd adds to the basic algorithm."
        )
        narrate(
            .whenPeerLogs(5, .leaderSuspected),
            "The followers probe the silent leader, get no answer, and suspect it before their timers run out.",
            [.logged(2, "suspects leader 1"), .logged(5, "suspects leader 1")],
            "A probe is a message that asks the leader whether it is still there.")
        narrate(
            .whenPeerLogs(2, .preVoteStarted),
            "The followers take turns to start an election, 10 ms apart, and peer 2 goes first.",
            [.votes(for: 2, by: [2]), .electionTimer(of: 3, expiresIn: 10)],
            "Peer 2 begins with a pre-vote, which asks the others whether they would vote for it.",
            notes: [3: .timer, 4: .timer, 5: .timer])
        narrate(
            .whenPeerLogs(2, .leadershipWon),
            "Peer 2 wins the election and leads term 2 before it is the next peer's turn.",
            [.logged(2, "leads term 2 with 3 of 5 votes")],
            "So a vote is split only if messages are lost, or take longer than a turn to arrive.")
    }
}

/// A run in which the leader of five peers dies, and two followers become candidates at nearly the
/// same time.
private struct SplitVoteScenario {
    /// The time at which the lesson's picture begins, when peer 1 has already been elected.
    static let start = TrueTime(microseconds: 20_000)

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
            var cluster = ScriptedCluster(
                lessonOf: 5, hasService: false, isProbing: false, seed: seed)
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
