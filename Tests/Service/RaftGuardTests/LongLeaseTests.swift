import Raft
import Testing

@testable import RaftGuard

@Suite("A guard under a long lease")
struct LongLeaseTests {
    private let withAddress = GuardPlan(holdsAddress: true, electionTimeout: .seconds(3))

    private func running(check: HealthCheckPlan? = nil, until: UInt64 = 3_000) -> GuardStory {
        var story = GuardStory(GuardPlan(check: check, electionTimeout: .seconds(3)))
        story.ordered(.lastWill(.example()))
        story.runs(until: until)
        return story
    }

    /// Refuses each renewal of the address in these milliseconds.
    private func refuse(_ story: inout GuardStory, _ duration: ClosedRange<UInt64>) {
        for time in stride(from: duration.lowerBound, through: duration.upperBound, by: 50) {
            story.passes(to: time)
            #expect(story.deeds.contains(.init(at: time, action: .holdAddress)))
            story.happens(.addressRefused("no network"))
        }
    }

    @Test("the command has a sixth of the timeout to stop")
    func notice() {
        var story = running()
        story.passes(to: 3_000)
        #expect(story.time(of: .terminateAll) == 2_490)
        #expect(story.time(of: .killAll) == 2_990)
    }

    @Test("the will releases the lease when a command has taken half a second to die")
    func slowDeath() {
        var story = running()
        story.happens(.daemonDied)
        story.passes(to: 500)
        #expect(story.sent == ["40: wait to 2", "45: wait to 2", "80: wait to 3"])
        story.happens(.taskEnded(.command, .signal(9)))
        story.happens(.descendantsGone)
        #expect(story.sent.last == "500: free to 2")
    }

    @Test(
        "a command that ignores the stop signal is killed before the guard of a quitting daemon exits"
    )
    func quit() {
        var story = running()
        story.ordered(.quit)
        story.passes(to: 3_000)
        #expect(story.time(of: .killAll) == 600)
    }

    @Test("the will does not release the lease after a clean-up that was killed for its time")
    func slowCleanup() {
        var story = GuardStory(GuardPlan(hasCleanup: true, electionTimeout: .seconds(3)))
        story.ordered(.lastWill(.example()))
        story.runs(until: 3_000)
        story.happens(.daemonDied)
        story.happens(.taskEnded(.command, .signal(9)))
        story.happens(.descendantsGone)
        story.passes(to: 891)
        #expect(story.happens(.descendantsGone).last == .exit)
        #expect(story.sent == ["100: wait to 2", "105: wait to 2", "140: wait to 3"])
    }

    @Test("refused renewals of the address end the command only after 2.5 s in a row")
    func refusedRenewal() {
        var story = GuardStory(withAddress)
        story.ordered(.start(Term(7), leaseUntil: instant(60_000)))
        story.happens(.addressHeld(isNew: true))
        story.happens(.spawned(.command, process: 812))
        refuse(&story, 1_000...2_950)
        story.passes(to: 3_000)
        #expect(story.happens(.addressHeld(isNew: false)).first == .announceAddress)
        refuse(&story, 4_000...6_500)
        #expect(story.time(of: .terminateAll) == 6_500)
    }

    @Test(
        "the daemon waits a timeout for a late renewal, but never beyond the lease",
        arguments: [(60_000, 4_000), (3_000, 2_995)] as [(UInt64, UInt64)])
    func lateRenewal(lease: UInt64, deadline: UInt64) {
        var supervisor = GuardSupervisor(withAddress, at: .zero)
        let inputs: [GuardSupervisor.Input] = [
            .report(.ready), .order(.start(Term(7), leaseUntil: instant(lease))),
            .report(.address(isHeld: true)), .report(.started(Term(7), process: 812)),
        ]
        for input in inputs { _ = supervisor.handle(input, at: .zero) }
        #expect(supervisor.deadline == instant(deadline))
    }

    @Test(
        "a check that times out does not count if the machine was paused",
        arguments: [1_300, 3_000] as [UInt64])
    func pausedCheck(until end: UInt64) {
        var story = running(check: HealthCheckPlan(failures: 1, grace: .zero), until: 60_000)
        story.passes(to: 1_000)
        story.pauses(to: end)
        story.passes(to: max(end, 2_000))
        #expect(story.deeds.last?.action == .kill(.check))
        #expect(story.time(of: .terminateAll) == nil)
    }

    @Test("a short pause excuses a check whose timeout is even shorter")
    func shortTimeout() {
        let check = HealthCheckPlan(timeout: .milliseconds(100), failures: 1, grace: .zero)
        var story = running(check: check, until: 60_000)
        story.passes(to: 1_000)
        story.pauses(to: 1_150)
        story.passes(to: 1_150)
        #expect(story.deeds.last?.action == .kill(.check))
        #expect(story.time(of: .terminateAll) == nil)
    }

    @Test("pauses excuse five failed checks after each success")
    func stalls() {
        var story = running(check: HealthCheckPlan(failures: 1, grace: .zero), until: 60_000)
        for status: UInt32 in [1, 0, 1, 1, 1, 1, 1, 1] {
            story.passes(to: story.now + 1_000)
            story.pauses(to: story.now + 500)
            story.happens(.taskEnded(.check, .status(status)))
        }
        #expect(story.time(of: .terminateAll) == 12_000)
    }
}
