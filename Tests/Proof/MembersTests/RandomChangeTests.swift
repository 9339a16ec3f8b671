import Glibc
import Testing

@Suite("Members that change at random")
struct RandomChangeTests {
    /// The seeds of `RAFT_MEMBERS_SEEDS=FIRST-LAST`, or a few.
    private static var seeds: ClosedRange<UInt64> {
        let text = unsafe getenv("RAFT_MEMBERS_SEEDS").map { unsafe String(cString: $0) } ?? "0-3"
        let bounds = text.split(separator: "-").compactMap { UInt64($0) }
        return (bounds.first ?? 0)...(bounds.last ?? 0)
    }

    @Test(
        "ten changes among faults lose no command, never run two services, and end at the wanted members",
        arguments: seeds)
    func changes(seed: UInt64) {
        let failure = Operator(seed: seed).run(changes: 10)
        #expect(failure == nil, "seed \(seed): \(failure ?? "")")
    }
}
