package import RaftWire

/// How a run of the leader's work has ended.
///
/// `raftd` classifies each end once, in `LeaderCommand.classify`. The counters, the health,
/// `raftctl history` and the decision to restart then all read its row of `consequences`.
///
/// The library uses only `crashed` and `stopped`.
package enum RunOutcome: Hashable, Sendable {
    /// The service has ended by itself, with any status, or the library's work has thrown.
    case crashed
    /// The guard has stopped the service, because too many health checks in a row have failed.
    case failedCheck
    /// The service could not be started, for example because its program is missing.
    case failedStart
    /// A unit has crashed, and systemd restarts it. For the guard, the same run goes on.
    case restartedBySystemd
    /// A floating address could not be added or renewed.
    case lostAddress
    /// systemd has stopped the service, because the machine is shutting down.
    case machineShutDown
    /// The units have no process, and systemd does not answer.
    ///
    /// This counts as a failed start, which the peer forgets when systemd answers again.
    case systemdSilent

    /// The work has obeyed an order to stop.
    case stopped
    /// The service has crashed, failed its check or lost its address after an order to stop.
    case failedWhileStopping
    /// The service was killed after an order to stop, as `raftd` does if the guard is too slow.
    case killedWhileStopping

    /// The guard has stopped the service, because the lease was not renewed in time.
    case lostLease
    /// The lease was about to end before the service had started under it.
    case missedStart
    /// `raftd` has ordered the stop as the lease ran out. After the machine was frozen, `raftd` may
    /// wake up before the guard.
    case stoppedAtLeaseEnd
    /// The service was killed as the lease ran out, without an order to stop.
    case killedAtLeaseEnd

    /// The guard has died, which kills the service.
    ///
    /// After an order to stop, the run has this row's outage, but counts like any other kill.
    case lostGuard
    /// The guard has died, and the lease was running out when the run ended.
    case lostGuardAtLeaseEnd

    /// The table of what each outcome counts as, and of what happens next.
    package var consequences: Consequences {
        switch self {
        case .crashed: .init([.exit, .failedRun], outage: .failed, then: .followExitPolicy)
        case .failedCheck: .init([.exit, .failedRun], outage: .check, then: .followExitPolicy)
        case .failedStart: .init([.failedRun], outage: .start, then: .followExitPolicy)
        case .restartedBySystemd: .init([.exit, .failedRun], outage: .failed, then: .carryOn)
        case .lostAddress: .init([.failedRun], outage: .address, then: .handOver)
        case .machineShutDown: .init([.disqualification], outage: .shutdown, then: .handOver)
        case .systemdSilent: .init([.failedRun], outage: .systemdSilent, then: .handOver)

        case .stopped: .init([], outage: .ended, then: .carryOn)
        case .failedWhileStopping: .init([.failedRun], outage: .failed, then: .carryOn)
        case .killedWhileStopping: .init([], outage: .ended, then: .carryOn)

        case .lostLease: .init([.interruption], outage: .lease, then: .delayIfRepeated)
        case .missedStart: .init([], outage: .lease, then: .delayIfRepeated)
        case .stoppedAtLeaseEnd: .init([.interruption], outage: .lease, then: .carryOn)
        case .killedAtLeaseEnd: .init([.exit, .interruption], outage: .lease, then: .restart)

        case .lostGuard: .init([.exit, .failedRun], outage: .lostGuard, then: .restart)
        case .lostGuardAtLeaseEnd:
            .init([.exit, .interruption], outage: .lostGuard, then: .restart)
        }
    }

    package func counts(as category: Category) -> Bool {
        consequences.categories.contains(category)
    }

    /// One row of the table.
    package struct Consequences: Sendable {
        fileprivate let categories: [Category]
        /// The cause of the outage in `raftctl history`, unless the service is down already.
        package let outage: Outage.Cause
        package let nextStep: NextStep

        fileprivate init(
            _ categories: [Category], outage: Outage.Cause, then nextStep: NextStep
        ) {
            self.categories = categories
            self.outage = outage
            self.nextStep = nextStep
        }
    }

    /// What the end of a run can count as.
    ///
    /// A waiting standby has no lease, so its end counts at most as an exit.
    package enum Category: Sendable {
        /// The end adds to `exits`, and extends the streak that clients see as a crash loop.
        case exit
        /// The end adds to `failedRuns`, and the peer ranks behind those without a failure.
        case failedRun
        /// The peer ranks as after a failed run, but nothing is counted.
        case disqualification
        /// The end adds to the `interruptions`, for which `raftctl` suggests a longer timeout.
        case interruption
    }

    /// What the peer does after a run, unless it had ordered that run to stop.
    package enum NextStep: Sendable {
        /// The work may start again at once.
        case carryOn
        /// One late renewal of the lease is an accident. The next in the same term delays the
        /// start, but the backoff does not grow, because the problem lies with the network.
        case delayIfRepeated
        /// A backoff begins, and `--on-exit` says whether the peer restarts the service, hands over
        /// or exits. The library always hands over.
        case followExitPolicy
        /// A backoff begins, and the peer keeps leading, because the service is not at fault.
        case restart
        /// A backoff begins, and the peer hands over, because the problem lies with its machine.
        /// A paused peer hands over only if its machine shuts down.
        case handOver
    }
}
