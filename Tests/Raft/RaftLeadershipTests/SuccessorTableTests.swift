import Testing

@testable import Raft
@testable import RaftTestKit

private typealias Own = Successors.OwnFacts
private typealias Facts = Successors.FollowerFacts

private func failed(_ reason: Fitness.FailureReason = .run, in term: Term = 5) -> Fitness {
    Fitness(failure: .init(reason, in: term))
}

private let backingOff: Fitness = {
    var fitness = Fitness()
    fitness.mustNotPreempt = true
    return fitness
}()

/// Returns the successors of peer 0, in a cluster of three unless there are more followers.
private func successors(
    _ followers: [Facts] = [], of own: Own = Own(id: 0), priorities: [NodeID: Int] = [:]
) -> Successors {
    let members = (0...max(2, followers.count)).map { NodeID(UInt64($0)) }
    return Successors(
        of: own, followers: followers, in: Membership(members, priorities: priorities), Timing())
}

@Suite("Who may lead next, without a node")
struct SuccessorTableTests {
    @Test("repeated failures on other peers do not make a broken peer look untried")
    func crowdedFailures() {
        var runs = RecentRuns()
        for peer: UInt64 in [1, 2, 2, 2, 3, 3, 3, 4, 4, 4] { runs.recordFailure(on: NodeID(peer)) }
        #expect(runs.failedPeers.map(\.number) == [1, 2, 3, 3, 3, 4, 4, 4])
    }

