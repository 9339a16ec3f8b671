internal import RaftGuard
internal import Raft
internal import RaftServer

/// The progress of an orderly shutdown of `raftd`.
struct Shutdown: Hashable, Sendable {
    /// The status with which `raftd` will exit.
    let status: Int32
    var stage = Stage.handingOver

    /// A follower's wait for the leader to stop its service, which takes place during the
    /// `finalTasks` stage.
    ///
    /// It is `nil` if this peer is not waiting.
    var wait: ShutdownWait?

    /// The stages of a shutdown, in the order in which `raftd` goes through them.
    enum Stage: Hashable {
        /// The service is stopping, and the peer is handing over leadership.
        case handingOver
        /// The `--on-change` hook reports the last change of leader, and a failed clean-up gets its
        /// last attempt.
        case finalTasks
        /// The server has stopped, but its last actions may still be waiting for the disk.
        case done
    }
}

extension ServiceServer {
    /// Logs a signal, and shuts down or reloads the configuration if the signal asks for that.
    mutating func handleSignal(_ signal: ServerSignal, _ turn: inout ServiceStep) {
        turn.log(.signalReceived(signal, hasKeys: peer.settings.keys != nil))
        switch signal {
        case .terminate, .interrupt: beginOrEscalateShutdown(&turn)
        case .hangUp: turn.actions.readsFiles = true
        case .user1, .user2: break
        }
    }

    /// Begins an orderly shutdown, or speeds up a shutdown that has already begun.
    ///
    /// A second signal kills the service, and one more ends all remaining waits.
    private mutating func beginOrEscalateShutdown(_ turn: inout ServiceStep) {
        if shutdown != nil, command?.run?.isStandby == true { command?.stop(by: turn.now, &turn) }
        switch shutdown?.stage {
        case nil: beginShutdown(status: 0, &turn)
        case .handingOver: if command?.work == .running { command?.stop(by: turn.now, &turn) }
        case .finalTasks:
            notifier?.cancel(at: turn.now)
            command?.exitUrgency = .hurried
            shutdown?.wait = nil
        case .done: break
        }
    }

    /// Begins an orderly shutdown, at the end of which `raftd` exits with the given status.
    mutating func beginShutdown(status: Int32, _ turn: inout ServiceStep) {
        shutdown = Shutdown(status: status)
        turn.actions.notifications.append(.stopping)
        if let plan = command?.settings.plan, plan.service == .units {
            turn.actions.notifications.append(.extendTimeout(plan.plannedGrace))
        }
        peer.beginShutdown(&turn.peer)
        command?.exitUrgency = .orderly
    }

    /// Moves the shutdown on to its next stages once the peer has handed over, and sets the exit
    /// status when nothing is left to wait for.
    mutating func advanceShutdown(_ turn: inout ServiceStep) {
        guard peer.isReadyToExit else { return }
        if shutdown?.stage == .handingOver {
            shutdown?.stage = .finalTasks
            // If this peer still leads, no other peer could take over, so the hook's last report
            // says that there is no leader.
            let term = peer.node.durable.term
            if peer.node.isLeader {
                notifier?.enqueue(
                    LeaderChangeEvent(term: term, leader: nil, address: nil, reason: "stopped"))
            } else if systemState == .stopping {
                shutdown?.wait = ShutdownWait(
                    in: term, longestStop: command?.longestStop, at: turn.now)
            }
        }
        if shutdown?.stage == .finalTasks {
            if let action = notifier?.advance(at: turn.now) { turn.actions.hook.append(action) }
            if var wait = shutdown?.wait {
                let keepsWaiting = wait.updateFromLeaderReply(on: &peer, &turn)
                shutdown?.wait = keepsWaiting ? wait : nil
                if keepsWaiting { return }
            }
            guard notifier?.isDone ?? true, command?.delaysExit != true else { return }
            turn.log(.stopped)
            shutdown?.stage = .done
        }
        turn.actions.exitStatus = shutdown?.status
    }
}
