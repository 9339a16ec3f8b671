internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftStoreHTTP

// The peer's side of the connection to its guard, as in the daemon.
extension SimulatedCluster {
    /// Passes the server's orders to the guard.
    mutating func give(_ orders: [GuardOrder], at index: Int) {
        for order in orders {
            let node = peers[index].node
            report(checker.commands.note(order, of: node, index, at: clock(index)), by: index)
            if case .standBy(let run) = order {
                peers[index].standbySocket = (run, StoreService(standby: run))
            }
            supervise(.order(order), at: index)
        }
    }

    /// Reads the guard's reports and the notice of its exit.
    mutating func readGuardEvents(_ index: Int) {
        while peers[index].isRunning || peers[index].process == .leaving,
            let (_, event) = peers[index].guardEvents.next(by: now)
        {
            supervise(event, at: index)
        }
    }

    /// Passes an input to the supervisor, executes its actions, and then notifies the server.
    mutating func supervise(_ input: GuardSupervisor.Input, at index: Int) {
        guard settings.hasGuards else { return }
        var news: [ServiceInput] = []
        var inputs = [input]
        while !inputs.isEmpty {
            let input = inputs.removeFirst()
            if case .report(let report) = input { news.append(.guardReport(report)) }
            let instant = clock(index)
            for action in peers[index].supervisor.handle(input, at: instant) {
                switch action {
                case .start where isFaulty && chance.processes.oneIn(16):
                    inputs.append(.cannotStart("no process left"))
                case .start(let term): startGuard(of: index, cleaningUpAfter: term)
                case .tell(let order): write(.order(order), toGuardOf: index)
                case .killCommand: tryToKillCommand(of: index)
                case .killGuard: endGuard(of: index)
                case .clear: if peers[index].command == nil { inputs.append(.cleared) }
                case .releaseAddress: removeAddress(at: index)
                case .unit(let action):
                    inputs += perform(action, at: index, byGuard: false).map { .unit($0) }
                case .reportDeactivating: news.append(.guardReport(.deactivating))
                case .reportGone: news.append(.guardGone)
                case .reportProblem(let reason): news.append(.guardFailed(reason))
                }
            }
        }
        if let deadline = peers[index].supervisor.deadline { plan(wakeOf: index, at: deadline) }
        tell(news, to: index)
    }

    /// Passes the news to the server, unless the process is exiting.
    private mutating func tell(_ news: [ServiceInput], to index: Int) {
        for input in news where peers[index].isRunning {
            if case .guardReport(let report) = input { expectConsequence(of: report, at: index) }
            take(input, at: index)
        }
        if peers[index].supervisor.hasLeft { restart(index) }
    }

    /// Removes a dead or stalled guard; the peer's process inherits its children.
    private mutating func endGuard(of index: Int) {
        peers[index].guardian = nil
        peers[index].guardEvents = EventQueue()
        killCommand(of: index)
    }

    /// Expects the peer to exit, if its policy says so, when a command exits or fails its checks.
    private mutating func expectConsequence(of report: GuardReport, at index: Int) {
        guard checker.commands.note(report, of: index, at: clock(index)) else { return }
        if case .ended(_, let end) = report, end.reason == .check {
            statistics[.sickCommands] += 1
        }
        if case .ended(.zero, _) = report { return }
        guard settings.command?.exitPolicy == .exit else { return }
        expectExit(of: index, after: hookTime, peers[index].hindrances)
    }

    /// Kills the command; the first attempt misses a command that is forking at that instant.
    private mutating func tryToKillCommand(of index: Int) {
        if let command = peers[index].command, !command.wasMissed,
            now.microseconds.isMultiple(of: 4)
        {
            peers[index].command?.wasMissed = true
        } else {
            killCommand(of: index)
        }
    }

    /// Begins the process's exit: tells the guard to quit, and waits for it with a timeout.
    mutating func leave(_ index: Int) {
        peers[index].process = .leaving
        guard settings.hasGuards else { return restart(index) }
        supervise(.leave(leaseUntil: peers[index].server.commandUntil), at: index)
    }
}