    @Test("a follower that is unwilling, silent or a witness may not take over")
    func exclusions() {
        let followers = [
            Facts(id: 1, isWilling: false), Facts(id: 2, contact: .silent), Facts(id: 3),
            Facts(id: 4, contact: .late, fitness: failed(.stuck), links: .poor, keepsUp: false),
        ]
        let successors = successors(followers, priorities: [3: 0])
        #expect(successors.order == [4])
        #expect(
            [1, 2, 3, 4, nil].map(successors.refusal) == [
                .unwilling(1), .noLiveFollower(2), .unwilling(3), nil, nil,
            ])
    }

    @Test("each criterion of the order outweighs all later ones")
    func order() {
        // Each follower is worse in one criterion, and has a better priority and id than those that
        // go before it.
        let followers = [
            Facts(id: 1, links: .poor),
            Facts(id: 2, missingEntries: 9, keepsUp: false),
            Facts(id: 3, missingEntries: 2, keepsUp: false),
            Facts(id: 4, missingEntries: 20, lacksOnlyEntriesInFlight: false),
            Facts(id: 5, contact: .late),
            Facts(id: 6, fitness: failed()),
            Facts(id: 7), Facts(id: 8), Facts(id: 9), Facts(id: 10),
        ]
        let priorities: [NodeID: Int] = [1: 9, 2: 8, 3: 7, 4: 6, 5: 5, 6: 4, 9: 3]
        func order(fallback: NodeID?) -> [NodeID] {
            successors(followers, of: Own(id: 0, fallbackPeer: fallback), priorities: priorities)
                .order
        }
        #expect(order(fallback: nil) == [9, 7, 8, 10, 6, 5, 4, 3, 2, 1])
        #expect(order(fallback: 10) == [10, 9, 7, 8, 6, 5, 4, 3, 2, 1])
        #expect(order(fallback: 6) == order(fallback: nil))
    }

    @Test("a missing program ranks between a healthy service and a failed one")
    func fitnessOrder() {
        let best = [
            Fitness(.ready), Fitness(), Fitness(.warming), failed(.start, in: 0), failed(in: 1),
            failed(in: 2), failed(.check, in: 1), failed(.stuck),
        ]
        #expect(zip(best, best.dropFirst()).allSatisfy { $0.rank < $1.rank })
        #expect(best[3].rank == .programMissing)
    }

    /// Peer 0 leads, and its only follower that may take over is peer 1, with a higher priority.
    struct Choice: CustomTestStringConvertible {
        let testDescription: String
        let occasion: Successors.Occasion
        var own = Successors.OwnFacts(id: 0)
        var follower = Successors.FollowerFacts(id: 1)
        let isChosen: Bool

        fileprivate init(
            _ occasion: Successors.Occasion, _ description: String, own: Own = Own(id: 0),
            _ follower: Facts = Facts(id: 1), isChosen: Bool
        ) {
            testDescription = "\(occasion): \(description)"
            self.occasion = occasion
            self.own = own
            self.follower = follower
            self.isChosen = isChosen
        }
    }

    private static let lagging = Facts(id: 1, missingEntries: 3, keepsUp: false)
    private static let failing = Own(id: 0, fitness: failed())
    private static let unchecked = Own(id: 0, fitness: failed(.check))
    private static let warmingUp = Own(id: 0, fitness: Fitness(.warming))
    private static let ready = Facts(id: 1, fitness: Fitness(.ready))
    private static let start = Successors.Occasion.failedStart(turn: .seconds(9))
    private static let warming = Successors.Occasion.warmingUp(acceptsCold: false)

    static let choices: [Choice] = [
        Choice(.cannotStay, "lagging", lagging, isChosen: true),
        Choice(.cannotStay, "under way", own: Own(id: 0, isHandingOver: true), isChosen: false),

        Choice(.departure, "whole log", isChosen: true),
        Choice(.departure, "behind", Facts(id: 1, missingEntries: 1), isChosen: false),
        Choice(
            .departure, "catching up", Facts(id: 1, missingEntries: 9, isCatchingUp: true),
            isChosen: true),

        Choice(.caretaker, "unchecked links", isChosen: false),
        Choice(.caretaker, "good links", Facts(id: 1, links: .good), isChosen: true),
        Choice(.caretaker, "no report on its links", Facts(id: 1, links: nil), isChosen: true),
        Choice(
            .caretaker, "has waited", own: Own(id: 0, timeAsLeader: .milliseconds(600)),
            isChosen: true),

        Choice(
            .preemption, "steady", Facts(id: 1, links: .good, timeUntilSteady: .zero),
            isChosen: true),
        Choice(.preemption, "not steady", Facts(id: 1, links: .good), isChosen: false),
        Choice(
            .preemption, "unchecked links", Facts(id: 1, timeUntilSteady: .zero), isChosen: false),
        Choice(
            .preemption, "lagging",
            Facts(id: 1, links: .good, keepsUp: false, timeUntilSteady: .zero),
            isChosen: false),
        Choice(
            .preemption, "colder than the leader", own: Own(id: 0, fitness: Fitness(.ready)),
            Facts(id: 1, links: .good, timeUntilSteady: .zero), isChosen: false),
        Choice(
            .preemption, "the leader's program is missing",
            own: Own(id: 0, fitness: .unableToRunService(.start)),
            Facts(id: 1, links: .good, timeUntilSteady: .zero), isChosen: true),

        Choice(
            .failedRun, "older failure", own: failing, Facts(id: 1, fitness: failed(in: 4)),
            isChosen: true),
        Choice(
            .failedRun, "same failure", own: failing, Facts(id: 1, fitness: failed()),
            isChosen: false),
        Choice(.failedRun, "lagging", own: failing, lagging, isChosen: false),
        Choice(
            .failedRun, "overloaded", own: failing, Facts(id: 1, keepsUp: false, setsThePace: true),
            isChosen: true),
        Choice(.failedRun, "poor links", own: failing, Facts(id: 1, links: .poor), isChosen: true),
        Choice(
            .failedRun, "poor links and an older failure", own: failing,
            Facts(id: 1, fitness: failed(in: 4), links: .poor), isChosen: true),
        Choice(
            .failedRun, "keeps losing its lease", own: failing,
            Facts(id: 1, fitness: backingOff, links: .poor), isChosen: false),
        Choice(
            .failedRun, "poor links on both",
            own: Own(id: 0, fitness: failed(), isSlowToRenewLease: true),
            Facts(id: 1, fitness: backingOff, links: .poor), isChosen: true),
        Choice(
            .failedRun, "a better one may reply",
            own: Own(id: 0, fitness: failed(), awaitsFirstReplies: true),
            Facts(id: 1, fitness: failed(in: 4)), isChosen: false),

        Choice(.failingCheck, "cold", own: unchecked, isChosen: true),
        Choice(
            .failingCheck, "ready", own: unchecked, Facts(id: 1, fitness: Fitness(.ready)),
            isChosen: true),
        Choice(
            .failingCheck, "failed", own: unchecked, Facts(id: 1, fitness: failed()),
            isChosen: false),

        Choice(
            start, "failed run", own: failing, Facts(id: 1, fitness: failed(in: 4)), isChosen: true),
        Choice(
            start, "failed start", own: failing, Facts(id: 1, fitness: failed(.start, in: 4)),
            isChosen: false),
        Choice(
            start, "next turn", own: Own(id: 0, fitness: failed(), timeAsLeader: .seconds(9)),
            Facts(id: 1, fitness: failed(.start, in: 4)), isChosen: true),
        Choice(
            start, "missing program", own: Own(id: 0, fitness: failed(), timeAsLeader: .seconds(9)),
            Facts(id: 1, fitness: .unableToRunService(.start)), isChosen: false),

        Choice(
            .noService(peersWithService: [1]), "failed", Facts(id: 1, fitness: failed()),
            isChosen: true),
        Choice(.noService(peersWithService: [2]), "no service either", isChosen: false),

        Choice(warming, "ready", own: warmingUp, ready, isChosen: true),
        Choice(warming, "cold", own: warmingUp, isChosen: false),
        Choice(.warmingUp(acceptsCold: true), "cold", own: warmingUp, isChosen: true),
        Choice(warming, "the leader is only cold", ready, isChosen: false),
        Choice(
            warming, "has just taken over",
            own: Own(id: 0, fitness: Fitness(.warming), hasTakenOver: true), ready, isChosen: false),
    ]

    @Test("each reason for a hand-over has its own requirements", arguments: choices)
    func choice(_ row: Choice) {
        let successors = successors([row.follower], of: row.own, priorities: [1: 2])
        #expect(successors.choose(for: row.occasion) == (row.isChosen ? 1 : nil))
    }

    @Test("a leader names what keeps it from a preferred follower")
    func failbackBlockers() {
        let rows: [(Facts, leader: Fitness.ServiceReadiness, FailbackBlocker?)] = [
            (Facts(id: 1, links: .good, timeUntilSteady: .seconds(5)), .cold, nil),
            (Facts(id: 1, links: .good, timeUntilSteady: .zero), .ready, .coldPeer),
            (Facts(id: 1, timeUntilSteady: .zero), .cold, .unratedLinks),
            (Facts(id: 1, links: .poor), .cold, .poorLinks),
            (Facts(id: 1, keepsUp: false), .cold, .laggingLog),
            (Facts(id: 1, fitness: Fitness(.warming)), .cold, .notReady),
            (Facts(id: 1, fitness: Fitness(.warming)), .ready, .notReady),
            (Facts(id: 1, fitness: backingOff), .cold, .heldBack),
            (Facts(id: 1, fitness: backingOff), .ready, .coldPeer),
        ]
        for (follower, readiness, expected) in rows {
            let leader = Own(id: 0, fitness: Fitness(readiness))
            let candidates = successors([follower], of: leader, priorities: [1: 2])
                .failbackCandidates
            #expect(candidates.map(\.waits.blockerWithoutEnd) == [expected])
        }
    }

    @Test("only a higher priority preempts")
    func equalPriority() {
        let follower = Facts(id: 1, links: .good, timeUntilSteady: .zero)
        #expect(successors([follower]).choose(for: .preemption) == nil)
    }

    @Test("after a failure, fitness outweighs a prompt reply")
    func fittest() {
        let followers = [Facts(id: 1, fitness: failed(in: 4)), Facts(id: 2, contact: .late)]
        let successors = successors(followers, of: Self.failing)
        #expect(successors.order == [1, 2])
        #expect(successors.choose(for: .failedRun) == 2)
    }

    @Test(
        "a failed target is replaced in the usual order, and early only by one with the whole log")
    func retargeting() {
        let behind = successors([Facts(id: 1, missingEntries: 1), Facts(id: 2)])
        #expect([[], [1], [1, 2]].map(behind.nextTarget) == [1, 2, nil])
        #expect(behind.replacementTarget == nil)
        #expect(successors([Self.lagging, Facts(id: 2)]).replacementTarget == 2)
    }

    @Test("after a failure, poor links rank after a cold peer, but before another failure")
    func poorLinksAfterFailure() {
        let poor = Facts(id: 1, fitness: Fitness(.ready), links: .poor)
        let choices = [Fitness(), failed(in: 4)].map {
            successors([poor, Facts(id: 2, fitness: $0)], of: Self.failing).choose(for: .failedRun)
        }
        #expect(choices == [2, 1])
    }

    @Test("a client's transfer is blocked by a lagging log, a stuck run and a failing check")
    func blockers() {
        let followers = [
            Self.lagging, Facts(id: 2, fitness: failed(.stuck)),
            Facts(id: 3, fitness: failed(.check)),
        ]
        #expect(
            [1, 2, 3, nil].map(successors(followers).blocker) == [
                .laggingLog, .stuckRun(on: 2), .failingCheck(on: 3), .failingCheck(on: 3),
            ])
        let failingEverywhere = successors(followers, of: Self.unchecked)
        #expect([3, nil].map(failingEverywhere.blocker) == [nil, .failingCheck(on: 3)])
    }

    /// Peer 0 has lost its lease.
    struct GivingWay: CustomTestStringConvertible {
        let testDescription: String
        var own = Successors.OwnFacts(id: 0)
        var first = Successors.FollowerFacts(id: 1)
        var second = Successors.FollowerFacts(id: 2)
        var loss = LeaseLoss(duration: .milliseconds(380), mayBeStall: false)
        let givesWay: Bool
    }

    private static let gone = Facts(id: 2, contact: .silent, wasHeardLately: false)
    private static let failedSpare = Facts(id: 1, fitness: failed())
    private static let witness = Facts(id: 2, isWilling: false)
    private static let connected = Facts(id: 1, links: .good)
    private static let slow = Own(id: 0, hasAlwaysBeenSlow: true)

    static let waysToGive: [GivingWay] = [
        GivingWay(testDescription: "no evidence", givesWay: true),
        GivingWay(
            testDescription: "poor links", first: Facts(id: 1, links: .poor), givesWay: false),
        GivingWay(
            testDescription: "old report",
            first: Facts(id: 1, links: .poor, isLinkReportRecent: false), givesWay: true),
        GivingWay(
            testDescription: "refused datagram", first: Facts(id: 1, refusesConnections: true),
            givesWay: false),
        GivingWay(testDescription: "slow election", own: slow, givesWay: false),
        GivingWay(
            testDescription: "good links", own: slow, first: Facts(id: 1, links: .good),
            givesWay: true),
        GivingWay(testDescription: "silent follower", second: gone, givesWay: false),
        GivingWay(
            testDescription: "silent, but reached by the other", first: connected, second: gone,
            givesWay: true),
        GivingWay(
            testDescription: "silent, but reached by a witness",
            first: Facts(id: 1, isWilling: false, links: .good), second: gone,
            loss: LeaseLoss(duration: .milliseconds(600), mayBeStall: false), givesWay: true),
        GivingWay(
            testDescription: "silent, and no own vote", own: Own(id: 0, canVote: false),
            first: connected, second: gone, givesWay: false),
        GivingWay(
            testDescription: "silent, and the other is broken",
            first: Facts(id: 1, fitness: failed(.check), links: .good), second: gone,
            givesWay: false),
        GivingWay(
            testDescription: "a witness cannot vote",
            second: Facts(id: 2, isWilling: false, canVote: false), givesWay: false),
        GivingWay(
            testDescription: "perhaps a stall",
            loss: LeaseLoss(duration: .milliseconds(500), mayBeStall: true), givesWay: false),
        GivingWay(
            testDescription: "too long for a stall",
            loss: LeaseLoss(duration: .milliseconds(510), mayBeStall: true), givesWay: true),
        GivingWay(
            testDescription: "failed on the only spare", first: failedSpare, second: witness,
            givesWay: false),
        GivingWay(
            testDescription: "failed there, but no renewal for the longest timeout",
            first: failedSpare, second: witness,
            loss: LeaseLoss(duration: .milliseconds(600), mayBeStall: false), givesWay: true),
        GivingWay(
            testDescription: "failed on the leader too", own: failing, first: failedSpare,
            second: witness, givesWay: true),
        GivingWay(
            testDescription: "failed on the only spare that is not off",
            first: Facts(id: 1, fitness: failed(), links: .good), second: gone, givesWay: false),
        GivingWay(
            testDescription: "failed on the only spare that has not died",
            first: Facts(id: 1, fitness: failed(), links: .good),
            second: Facts(id: 2, refusesConnections: true), givesWay: false),
        GivingWay(
            testDescription: "stopped by the operator", own: Own(id: 0, pause: .leftStopped),
            givesWay: false),
        GivingWay(
            testDescription: "paused while running", own: Own(id: 0, pause: .leftRunning),
            loss: LeaseLoss(duration: .zero, mayBeStall: true), givesWay: true),
        GivingWay(
            testDescription: "programs missing",
            first: Facts(id: 1, fitness: failed(.start, in: 0)),
            second: Facts(id: 2, isWilling: false), givesWay: false),
        GivingWay(
            testDescription: "broken everywhere", own: failing,
            first: Facts(id: 1, fitness: failed(.start, in: 0)),
            second: Facts(id: 2, isWilling: false), givesWay: true),
    ]

    @Test("a leader gives way only if that can help", arguments: waysToGive)
    func givingWay(_ row: GivingWay) {
        let successors = successors([row.first, row.second], of: row.own)
        #expect(successors.shouldGiveWay(after: row.loss) == row.givesWay)
    }

    @Test("election slots follow priority and ids, and unfit peers wait for all others")
    func slots() {
        func delay(_ own: Own, priorities: [NodeID: Int] = [:]) -> Int64 {
            successors(of: own, priorities: priorities).slotDelay(after: 1).milliseconds
        }
        #expect([2, 0, 1].map { delay(Own(id: $0)) } == [0, 10, 20])
        #expect(delay(Own(id: 0), priorities: [0: 2]) == 0)
        #expect(delay(Own(id: 2, fitness: Fitness(.warming))) == 30)
        #expect(delay(Own(id: 2, hasPoorLinks: true)) == 200)
        #expect(delay(Own(id: 2, fitness: failed())) == 30)
        #expect(delay(Own(id: 2, fitness: failed(), isTermReleased: true)) == 430)
    }

    @Test("of two rivals, the fitter one goes first, and otherwise the one with the earlier slot")
    func rivals() {
        let rival = RequestVote(term: 6, candidate: 2, lastLog: .zero, isPreVote: true)
        let ready = Fitness(.ready)
        func goesFirst(_ own: Own, after leader: NodeID?) -> Bool {
            successors(of: own).goesBefore(rival, after: leader)
        }
        let first = [Own(id: 0), Own(id: 0, fitness: Fitness(.warming))]
        #expect(first.allSatisfy { goesFirst($0, after: nil) && !goesFirst($0, after: 1) })
        #expect(goesFirst(Own(id: 0, fitness: ready), after: 1))
        #expect(!goesFirst(Own(id: 0, fitness: ready, hasLostElection: true), after: 1))
        let last = [Self.failing, Own(id: 0, hasPoorLinks: true), Own(id: 0, isLastResort: true)]
        #expect(!last.contains { goesFirst($0, after: nil) })
    }

    @Test("in an election, poor links rank before a failure, unless the peer has one too")
    func poorLinksInElection() {
        var rival = RequestVote(term: 6, candidate: 2, lastLog: .zero, isPreVote: true)
        rival.fitness = failed()
        let isFitter = [Fitness(), failed(in: 4)].map {
            successors(of: Own(id: 0, fitness: $0, hasPoorLinks: true)).isFitter(than: rival)
        }
        #expect(isFitter == [true, false])
    }
}
