import Raft
import RaftGuard

@testable import RaftServer
@testable import RaftService

extension Rig {
    /// Returns a peer that is configured to run the service `./svc`.
    static func withService(
        _ policy: CommandSettings.ExitPolicy = .restart, grace: Duration = .seconds(2),
        hasCleanup: Bool = false
    ) -> Rig {
        let plan = GuardPlan(hasCleanup: hasCleanup, stopGrace: grace)
        return Rig(command: CommandSettings(name: "./svc", exitPolicy: policy, plan: plan))
    }

    /// Returns a leader whose service is running as process 812.
    static func running(
        _ policy: CommandSettings.ExitPolicy = .restart, hasCleanup: Bool = false
    ) -> Rig {
        var rig = Rig.withService(policy, hasCleanup: hasCleanup)
        rig.lead()
        rig.take(.guardReport(.started(Term(5), process: 812)))
        return rig
    }

    /// How much longer this peer's failures or bad links hold back a failback to it.
    var remainingFailbackDelay: Duration {
        var facts = server.peer.placementFacts(at: now)
        // Poor links would hide the failures.
        facts.hasPoorLinks = false
        return server.peer.placement.ownWaits(facts).longest
    }
}

extension ServiceInput {
    /// Returns the guard's report that the service's run in term 5 has ended with this status.
    static func commandEnded(
        _ status: UInt32 = 0, _ reason: CommandEnd.RunEndReason = .ordered
    ) -> ServiceInput {
        .guardReport(.ended(Term(5), CommandEnd(.status(status), because: reason)))
    }
}
