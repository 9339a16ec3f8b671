import Glibc
import Testing

@Suite("Injecting every fault in every state of a small membership change")
struct ExplorationTests {
    /// The number of faults per run that `RAFT_MEMBERS_FAULTS` asks for.
    ///
    /// It is `nil` if the variable is not set, in which case the test injects one fault.
    private static var faults: Int? {
        unsafe getenv("RAFT_MEMBERS_FAULTS").flatMap { Int(unsafe String(cString: $0)) }
    }

    /// The membership changes to explore.
    ///
    /// Exploring all of them takes minutes in a debug build, so that happens only if
    /// `RAFT_MEMBERS_FAULTS` is set.
    private static var changes: [Explorer.Change] {
        faults == nil ? [.oneToTwo, .leaderLeavesTwo, .diskOfThree] : Explorer.Change.allCases
    }

    @Test(
        "a small membership change completes safely, even if a fault is injected at any step",
        .long, arguments: changes)
    func explore(change: Explorer.Change) {
        var explorer = Explorer(change)
        let failure = explorer.explore(faults: Self.faults ?? 1)
        #expect(failure == nil, "\(failure ?? "")")
        #expect(explorer.states >= 10)
        #expect(explorer.majorities >= 10)
        print(
            "\(change): \(explorer.states) states, \(explorer.runs) runs,",
            "\(explorer.majorities) of them with a bare majority")
    }
}
