import Testing

@testable import Raft
@testable import RaftTestKit

private func at(_ milliseconds: Int) -> Instant { .zero + .milliseconds(milliseconds) }

@Suite("The transitions of the election timer, without a node")
struct ElectionTimerTransitionTests {
    private var timer = ElectionTimer(deadline: at(500))

    @Test("a slot can only make the timer expire earlier than its deadline")
    mutating func slot() {
        timer.scheduleSlot(at: at(20))
        #expect(timer.expiry == at(20))
        timer.scheduleSlot(at: at(900))
        #expect(timer.expiry == at(500))
        timer.cancelSlot()
        #expect(timer == ElectionTimer(deadline: at(500)))
    }

    @Test("a slot that is only an upper limit keeps an earlier one")
    mutating func earliestSlot() {
        let expiries = [30, 40, 20].map { milliseconds in
            timer.scheduleSlot(noLaterThan: at(milliseconds))
            return timer.expiry
        }
        #expect(expiries == [at(30), at(30), at(20)])
    }

    @Test(
        "a peer that yields tries again when the wait is over, or in its later slot",
        arguments: [(nil, 40, 40), (10, 40, 40), (60, 40, 60), (nil, 520, 520)]
            as [(Int?, Int, Int)])
    mutating func yielding(slot: Int?, until end: Int, expiry: Int) {
        if let slot { timer.scheduleSlot(at: at(slot)) }
        timer.yield(until: at(end))
        #expect(timer.expiry == at(expiry))
    }

    @Test("a new slot waits for the other candidate, until the peer stops yielding")
    mutating func slotWhileYielding() {
        timer.yield(until: at(40))
        timer.scheduleSlot(at: at(10))
        #expect(timer.expiry == at(40))
        timer.stopYielding()
        #expect(timer.expiry == at(10))
    }

    @Test("a pre-vote uses up the slot, but does not let the peer yield again")
    mutating func restart() {
        timer.yield(until: at(40))
        timer.restartForPreVote(as: ElectionTimer(deadline: at(400)))
        #expect(timer.expiry == at(400) && timer.hasYielded && !timer.hasSlot)
    }

    @Test("the timer names its random timeout only if that is what has expired")
    func expiredTimeout() {
        var generator = SplitMix64(seed: 1)
        let drawn = ElectionTimer(startingAt: .zero, Timing(), using: &generator)
        #expect(drawn.expiredTimeout(at: drawn.deadline) == drawn.deadline - .zero)
        #expect(drawn.expiredTimeout(at: at(299)) == nil)
        var withSlot = drawn
        withSlot.scheduleSlot(at: at(20))
        #expect(withSlot.expiredTimeout(at: at(700)) == nil)
        var extended = drawn
        extended.extend(until: at(700))
        #expect(extended.expiredTimeout(at: at(700)) == nil)
    }

    @Test("extending the timeout never shortens it")
    mutating func extending() {
        timer.extend(until: at(400))
        #expect(timer.expiry == at(500))
        timer.extend(until: at(600))
        #expect(timer.expiry == at(600))
    }
}
