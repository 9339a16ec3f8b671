internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftControlKit
internal import RaftGuard
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

/// Catches the signals that would terminate `raftctl init` or a rollout, so that the command can
/// clean up before it exits.
final class InterruptionMonitor {
    private let signals: SignalPipe

    /// Starts to catch the signals, and prints `text` as soon as the user presses Ctrl-C.
    init(saying text: StaticString) throws {
        signals = try SignalPipe([.interrupt, .terminate, .hangUp])
        signals.acknowledgeInterrupt(with: text)
    }

    var isInterrupted: Bool { signals.isPending(.interrupt) || signals.isPending(.terminate) }

    /// Throws an error if SIGINT, SIGTERM or SIGHUP has arrived.
    func throwIfInterrupted() throws {
        if signals.next() != nil { throw CommandError("init was interrupted") }
    }
}

extension CommandContext {
    /// Waits until the service is proven on this machine.
    ///
    /// It throws an error if the service fails, or does not work yet when the time is up.
    func awaitService(
        _ service: ServiceDefinition, units: [UnitName], of id: NodeID,
        _ installation: Installation,
        _ interruptions: InterruptionMonitor?
    ) throws {
        let options = service.options
        let startSeconds = WallClock.millisecondsSince1970 / 1_000
        var context = withDefaultTimeout(.seconds(60) + options.checkPlan.longestStart)
            .withFreshDeadline
        context.configurationPath = installation.paths.clusterFile
        let client = try context.makeClient()
        let subject = service.kind == .address ? "this machine" : "the service"
        let firstStep = service.kind == .address ? service.kind.take : "start"
        let goal = options.check == nil ? firstStep : "\(firstStep) and pass its health check"
        let advice =
            service.adviceAfterFailedCheck(cluster: installation.paths.name).map { ". \($0)" } ?? ""
        if !service.raftdArguments.isEmpty {
            console.printNotice("waiting for \(subject) to \(goal)")
        }
        var start = FirstStartStatus.pending
        var report: StateReport?
        var checkErrors = CheckErrorNarrator()
        while start == .pending || start == .onTrial, .now < context.deadline {
            Poll.sleep(for: .milliseconds(100))
            let view = try client.fetchClusterView(awaiting: [id], until: .now + .seconds(1))
            report = view.report(of: id)
            start = report.map(FirstStartStatus.init) ?? .pending
            if let report, let line = checkErrors.newLine(about: report, in: view, at: .now) {
                console.printNotice(line)
            }
            try interruptions?.throwIfInterrupted()
            // systemd has its own timeouts for stopping and starting a unit. While it has a job for
            // one of the units, the default timeout starts over.
            for unit in units where !arguments.has(.timeout) && context.elapsed > .seconds(10) {
                if try runSystemctl("show", "--value", "--property=Job", "\(unit)") != "\n" {
                    context = context.withFreshDeadline
                }
            }
        }
        if case .failed(let reason) = start {
            let gated = units.compactMap { try? GatedUnit($0, cluster: installation.paths.name) }
            if let cause = gated.compactMap(\.hiddenGateWarning).first { throw CommandError(cause) }
            // Once the service has ended, the output of its health check is only in the journal.
            let log =
                "journalctl --sync; journalctl -o cat -u \(installation.paths.peerUnit) -S @\(startSeconds)"
            let pattern = "the check of .*(, once| in a row).*"
            let line = try? runInShell("\(log) | tac | grep -Eom 1 '\(pattern)'")
            throw CommandError(
                line.map { $0 + advice } ?? "\(service.kind.subject) \(reason); see journalctl -e")
        }
        guard start == .pending else { return }
        console.printNotice("the time is up after \(context.timeout.inWords)")
        // The peer logs no failures during the health check's grace period, so run the check here
        // to find out why it fails.
        let state = report?.command?.state
        let isRunning = state == .running || state == .failingCheck
        if isRunning,
            let failure = try installation.runHealthCheck(
                of: service, id: id, in: context.loadConfiguration(), report)
        {
            throw CommandError("the health check \(failure)\(advice)")
        }
        throw CommandError("\(subject) did not \(goal); see journalctl -e")
    }
}
