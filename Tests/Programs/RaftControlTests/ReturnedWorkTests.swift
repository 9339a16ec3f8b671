import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftControlKit
@testable import RaftVerdict

@Suite struct ReturnedWorkTests {
    @Test("state, check and the page say that a library's work has returned, and check passes")
    func display() throws {
        let view = try servingView { $0[0].command?.hasWorkReturned = true }
        #expect(view.verdict.passesCheck && view.verdict.isReady)
        verify(
            view.verdict.summaryWithCause,
            is: """
                the work of demo has returned on peer 1; peer 1 leads term 4; 3 of 3 peers agree; \
                the cluster can lose 1 more peer
                """)
        #expect(view.tableLines(TextPainter(isOn: false))[1].hasSuffix("has returned"))
        var builder = HeadlineBuilder(view.machines)
        verify(
            builder.headline(for: view, at: instant(1_000)).text,
            is: "The work of demo has returned on peer 1")
    }
}
