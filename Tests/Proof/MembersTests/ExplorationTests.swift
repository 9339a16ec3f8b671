import Glibc
import Testing

@Suite("Every fault in every state of a small change")
struct ExplorationTests {
    /// The bound of `RAFT_MEMBERS_FAULTS=N`; without it, there is one fault.
    private static var faults: Int? {
        unsafe getenv("RAFT_MEMBERS_FAULTS").flatMap { Int(unsafe String(cString: $0)) }
    }

    /// All changes take minutes in a debug build, so they need that variable.
    private static var changes: [Explorer.Change] {
        faults == nil ? [.oneToTwo, .leaderLeavesTwo, .diskOfThree] : Explorer.Change.allCases
    }

    @Test(
        "no command is lost, two services never run, any majority elects, and the change ends",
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
