internal import RaftCommandLine
internal import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Carries out `raftctl rehearse`: one `ServiceMove` to each machine, and a last one back home.
struct Rehearsal {
    private enum Trial {
        case works(after: Duration)
        case fails(reason: String)
    }

    let targets: [NodeID]

    /// The peer that leads before and after the rehearsal.
    private let home: NodeID
    /// What moves, or `nil` if that is only the leadership.
    private let setup: SetupKind?
    private let hasAddressCheck: Bool
    private let context: CommandContext
    private let client: ClusterClient
    private var trials: [NodeID: Trial] = [:]

    /// Spans all moves, so that none takes a pause between two of them for an earlier one.
    private var pauses = PauseTracker()

    /// When the service last had a rest from being moved.
    private var lastRest = Instant.now

    /// How long the moves may follow each other before the service gets a rest.
    ///
    /// The alert `RaftOutage` pages after five minutes in which no scrape has seen the service work.
    /// Five starts of a minute each would look like that.
    private static let longestTimeWithoutRest = Duration.seconds(150)

    /// The length of a rest, which exceeds the default scrape interval of Prometheus.
    private static let restDuration = Duration.seconds(70)

    /// Plans a rehearsal on the `named` peers, or on all possible successors if there are none.
    ///
    /// - Throws: `CommandError` if the cluster is in no state to be rehearsed.
    init(of named: [NodeID], _ context: CommandContext, _ client: ClusterClient) throws {
        let view = try client.pollClusterHealth(
            until: .now + .seconds(1), silenceLimit: context.silenceLimit
        ) {
            $0.leaderReport != nil && $0.leaderServiceProblem == nil
        }.view
        func refusal(_ reason: String) -> CommandError {
            CommandError("nothing was rehearsed, because \(reason)")
        }
        guard let leader = view.leaderReport else { throw refusal("there is \(view.verdict)") }
        // The service could not come back to a drained leader.
        let state = view.verdict.worstFinding(among: [.paused, .drained], about: leader.id)
        if let problem = state ?? (view.provenLeader == nil ? view.leaderServiceProblem : nil) {
            throw refusal(view.verdict.text(of: problem))
        }
        let witnesses = view.peers.filter { $0.peer.priority == 0 }.map(\.id)
        if let witness = named.first(where: witnesses.contains) {
            let name = view.machines.namesJoinedByAnd([witness])
            throw refusal("\(name) is a witness, which never \(view.setup.keeps)")
        }
        let successors = view.members.filter {
            $0 != leader.id && !witnesses.contains($0) && view.report(of: $0)?.isDrained != true
        }
        targets = named.isEmpty ? successors : named.distinct
        guard !targets.isEmpty else { throw refusal("no other machine may take over") }
        home = leader.id
        setup = view.serviceName == nil ? nil : view.setup
        hasAddressCheck = leader.command?.check != nil
        self.context = context
        self.client = client
        pauses.record(view)
    }

    /// Runs the rehearsal, and returns what has gone wrong, or `nil` if nothing has.
    mutating func run() throws -> String? {
        let problem = try visitAllTargets()
        // Any other message could advise moving the service in the middle of the operator's work.
        return pauses.pausedPeer.map(describePause) ?? problem
    }

    /// Does what `run()` says, but returns `nil` as soon as a peer is paused.
    private mutating func visitAllTargets() throws -> String? {
        // A run that has only just begun may still fail, and then there is nothing to return to.
        let first = visit(home)
        guard first.outcome.ending == .proven else {
            return
                "nothing was rehearsed, because \(first.driver.explanation(of: first.outcome.ending))"
        }
        for target in targets {
            let (outcome, driver) = visit(target)
            let reason = driver.explanation(of: outcome.ending)
            trials[target] =
                outcome.ending == .proven ? .works(after: driver.duration) : .fails(reason: reason)
            if isPaused { return nil }
            if isInterrupted { return "the rehearsal was interrupted; \(wayHome(driver.view))" }
            guard let host = try driver.view.provenLeader ?? awaitProvenLeader() else {
                return "the rehearsal has stopped, because \(subject) has not come back to a "
                    + "working machine; \(wayHome(driver.view))"
            }
            restIfDue(on: host)
            if isPaused { return nil }
        }
        let (outcome, driver) = visit(home)
        guard outcome.ending == .proven else {
            return "\(subject) is not back on \(name(of: home)), because "
                + "\(driver.explanation(of: outcome.ending)); \(wayHome(driver.view))"
        }
        let failed = targets.filter { if case .fails = trial(on: $0) { true } else { false } }
        guard !failed.isEmpty else { return isInterrupted ? "the rehearsal was interrupted" : nil }
        return "the rehearsal has failed on \(machines.namesJoinedByAnd(failed)); "
            + "\(subject) is back on \(name(of: home))"
    }

