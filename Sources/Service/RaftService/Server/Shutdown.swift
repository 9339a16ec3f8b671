internal import RaftGuard
internal import Raft
internal import RaftServer

/// The orderly end of `raftd`.
struct Shutdown: Hashable, Sendable {
    let status: Int32
    var stage = Stage.peer

    /// The wait for the leader's service, which runs during ``Stage/hook``; `nil` if there is none.
    var wait: ShutdownWait?

    /// What `raftd` waits for.
    enum Stage: Hashable {
        /// The command ends, and the peer hands over.
        case peer
        /// The last change of leader is being reported, and a failed clean-up gets its last attempt.
        case hook
        /// The server has stopped, but its last actions may still wait for the disk.
        case nothing
    }
}

extension ServiceServer {
    mutating func take(_ signal: ServerSignal, _ turn: inout ServiceTurn) {
        turn.note(.signalReceived(signal, hasKeys: peer.settings.keys != nil))
        switch signal {
        case .terminate, .interrupt: hasten(&turn)
        case .hangUp: turn.actions.readsFiles = true
        case .user1, .user2: break
        }
    }

    /// Begins an orderly end; a second signal kills the command, and one more ends all waits.
    private mutating func hasten(_ turn: inout ServiceTurn) {
        if shutdown != nil, command?.run?.isStandby == true { command?.stop(by: turn.now, &turn) }
        switch shutdown?.stage {
        case nil: leave(status: 0, &turn)
        case .peer: if command?.work == .running { command?.stop(by: turn.now, &turn) }
        case .hook:
            notifier?.giveUp(at: turn.now)
            command?.departure = .hurried
            shutdown?.wait = nil
        case .nothing: break
        }
    }

    mutating func leave(status: Int32, _ turn: inout ServiceTurn) {
        shutdown = Shutdown(status: status)
        turn.actions.notifications.append(.stopping)
        if let plan = command?.settings.plan, plan.service == .units {
            turn.actions.notifications.append(.needs(plan.plannedGrace))
        }
        peer.leave(&turn.peer)
        command?.departure = .orderly
    }

    /// Advances the shutdown as far as it can go.
    mutating func advanceShutdown(_ turn: inout ServiceTurn) {
        guard peer.hasLeft else { return }
        if shutdown?.stage == .peer {
            shutdown?.stage = .hook
            // No other peer can take over, so this is the last news about the leader.
            let term = peer.node.durable.term
            if peer.node.isLeader {
                notifier?.add(
                    ChangeNotice(term: term, leader: nil, address: nil, reason: "stopped"))
            } else if systemState == .stopping {
                shutdown?.wait = ShutdownWait(
                    in: term, longestStop: command?.longestStop, at: turn.now)
            }
        }
        if shutdown?.stage == .hook {
            if let action = notifier?.advance(at: turn.now) { turn.actions.hook.append(action) }
            if var wait = shutdown?.wait {
                let goesOn = wait.advance(on: &peer, &turn)
                shutdown?.wait = goesOn ? wait : nil
                if goesOn { return }
            }
            guard notifier?.isDone ?? true, command?.delaysExit != true else { return }
            turn.note(.stopped)
            shutdown?.stage = .nothing
        }
        turn.actions.exitStatus = shutdown?.status
    }
}
