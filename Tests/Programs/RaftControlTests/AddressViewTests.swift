import Raft
import RaftClient
import RaftCommandLine
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict

@Suite("How raftctl reports floating IP addresses")
struct AddressViewTests {
    /// Returns a view of three peers that are configured with the given floating addresses.
    ///
    /// Peer 1 leads, the last `unfit` peers have no network carrier, and peer `stray` has an
    /// address that another program added.
    private func view(_ addresses: [String?], unfit: Int = 0, stray: Int? = nil) throws
        -> ClusterView
    {
        try changedView { reports in
            reports[0].holdsLease = true
            for (index, address) in addresses.enumerated() {
                var command = CommandReport(
                    state: index == 0 ? .running : .idle, timeInState: .zero)
                command.addresses = address
                command.holdsAddresses = index == 0
                command.hasStrayAddress = index + 1 == stray
                if index >= addresses.count - unfit {
                    command.state = .cannotStart
                    command.isUnfit = true
                    command.reason = "eth0 has no carrier"
                }
                reports[index].command = command
            }
        }
    }

    private let sameAddresses: [String?] = ["10.0.1.99", "10.0.1.99", "10.0.1.99"]

    @Test("the state table shows the floating address only in the row of the peer that holds it")
    func table() throws {
        let rows = try view(sameAddresses).tableLines(TextPainter(isOn: false)).prefix(4)
        #expect(rows.map { $0.contains("10.0.1.99") } == [false, true, false, false])
        #expect(try view(sameAddresses).verdict.passesCheck)
    }

    @Test(
        "differing floating addresses among the peers fail raftctl check, but do not block a rolling restart"
    )
    func different() throws {
        let view = try view(["10.0.1.99", nil, "10.0.1.99"])
        #expect(!view.verdict.passesCheck)
        #expect(view.verdict.isReady)
        #expect(
            view.verdict.description.contains("differ (10.0.1.99 on peers 1 and 3; none on peer 2)")
        )
    }

    @Test("raftctl check fails if another program has assigned the floating address to a follower")
    func stray() throws {
        let verdict = try view(sameAddresses, stray: 3).verdict
        #expect(!verdict.passesCheck)
        #expect(verdict.description.contains("has put a floating address (10.0.1.99) on peer 3"))
    }

    @Test(
        "raftctl check fails if the network link is down on every follower, but only warns if it is down on one"
    )
    func unfit() throws {
        let one = try view(sameAddresses, unfit: 1)
        #expect(one.verdict.passesCheck)
        #expect(one.verdict.description.contains("peer 3 cannot lead, because eth0 has no carrier"))
        #expect(try !view(sameAddresses, unfit: 2).verdict.passesCheck)
    }

    @Test(
        "raftctl check fails and the leader cannot be drained if the health check fails on every follower",
        arguments: [1, 2])
    func deadSpares(count: Int) throws {
        let view = try view(sameAddresses).withModifiedReports {
            guard $0.id.number > 3 - count else { return }
            $0.command?.failing = .check
            $0.command?.reason = "its check exited with status 7"
        }
        #expect(view.codes == [.checkFails])
        #expect(view.verdict.passesCheck == (count == 1))
        #expect((view.drainBlocker(for: [NodeID(1)]) == nil) == (count == 1))
    }

    @Test("raftctl check warns while a server that has failed waits for the failback")
    func failedAsLeader() throws {
        let view = try view(sameAddresses).withModifiedReports {
            guard $0.id == NodeID(2) else { return }
            $0.command?.reportedHealth = ServiceHealth()
            $0.command?.reportedHealth?.hasFailedAsLeader = true
        }
        #expect(view.codes == [.failedAsLeader])
        #expect(view.verdict.passesCheck && view.verdict.isReady)
        #expect(view.drainBlocker(for: [NodeID(1)]) == nil)
    }

    @Test(
        "a long list of floating addresses is shortened to a summary that does not depend on their order"
    )
    func summary() {
        let many = (1...40).map { "10.0.1.\($0)" }
        let summary = CommandReport.summary(ofAddresses: many)
        #expect(summary.hasPrefix("10.0.1.1 and 39 more ("))
        #expect(summary == CommandReport.summary(ofAddresses: many.reversed()))
        #expect(summary != CommandReport.summary(ofAddresses: many.dropLast() + ["10.0.1.99"]))
    }
}
