import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict

@Suite("Messages speak of the address if nothing else moves")
struct AddressWordingTests {
    private let file: ClusterConfiguration

    init() throws { file = try cluster(of: 3) { "db\($0)" } }

    /// Returns a cluster that db1 leads, in which the check has these errors on db1, db2 and db3.
    private func site(_ errors: String?..., change: (inout StateReport) -> Void = { _ in }) throws
        -> ClusterView
    {
        var reports = try servingView().reports
        for (index, error) in errors.enumerated() {
            var command = try #require(reports[index].command)
            command.isAddressOnly = true
            command.addresses = "10.0.1.99"
            command.holdsAddresses = index == 0
            command.check = error == nil ? .passing : .failing
            command.reason = error
            if error != nil { command.failing = .check }
            if error != nil, index == 0 { command.state = .failingCheck }
            reports[index].command = command
            reports[index].key = "90f8b6cb"
            reports[index].configuration = nil
        }
        change(&reports[0])
        return ClusterView(of: reports, in: file)
    }

    @Test("state is one table in 80 columns, and keeps its columns in a pipe")
    func table() throws {
        let paint = TextPainter(isOn: false)
        let view = try site(nil, nil, nil)
        verify(
            view.tableLines(paint, width: 80),
            are: """
                ID  ADDRESS   ROLE      TERM  LEADER  LEASE  FLOATING IP  HEALTH
                 1  db1:7001  leader       4       1  held   10.0.1.99    check passes
                 2  db2:7002  follower     4       1  -      -            check passes
                 3  db3:7003  follower     4       1  -      -            check passes

                10.0.1.99 is on db1; 3 of 3 peers agree; the cluster can lose 1 more peer
                """)
        #expect(view.tableLines(paint)[0].hasSuffix("VOTE  LEASE  KEY       FLOATING IP  COMMAND"))
        let rotating = try site(nil, nil, nil) { $0.key = "11111111" }
        #expect(rotating.tableLines(paint, width: 80)[0].contains("KEY"))
    }

    @Test("a failing check is reported with the error of each machine")
    func errors() throws {
        verify(
            try site("refused", "404", "500").texts,
            are: """
                the health check fails on db1 (refused): start or repair your server there
                the health check fails on db2 and db3 (db2: 404; db3: 500): start or repair your server there
                """)
        verify(
            try site("refused", nil, nil).verdict.summary,
            is: "demo is down, although 10.0.1.99 is on db1; 3 of 3 peers agree")
    }

    @Test("a pause that turns the check off says so")
    func checkOff() throws {
        let view = try site(nil, nil, nil) {
            $0.isPaused = true
            $0.command?.check = .off
        }
        #expect(view.verdict.summaryWithCause.hasSuffix("nothing is being checked there"))
    }

    @Test("the page does not say that clients reach an address whose server is down")
    func headline() throws {
        var builder = HeadlineBuilder(MachineNames(file))
        verify(
            builder.headline(for: try site(nil, nil, nil), at: instant(1_000)).text,
            is: "demo: 10.0.1.99 is on db1, healthy since {since}")
        let headline = builder.headline(for: try site("a", "a", "a"), at: instant(2_000))
        verify(
            headline.text,
            is: "demo has been down for {for}: the health check fails on db1, db2 and db3")
        #expect(headline.details == [] && headline.tone == .bad)
    }

    @Test("a machine is never shown with Debian's loopback address for its name")
    func loopback() {
        var machines = MachineNames(file)
        machines.resolvedAddresses = ["127.0.1.1"]
        verify(machines.nameWithAddress(of: NodeID(1)), is: "db1")
    }
}
