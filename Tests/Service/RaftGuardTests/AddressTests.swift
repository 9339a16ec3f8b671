import Raft
import Testing

@testable import RaftGuard

@Suite struct AddressTests {
    private let release: [GuardAction] = [.releaseAddress, .report(.address(isHeld: false))]

    /// A guard whose command runs with the address, under a lease that ends at `until`.
    private func holder(until: UInt64) -> GuardStory {
        var story = GuardStory(GuardPlan(holdsAddress: true))
        #expect(story.ordered(.start(Term(7), leaseUntil: instant(until))) == [.holdAddress])
        #expect(
            story.happens(.addressHeld(isNew: true)) == [
                .announceAddress, .report(.address(isHeld: true)), .spawn(.command, Term(7)),
            ])
        story.happens(.spawned(.command, process: 812))
        return story
    }

    @Test func theAddressIsRenewedEachSecondAndAnnouncedForFiveSeconds() {
        var story = holder(until: 60_000)
        story.passes(to: 6_500)
        #expect(
            story.deeds.filter { $0.action == .announceAddress }.map(\.at)
                == [0, 50, 250, 1_000, 2_000, 3_000, 4_000, 4_900])
        #expect(
            story.deeds.filter { $0.action == .holdAddress }.map(\.at)
                == [0, 1_000, 2_000, 3_000, 4_000, 5_000, 6_000])
        #expect(story.happens(.addressHeld(isNew: true)).first == .announceAddress)
    }

    @Test func theAddressIsAnnouncedEveryTenSecondsWhileItIsHeld() {
        var story = holder(until: 40_000)
        story.passes(to: 60_000)
        #expect(
            story.deeds.filter { $0.action == .announceAddress && $0.at > 5_000 }.map(\.at)
                == [14_900, 24_900, 34_900])
    }

    @Test func aDisturbedAddressIsRenewedAtOnceButNotInALoopNorAfterTheLease() {
        var story = holder(until: 300)
        story.passes(to: 100)
        for _ in 1...3 { story.happens(.addressNeedsRenewal) }
        story.passes(to: 295)
        story.happens(.addressNeedsRenewal)
        #expect(story.deeds.filter { $0.action == .holdAddress }.map(\.at) == [0, 100, 150])
    }

    @Test func theAddressGoesAfterTheCommandAndBeforeTheReportOfItsEnd() {
        var story = holder(until: 300)
        #expect(story.ordered(.stop(by: instant(100))) == [.terminateAll])
        story.happens(.taskEnded(.command, .status(0)))
        let end = CommandEnd(.status(0), because: .ordered)
        #expect(story.happens(.descendantsGone) == release + [.report(.ended(Term(7), end))])
    }

    @Test func theAddressGoesBeforeTheLeaseEndsEvenIfTheCommandLingers() {
        var story = holder(until: 300)
        story.passes(to: 400)
        #expect(story.time(of: .releaseAddress) == 290)
    }

    @Test func aReleasedAddressIsNeitherRenewedNorAnnouncedWhileTheCommandStops() {
        var story = holder(until: 3_000)
        #expect(story.ordered(.releaseAddress) == release)
        story.ordered(.stop(by: instant(2_000)))
        story.ordered(.announceAddress)
        story.happens(.addressNeedsRenewal)
        story.passes(to: 3_000)
        #expect(story.deeds.count { [.holdAddress, .announceAddress].contains($0.action) } == 2)
    }

    @Test func anOrderToAnnounceRepeatsTheAnnouncementsOfANewAddress() {
        var story = holder(until: 60_000)
        story.passes(to: 7_000)
        story.ordered(.announceAddress)
        story.passes(to: 8_500)
        #expect(
            story.deeds.filter { $0.action == .announceAddress && $0.at > 5_000 }.map(\.at)
                == [7_000, 7_050, 7_250, 8_000])
    }

    @Test func aCommandDoesNotStartWithoutItsAddress() {
        var story = GuardStory(GuardPlan(holdsAddress: true))
        story.ordered(.start(Term(7), leaseUntil: instant(300)))
        let end = CommandEnd(nil, because: .address, cause: "was not started: no eth0")
        #expect(
            story.happens(.addressRefused("no eth0")) == release + [.report(.ended(Term(7), end))])
        #expect(
            GuardReport(line: GuardReport.ended(Term(7), end).line[...]) == .ended(Term(7), end))
    }

    @Test func aStandbyIsAnsweredOnlyWhenTheMachineHasTheAddress() {
        var story = GuardStory(GuardPlan(holdsAddress: true))
        story.ordered(.standBy(run: 1))
        story.happens(.spawned(.command, process: 812))
        #expect(story.ordered(.lead(Term(7), leaseUntil: instant(300))) == [.holdAddress])
        #expect(
            story.happens(.addressHeld(isNew: true)).last
                == .report(.started(Term(7), process: 812)))
    }

    @Test func theDaemonReplacesAGuardThatNoLongerRenewsTheAddress() {
        var supervisor = GuardSupervisor(GuardPlan(holdsAddress: true), at: .zero)
        let inputs: [GuardSupervisor.Input] = [
            .report(.ready), .order(.start(Term(7), leaseUntil: instant(60_000))),
            .report(.address(isHeld: true)), .report(.started(Term(7), process: 812)),
        ]
        for input in inputs { _ = supervisor.handle(input, at: .zero) }
        #expect(supervisor.deadline == instant(2_000))
        #expect(
            supervisor.handle(.clockAdvanced, at: instant(2_000))
                == [.killGuard, .releaseAddress, .killLeftovers])
        #expect(
            supervisor.handle(.leftoversGone, at: instant(2_000)) == [.releaseAddress, .reportGone])
    }
}
