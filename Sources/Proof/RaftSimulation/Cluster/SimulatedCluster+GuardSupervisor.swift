internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftStoreHTTP

// The daemon's side of the connection to its guard process, driven by the same `GuardSupervisor` as
// in `raftd`.
extension SimulatedCluster {
    /// Passes the server's orders on to the guard process.
    ///
    /// This method also checks that no order promises a longer lease than the peer holds.
    mutating func sendGuardOrders(_ orders: [GuardOrder], at index: Int) {
        for order in orders {
            let instant = localTime(of: index)
            let violations = peers.withPeer(at: index) {
                checker.commands.checkGuardOrder(order, of: $0.node, index, at: instant)
            }
            reportViolations(violations, by: index)
            if case .standBy(let run) = order {
                peers[index].standbySocket = (run, StoreHTTPHandler(standby: run))
            }
            stepGuardSupervisor(.order(order), at: index)
        }
    }

    /// Lets a daemon handle the pending reports from its guard process, including the notice that
    /// the guard has exited.
    mutating func readGuardEvents(_ index: Int) {
        while peers[index].isRunning || peers[index].process == .exiting,
            let (_, event) = peers[index].guardEvents.popNext(dueBy: now)
        {
            stepGuardSupervisor(event, at: index)
        }
    }

    /// Passes an input to a daemon's `GuardSupervisor`, performs the resulting actions, and then
    /// notifies the server.
    mutating func stepGuardSupervisor(_ input: GuardSupervisor.Input, at index: Int) {
        guard settings.hasGuards else { return }
        var updates: [ServiceInput] = []
        var inputs = [input]
        while !inputs.isEmpty {
            let input = inputs.removeFirst()
            if case .report(let report) = input { updates.append(.guardReport(report)) }
            let instant = localTime(of: index)
            for action in peers[index].supervisor.handle(input, at: instant) {
                switch action {
                case .start where isFaulty && generators.processes.oneIn(16):
                    inputs.append(.cannotStart("no process left"))
                case .start(let term): startGuard(of: index, cleaningUpAfter: term)
                case .sendOrder(let order): send(.order(order), toGuardOf: index)
                case .killCommand: tryToKillCommand(of: index)
                case .killGuard: removeGuardAndKillCommand(of: index)
                case .killLeftovers:
                    if peers[index].command == nil { inputs.append(.leftoversGone) }
                case .releaseAddress: removeAddress(at: index)
                case .unit(let action):
                    inputs += perform(action, at: index, byGuard: false).map { .unit($0) }
                case .report(let report): updates.append(.guardReport(report))
                case .reportGone: updates.append(.guardGone)
                case .reportStartFailure(let reason): updates.append(.guardFailed(reason))
                }
            }
        }
        if let deadline = peers[index].supervisor.deadline {
            scheduleWakeUp(of: index, at: deadline)
        }
        forwardGuardUpdates(updates, to: index)
    }

    /// Passes updates about the guard process to the server, unless the daemon is exiting.
    ///
    /// An exiting daemon waits for its guard to quit. Once that wait is over, this method ends the
    /// daemon and schedules its restart.
    private mutating func forwardGuardUpdates(_ updates: [ServiceInput], to index: Int) {
        for input in updates where peers[index].isRunning {
            if case .guardReport(let report) = input {
                expectDaemonExitIfServiceFailed(after: report, at: index)
            }
            handle(input, at: index)
        }
        if peers[index].supervisor.hasShutDown { restartPeer(index) }
    }

    /// Removes a dead or stalled guard process, and kills the service's command.
    ///
    /// In reality, the daemon inherits the guard's children and kills them.
    private mutating func removeGuardAndKillCommand(of index: Int) {
        peers[index].guardProcess = nil
        peers[index].guardEvents = EventQueue()
        killCommand(of: index)
    }

    /// Requires the daemon to exit soon if its service has failed and the exit policy is `exit`.
    ///
    /// The service has failed if its command has exited by itself or has failed its health checks.
    private mutating func expectDaemonExitIfServiceFailed(after report: GuardReport, at index: Int)
    {
        guard checker.commands.recordReport(report, of: index, at: localTime(of: index)) else {
            return
        }
        if case .ended(_, let end) = report, end.reason == .check {
            statistics[.sickCommands] += 1
        }
        if case .ended(.zero, _) = report { return }
        guard settings.command?.exitPolicy == .exit, !isKillAtLeaseEnd(report, at: index) else {
            return
        }
        expectDaemonExit(of: index, after: longestHookDelay, peers[index].stallCount)
    }

    /// Returns whether a report says that the command was killed while its lease was running out.
    private func isKillAtLeaseEnd(_ report: GuardReport, at index: Int) -> Bool {
        guard case .ended(_, let end) = report, end.reason == .itself, end.exit == .signal(9) else {
            return false
        }
        let leaseEnd = peers[index].server.serviceLeaseEnd
        return localTime(of: index) + guardPlan.noticeBeforeEnd >= leaseEnd
    }

    /// Simulates an attempt by the daemon to kill the command.
    ///
    /// The first attempt sometimes misses, as it does when the command is forking at that instant.
    private mutating func tryToKillCommand(of index: Int) {
        if let command = peers[index].command, !command.wasMissed,
            now.microseconds.isMultiple(of: 4)
        {
            peers[index].command?.wasMissed = true
        } else {
            killCommand(of: index)
        }
    }

    /// Starts a daemon's exit.
    ///
    /// The daemon tells its guard process to quit, and waits for that with a timeout.
    mutating func beginDaemonExit(_ index: Int) {
        peers[index].process = .exiting
        saveHistory(peers[index].server.peer.historyToSave(at: localTime(of: index)), at: index)
        guard settings.hasGuards else { return restartPeer(index) }
        stepGuardSupervisor(.shutDown(leaseUntil: peers[index].server.serviceLeaseEnd), at: index)
    }
}
