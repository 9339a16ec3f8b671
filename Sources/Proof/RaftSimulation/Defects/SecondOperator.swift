internal import RaftVerdict

/// A person who begins a migration while somebody else's `raftctl drain` is still running.
struct SecondOperator {
    /// What the person has left behind, and what the drain must therefore not change.
    struct Pause {
        let machine: Int
        let time: TrueTime

        /// Whether the machine that the command drains was drained when the pause began.
        let isOriginDrained: Bool
    }

    /// The earliest time for the pause, unless the drain begins to undo itself before that.
    private let pauseTime: TrueTime

    /// Whether the person first drains the other machines, as the manual advises.
    let drainsOthers: Bool

    /// Whether the person lifts the command's drain before the pause.
    let liftsDrain: Bool

    /// Whether the person has asked for the pause, which the leader may have refused.
    var hasActed = false
    var pause: Pause?

    init(at now: TrueTime, using generator: inout SeededGenerator) {
        let longestDelay: Int64 = generator.pick([1_000_000, 6_000_000, 40_000_000])
        pauseTime = now + generator.number(in: 0...longestDelay)
        drainsOthers = generator.oneIn(2)
        liftsDrain = generator.oneIn(4)
    }

    /// Returns whether the moment has come.
    ///
    /// An undo takes only a few steps, so a random time would hardly ever fall into it.
    func wantsToAct(during phase: ServiceMove.Phase, at now: TrueTime) -> Bool {
        guard !hasActed else { return false }
        return switch phase {
        case .checking, .finished: false
        case .requesting, .handingOver, .proving, .draining, .monitoring: now >= pauseTime
        case .lifting, .returning: true
        }
    }
}