    private var isInterrupted: Bool { context.console.signals?.isInterrupted == true }
    private var isPaused: Bool { pauses.pausedPeer != nil }

    private mutating func visit(_ peer: NodeID) -> (outcome: MoveOutcome, driver: MoveDriver) {
        var driver = MoveDriver(.visit(peer), pauses: pauses, context, client)
        let outcome = driver.run()
        pauses = driver.move.pauses
        return (outcome, driver)
    }

    /// Polls for a moment, because a single view may just lack a reply.
    private mutating func awaitProvenLeader() throws -> NodeID? {
        let (leadership, view) = try client.waitForLeader(until: .now + .seconds(2)) {
            $1.provenLeader != nil
        }
        pauses.record(view)
        return leadership?.leader
    }

    private mutating func restIfDue(on host: NodeID) {
        guard .now >= lastRest + Self.longestTimeWithoutRest, !isPaused else { return }
        context.console.printNotice(
            "leaving \(subject) on \(name(of: host)) for \(Self.restDuration.inWords), so that "
                + "monitoring does not take the moves for one long outage")
        lastRest = .now + Self.restDuration
        while .now < lastRest, !isInterrupted, !isPaused {
            _ = try? context.withFreshDeadline(atMost: .seconds(1))
                .sendControlRequest(.stay(on: host), to: host, client)
            Poll.sleep(for: .milliseconds(500))
            let view = try? client.fetchClusterView(
                until: .now + .milliseconds(500), isEnough: \.isComplete)
            if let view { pauses.record(view) }
        }
    }
}

// The rehearsal's output.
extension Rehearsal {
    private var machines: MachineNames { MachineNames(client.configuration) }
    private var subject: String { setup?.subject ?? "the leadership" }

    private func name(of id: NodeID) -> String { machines.namesJoinedByAnd([id]) }
    private func trial(on id: NodeID) -> Trial { trials[id] ?? .fails(reason: "it was not tried") }

    /// What the user should know before agreeing to the rehearsal.
    var warning: String {
        let plan =
            "This moves \(subject) to \(machines.namesJoinedByAnd(targets)), and back to \(name(of: home))."
        guard let setup else { return plan }
        let cost = setup == .address ? "breaks open connections" : "interrupts the service"
        return "\(plan)\nEach move \(cost), and real clients reach each machine's data."
    }

    /// The lines below the table that say how far a success goes, if only the address moves.
    private var limitLines: [String] {
        guard setup == .address else { return [] }
        let test = hasAddressCheck ? "and passes its health check" : "as there is no health check"
        return [
            "",
            "This tests only that a machine takes the address, \(test). "
                + "raftctl does not connect to that address, so also try it from a client.",
        ]
    }

    private var transferHomeCommand: String { client.configuration.transferCommand(to: home) }

    private func describePause(of peer: NodeID) -> String {
        let headline = "\(name(of: peer)) has been paused, so the rehearsal stops"
        guard peer != home else { return headline }
        return "\(headline); to move \(subject) back after the work there, run: "
            + transferHomeCommand
    }

    private func wayHome(_ view: ClusterView) -> String {
        guard view.leaderReport?.id == home, view.leaderReport?.command?.state != .stopping else {
            return "to move \(subject) back, run: \(transferHomeCommand)"
        }
        return "\(name(of: home)) leads: see \(client.configuration.raftctl("state"))"
    }

    var tableLines: [String] {
        let rows = targets.map { id -> [Table.Cell] in
            switch trial(on: id) {
            case .works(let duration):
                [.init(name(of: id)), .init("yes", .good), .init("moved in \(duration.inWords)")]
            case .fails(let reason):
                [.init(name(of: id)), .init("no", .bad), .init(reason.printable)]
            }
        }
        let width = context.console.width
        let result = setup == .address && width != nil ? "PASSED" : "WORKS"
        let columns = ["MACHINE", result, "DETAILS"].map { (title: $0, isNumber: false) }
        return Table(columns: columns, rows: rows)
            .lines(context.console.paint, width: width) + limitLines.wrapped(to: width)
    }

    var json: String {
        JSONWriter.multilineArray(targets) { id, json in
            json.write(id.number, "id")
            switch trial(on: id) {
            case .works(let duration):
                json.write(true, "works")
                json.write(milliseconds: duration, "milliseconds")
            case .fails(let reason):
                json.write(false, "works")
                json.write(reason, "reason")
            }
        }
    }
}
