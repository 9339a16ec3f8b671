import Raft
import RaftGuard
import RaftStore
import RaftWire

@testable import RaftServer
@testable import RaftService

/// Something that happens in one of the `CommandStories`.
///
/// Times are in milliseconds.
struct CommandEvent: Sendable {
    let happen: @Sendable (inout CommandRig) -> Void

    static func all(_ events: Self...) -> Self { Self { $0.play(events) } }

    /// Calls a method of the command that returns no reaction.
    static func call(
        _ body:
            @escaping @Sendable (inout LeaderCommand, inout RaftServer<Store>, inout ServiceStep) ->
            Void
    ) -> Self {
        Self {
            $0.step {
                body(&$0, &$1, &$2)
                return nil
            }
        }
    }
}

// The clock and the Raft peer.
extension CommandEvent {
    static func wait(_ time: Int) -> Self { Self { $0.cluster.now = $0.now + .milliseconds(time) } }

    /// Waits until this much is left of the lease that the guard knows.
    static func leaseLeft(_ time: Int) -> Self {
        Self { $0.cluster.now = ($0.command.run?.leaseUntil ?? .zero) - .milliseconds(time) }
    }

    /// Gives the current run a lease of this length, as under a longer election timeout.
    static func longLease(_ time: Int) -> Self {
        .call { command, _, step in command.run?.leaseUntil = step.now + .milliseconds(time) }
    }

    /// The followers acknowledge a heartbeat 110 ms later, which outlasts a first backoff.
    static let renew = Self {
        $0.cluster.pass(.milliseconds(110))
        $0.cluster.replyAsPeers()
    }

    /// The peer steps down, but stays in term 5.
    static let loseQuorum = Self { $0.cluster.run(for: .seconds(1)) }
    static let follow = Self { $0.cluster.heartbeat(from: 2, term: 6) }
    static let handOver = Self { $0.cluster.server.peer.planResignation() }
    static let shutDown = Self.call { _, peer, step in peer.beginShutdown(&step.peer) }
    static let becomeWitness = Self { $0.cluster.server.peer.settings.peers = Rig.peers(0, 1, 1) }
}

// The calls that the server makes.
extension CommandEvent {
    /// The command starts, extends or stops the service, as at the end of each step.
    static let manage = Self {
        $0.step { command, peer, step in
            command.manageStandby(on: peer, &step)
                ? nil : command.syncServiceWithLease(of: &peer, &step)
        }
    }

    static let stop = Self.call { command, _, step in command.stopService(&step) }
    static let pause = Self.call { command, _, step in command.setPaused(true, &step) }
    static let resume = Self.call { command, _, step in command.setPaused(false, &step) }
    static let checkDeadlines = Self.call { command, _, step in command.markStuckIfOverdue(&step) }
    static let orderChecks = Self.call { $0.startOrStopMachineHealthCheck(on: $1, &$2) }
    /// Makes the peer record outages, which it otherwise does only if it runs the command itself.
    static let trackOutages = Self.call { $1.outages.advanceAsLeader($1.node, at: $2.now) }
    static let ask = requestToLead(isPending: true)
    static let withdraw = requestToLead(isPending: false)
    static let loseProgram = inspect(ServiceInspection(startBlocker: "no program"))
    static let findProgram = inspect(ServiceInspection())

    static let loseSocket = Self.call { command, _, step in
        command.updateStoreSocketStatus(problem: "no room", &step)
    }

    static func network(_ problem: String?) -> Self {
        .call { command, _, step in command.updateNetworkStatus(problem: problem, &step) }
    }

    static func inspect(_ inspection: ServiceInspection) -> Self {
        .call { command, _, step in command.updateInspection(inspection, &step) }
    }

    /// The current run goes on for this long.
    static func run(_ time: Int) -> Self {
        let advance = call { command, _, step in command.advanceTrial(at: step.now) }
        return all(longLease(time + 1_000), advance, wait(time), advance)
    }

    private static func requestToLead(isPending: Bool) -> Self {
        .call { command, _, step in
            command.updateRequestToLead(isPending: isPending, run: command.run?.number ?? 0, &step)
        }
    }
}

// The guard.
extension CommandEvent {
    static let start = all(manage, started(812))
    static let promote = all(start, ask, manage)
    static let crash = end(.itself, .status(3))
    static let stopped = end(.ordered, .status(0))
    static let stoppedByCheck = end(.check, .status(0))
    static let cannotStart = Self { $0.play([report(.cannotStart($0.term, errno: 2))]) }
    static let linger = Self { $0.play([report(.lingers($0.term))]) }
    static let activate = report(.activating(Term(5)))
    static let suspend = report(.suspended(process: 813))
    static let cannotKill = report(.cannotEnd(process: 815, errno: 5))
    static let pass = all(passAgain, report(.checked(.passing)))
    static let passAgain = Self { $0.play([report(.checkPassed(startedAt: $0.now))]) }
    static let silence = report(.systemd(isSilent: true))
    static let addAddress = report(.address(isHeld: true))
    static let removeAddress = report(.address(isHeld: false))

    static let guardIsReady = report(.ready)
    static let guardDies = Self { $0.step { $0.handleGuardExit(on: &$1, &$2) } }
    static let noNewGuard = Self { $0.step { $0.handleGuardStartFailure("no room", &$2) } }

    static let cleanupFails = report(.cleanupFailed(.ended(.status(1))))
    static let retryCleanup = all(cleanupFails, wait(100), manage)
    static let retryFails = report(.cleanupRetryEnded(hasSucceeded: false))
    static let retryHangs = all(retryCleanup, wait(11_000), checkDeadlines)

    static func report(_ report: GuardReport) -> Self {
        Self { $0.step { $0.handleGuardReport(report, on: &$1, &$2) } }
    }

    static func started(_ process: UInt32) -> Self {
        Self { $0.play([report(.started($0.term, process: process))]) }
    }

    static func end(_ reason: CommandEnd.RunEndReason, _ exit: ProcessEnd?) -> Self {
        Self { $0.play([report(.ended($0.term, CommandEnd(exit, because: reason)))]) }
    }

    /// The health check has failed this often in a row.
    static func fail(_ count: UInt32, _ failure: TaskFailure = .ended(.status(1))) -> Self {
        report(.checked(.failing(inARow: count, failure)))
    }
}
