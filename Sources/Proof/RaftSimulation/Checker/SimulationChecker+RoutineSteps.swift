internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService

extension SimulationChecker {
    /// Checks that a routine step has left nothing urgent to the next supervision.
    ///
    /// A copy of the server supervises at the same instant. It may plan a hand-over, which can wait,
    /// but it must find no order that depends on the lease.
    func checkPostponedSupervision(of server: SimulatedServer, at instant: Instant) -> [String] {
        // If a timer is due, the event loop supervises at once anyway.
        guard server.peer.isSupervisionPostponed, instant < server.deadline else { return [] }
        var copy = server
        var generator = SplitMix64(seed: 0)
        let actions = copy.runStep([.peer(.tick)], at: instant, using: &generator).actions
        let urgentOrders = actions.guardOrders.filter { order in
            switch order {
            case .start, .lead, .extend, .pause: true
            case .stop: copy.peer.wantsWork
            default: false
            }
        }
        var violations = urgentOrders.map { "a routine step postpones the order \($0)" }
        if actions.exitStatus != nil { violations.append("a routine step postpones the exit") }
        return violations
    }
}
