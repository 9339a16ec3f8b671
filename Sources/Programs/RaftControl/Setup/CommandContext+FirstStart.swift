internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftGuard
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

/// Catches the signals that would end `init`, so that it can undo its steps first.
final class Interruptions {
    private let signals: SignalPipe

    init() throws { signals = try SignalPipe([.interrupt, .terminate, .hangUp]) }

    func expectNone() throws {
        if signals.next() != nil { throw CommandError("init was interrupted") }
    }
}

extension CommandContext {
    /// Waits until the service runs on this machine, and has passed its check.
    func awaitService(
        _ service: Service, units: [UnitName], of id: NodeID, _ machine: Installation,
        _ interruptions: Interruptions?
    ) throws {
        let options = service.options
        let began = WallClock.millisecondsSince1970 / 1_000
        let check = options.checkPlan
        var context = waitingByDefault(
            .seconds(60) + check.grace + (check.interval + check.timeout) * check.failures
        ).restarted
        context.configurationPath = machine.paths.configuration
        let client = try context.connect()
        let goal = options.check == nil ? "start" : "start and pass its health check"
        if !service.words.isEmpty { console.note("waiting for the service to \(goal)") }
        var start = FirstStart.pending
        var report: StateReport?
        while start == .pending, .now < context.deadline {
            Poll.pause(for: .milliseconds(100))
            let view = try client.view(until: .now + .seconds(1)) { $0.report(of: id) != nil }
            report = view.report(of: id)
            start = report.map(FirstStart.init) ?? .pending
            try interruptions?.expectNone()
            // systemd limits a stop and a start by the unit's own times.
            for unit in units where !arguments.has(.timeout) && context.elapsed > .seconds(10) {
                if try systemctl("show", "--value", "--property=Job", "\(unit)") != "\n" {
                    context = context.restarted
                }
            }
        }
        if case .failed(let reason) = start {
            // Once the service has ended, only the log has the check's output.
            let log = "journalctl --sync; journalctl -o cat -u \(machine.paths.unit) -S @\(began)"
            let line = try? shell("\(log) | tac | grep -om 1 'the check of .* in a row.*'")
            throw CommandError(line ?? "the service \(reason); see journalctl -e")
        }
        guard start == .pending else { return }
        console.note("the time is up after \(context.timeout.inWords)")
        // During the grace, the peer logs no failure.
        if let state = report?.command?.state, state == .running || state == .failingCheck,
            let failure = try machine.failureOfCheck(
                of: service, id: id, in: context.configuration(), report)
        {
            throw CommandError("the health check \(failure)")
        }
        throw CommandError("the service did not \(goal); see journalctl -e")
    }
}
