import Raft
import RaftClient
import RaftCommandLine
import RaftWire
import Testing

@testable import RaftControl
@testable import RaftVerdict

@Suite("What raftctl says of a floating address")
struct AddressViewTests {
    /// Three peers with these addresses; the first leads, and the last `unfit` have no carrier.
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

    private let same: [String?] = ["10.0.1.99", "10.0.1.99", "10.0.1.99"]

    @Test("the table shows the address only at the peer that has it")
    func table() throws {
        let rows = try view(same).tableLines(TextPainter(isOn: false)).prefix(4)
        #expect(rows.map { $0.contains("10.0.1.99") } == [false, true, false, false])
        #expect(try view(same).verdict.passesCheck)
    }

    @Test("different addresses fail the check, and hold up no rollout")
    func different() throws {
        let view = try view(["10.0.1.99", nil, "10.0.1.99"])
        #expect(!view.verdict.passesCheck)
        #expect(view.verdict.isReady)
        #expect(
            view.verdict.description.contains("differ (10.0.1.99 on peers 1 and 3; none on peer 2)")
        )
    }

    @Test("an address that another program has added fails the check")
    func stray() throws {
        let verdict = try view(same, stray: 3).verdict
        #expect(!verdict.passesCheck)
        #expect(verdict.description.contains("has put a floating address (10.0.1.99) on peer 3"))
    }

    @Test("a follower without a carrier is a warning, and a fault if no other peer could lead")
    func unfit() throws {
        let one = try view(same, unfit: 1)
        #expect(one.verdict.passesCheck)
        #expect(one.verdict.description.contains("peer 3 cannot lead, because eth0 has no carrier"))
        #expect(try !view(same, unfit: 2).verdict.passesCheck)
    }

    @Test(
        "a spare that fails its check is named, and is a fault if no successor passes",
        arguments: [1, 2])
    func deadSpares(count: Int) throws {
        let view = try view(same).changingReports {
            guard $0.id.number > 3 - count else { return }
            $0.command?.failing = .check
            $0.command?.reason = "its check exited with status 7"
        }
        #expect(view.codes == [.checkFails])
        #expect(view.verdict.passesCheck == (count == 1))
        #expect((view.drainBlocker(for: [NodeID(1)]) == nil) == (count == 1))
    }

    @Test("a long list of addresses has a short summary that ignores their order")
    func summary() {
        let many = (1...40).map { "10.0.1.\($0)" }
        let summary = CommandReport.summary(ofAddresses: many)
        #expect(summary.hasPrefix("10.0.1.1 and 39 more ("))
        #expect(summary == CommandReport.summary(ofAddresses: many.reversed()))
        #expect(summary != CommandReport.summary(ofAddresses: many.dropLast() + ["10.0.1.99"]))
    }
}
