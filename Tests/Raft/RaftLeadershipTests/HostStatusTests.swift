import Testing

@testable import Raft
@testable import RaftTestKit

private func at(_ milliseconds: Int) -> Instant { .zero + .milliseconds(milliseconds) }

@Suite("What the host reports, without a node")
struct HostStatusTests {
    private var host = HostStatus()

    /// The reports at 1,000 ms, and the milliseconds that the leader then announces.
    struct Row {
        var work = LeaderWorkStatus.ended
        var usage = LeaseUsageDeadline.until(at(900))
        var earlierLeasesEnd = at(800)
        let afterHandOver: Int64?
        let afterGivingWay: Int64?
    }

    @Test(
        "an announced lease covers clients and earlier leaders, and is unknown if work may remain",
        arguments: [
            Row(afterHandOver: 0, afterGivingWay: 0),
            Row(usage: .until(at(1_300)), afterHandOver: 300, afterGivingWay: 300),
            Row(earlierLeasesEnd: at(1_200), afterHandOver: 200, afterGivingWay: 200),
            Row(usage: .unbounded, afterHandOver: nil, afterGivingWay: nil),
            Row(work: .running, afterHandOver: 0, afterGivingWay: nil),
            Row(work: .abandoned, afterHandOver: 0, afterGivingWay: nil),
        ])
    mutating func announcedLease(_ row: Row) {
        host.apply(.work(row.work), lastIndex: 0)
        host.apply(.leaseUsage(row.usage), lastIndex: 0)
        let end = row.earlierLeasesEnd
        let afterHandOver = host.leaseAfterHandOver(earlierLeasesEnd: end, at: at(1_000))
        let afterGivingWay = host.leaseAfterGivingWay(earlierLeasesEnd: end, at: at(1_000))
        #expect(afterHandOver?.milliseconds == row.afterHandOver)
        #expect(afterGivingWay?.milliseconds == row.afterGivingWay)
    }

    @Test("a host that never reports its work releases no lease")
    func unreportedWork() {
        #expect(!host.reportsWork)
        #expect(host.leaseAfterGivingWay(earlierLeasesEnd: .zero, at: at(1_000)) == nil)
    }

    @Test(
        "an overloaded state machine holds acknowledgements at the entry where the overload began")
    mutating func overload() {
        host.apply(.stateMachine(isOverloaded: true), lastIndex: 10)
        host.apply(.stateMachine(isOverloaded: true), lastIndex: 20)
        #expect([8, 20].map(host.lastIndexToAcknowledge) == [8, 10])
        host.apply(.stateMachine(isOverloaded: false), lastIndex: 20)
        #expect(host.lastIndexToAcknowledge(saved: 20) == 20)
    }
}
