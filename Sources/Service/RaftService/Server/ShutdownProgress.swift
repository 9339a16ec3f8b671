internal import RaftGuard
internal import Raft
internal import RaftServer

/// The progress of an orderly shutdown of `raftd`.
struct ShutdownProgress: Hashable, Sendable {
    /// The status with which `raftd` will exit.
    let status: Int32
    /// Whether the peer was following a leader when the shutdown began.
    let wasFollowing: Bool
    var stage = Stage.handingOver

    /// The delay that keeps this follower running until the leader has stopped its service.
    ///
    /// It applies during the `finalTasks` stage, and is `nil` if this peer is not waiting.
    var followerDelay: FollowerShutdownDelay?

    /// The stages of a shutdown, in the order in which `raftd` goes through them.
    enum Stage: Hashable {
        /// The service is stopping, and the peer is handing over leadership.
        case handingOver
        /// `raftd` runs the `--on-change` hook for the last change of leader, and retries a failed
        /// clean-up one last time.
        case finalTasks
        /// The server has stopped, but its last actions may still be waiting for the disk.
        case done
    }
}

extension ServiceServer {
    /// Logs a signal, and shuts down or reloads the configuration if the signal asks for that.
    mutating func handleSignal(_ signal: ServerSignal, _ step: inout ServiceStep) {
        step.log(.signalReceived(signal, hasKeys: peer.settings.keys != nil))
        switch signal {
        case .terminate, .interrupt: beginOrEscalateShutdown(&step)
        case .hangUp: step.actions.readsFiles = true
        case .user1, .user2: break
        }
    }

    /// Begins an orderly shutdown, or speeds up a shutdown that has already begun.
    ///
    /// A second signal kills the service. A further signal makes `raftd` exit without waiting for
    /// the hook, a clean-up or the leader.
    private mutating func beginOrEscalateShutdown(_ step: inout ServiceStep) {
        if shutdown != nil, command?.run?.isStandby == true {
            command?.stopService(by: step.now, &step)
        }
        switch shutdown?.stage {
        case nil: beginShutdown(status: 0, &step)
        case .handingOver:
            if command?.work == .running { command?.stopService(by: step.now, &step) }
        case .finalTasks:
            notifier?.cancel(at: step.now)
            command?.exitUrgency = .hurried
            shutdown?.followerDelay = nil
        case .done: break
        }
    }

    /// Begins an orderly shutdown, at the end of which `raftd` exits with the given status.
    mutating func beginShutdown(status: Int32, _ step: inout ServiceStep) {
        let isFollowing = !peer.node.isLeader && peer.node.hasRecentLeaderContact(at: step.now)
        shutdown = ShutdownProgress(status: status, wasFollowing: isFollowing)
        step.actions.notifications.append(.stopping)
        if let plan = command?.settings.plan, plan.service == .units {
            step.actions.notifications.append(.extendTimeout(plan.plannedGrace))
        }
        peer.beginShutdown(&step.peer)
        command?.exitUrgency = .orderly
    }

    /// How long this peer waits for the leader to begin stopping the service, or `nil` if it may
    /// exit at once.
    private var initialWaitForLeader: Duration? {
        if systemState == .stopping { return FollowerShutdownDelay.waitAtShutdown }
        // A leader that has just handed over knows that its successor was not being stopped.
        guard shutdown?.wasFollowing == true, peer.node.isMember else { return nil }
        return FollowerShutdownDelay.waitAtPlainStop
    }

    /// Advances the shutdown once the peer has handed over leadership.
    ///
    /// Sets the exit status when nothing is left to wait for.
    mutating func advanceShutdown(_ step: inout ServiceStep) {
        guard peer.isReadyToExit else { return }
        if shutdown?.stage == .handingOver {
            shutdown?.stage = .finalTasks
            // If this peer still leads, no other peer could take over, so the hook's last report
            // says that there is no leader.
            let term = peer.node.durable.term
            if peer.node.isLeader {
                notifier?.enqueue(
                    LeaderChangeEvent(term: term, leader: nil, address: nil, reason: "stopped"))
            } else if let wait = initialWaitForLeader {
                shutdown?.followerDelay = FollowerShutdownDelay(
                    in: term, initialWait: wait, longestStop: command?.longestStop, at: step.now)
            }
        }
        if shutdown?.stage == .finalTasks {
            if var delay = shutdown?.followerDelay {
                let keepsWaiting = delay.shouldKeepWaiting(on: &peer, &step)
                shutdown?.followerDelay = keepsWaiting ? delay : nil
            }
            notifier?.advance(&step)
            guard shutdown?.followerDelay == nil else { return }
            guard notifier?.isDone ?? true, command?.delaysExit != true else { return }
            step.log(.stopped)
            shutdown?.stage = .done
        }
        step.actions.exitStatus = shutdown?.status
    }
}
