internal import RaftControlKit
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Carries out `raftctl drain` for one cluster with a `ServiceMove`, and puts the outcome into words.
///
/// `handOver(to:)` is the entry point for a plain drain, and `vacateMachine()` for `drain --all`.
struct Drain {
    /// The ids of the peers to drain.
    private let ids: [NodeID]
    private let context: CommandContext
    private let client: ClusterClient
    private let monitoringTime: Duration?

    /// The peers that the caller has just drained itself, before it started the hand-over.
    ///
    /// If the drain has to be undone, these peers are undrained too. Peers that an earlier `raftctl
    /// drain` has drained stay drained.
    var drainedByThisCommand: [NodeID] = []

    init(_ ids: [NodeID], _ context: CommandContext, _ client: ClusterClient) throws {
        self.ids = ids
        monitoringTime = try context.arguments.monitoringTime()
        self.context = context
        self.client = client
    }

    /// Drains the leader, and returns a message that says where the service has moved.
    ///
    /// If the time runs out while the service is still starting on the new leader, and no run has
    /// failed, a drain without `--to` and `--monitor` counts as a success.
    func handOver(to target: NodeID?) throws -> String {
        var driver = MoveDriver(
            target.map { .drainTo($0, from: ids[0]) } ?? .drain(ids), monitoringFor: monitoringTime,
            alreadyDrained: drainedByThisCommand, context, client)
        let outcome = driver.run()
        guard outcome.isSuccess, let leader = driver.view.agreement.agreedLeader else {
            throw CommandError(describeFailure(outcome, driver))
        }
        let message = "\(subjectAndVerb) drained; \(machines.describe(leader))"
        guard outcome.ending == .starting else { return message }
        let state =
            driver.view.setup == .address
            ? "it is still taking the address" : "the service is still starting there"
        return "\(message); \(state): see \(file.raftctl("state"))"
    }

    /// Drains this machine's peers for `drain --all`, and returns a message that names the leader.
    ///
    /// It succeeds only if this machine can be switched off afterwards, which means that the
    /// service is proven elsewhere and that the other peers form a majority.
    func vacateMachine() throws -> String {
        guard ids.count < client.configuration.peers.count else {
            throw CommandError("all its peers are on this machine, so nothing was drained")
        }
        var driver = MoveDriver(
            .vacate(ids), monitoringFor: monitoringTime,
            context.withDefaultTimeout(context.timeout * 2), client)
        let outcome = driver.run()
        guard outcome.isSuccess, outcome.ending == .proven else {
            throw CommandError(describeFailure(outcome, driver))
        }
        let (newLeader, view) = try client.waitForLeader(until: .now + context.timeout) {
            $1.reasonNotToStop(ids) == nil || context.console.signals?.isInterrupted == true
        }
        let lifted = ids.filter { view.report(of: $0)?.isDrained == false }
        guard lifted.isEmpty else { throw CommandError(describeLiftedDrain(of: lifted)) }
        guard let newLeader, view.reasonNotToStop(ids) == nil else {
            let reason = view.reasonNotToStop(ids) ?? view.verdict.summaryWithCause
            throw CommandError("\(subjectAndVerb) drained, but \(reason)")
        }
        try warnIfMajorityNeedsMachine(prefix: "\(view.cluster): ")
        return "\(subjectAndVerb) drained; \(machines.describe(newLeader))"
    }

    /// Throws if `drain --to` could not try the service on `target`.
    func requireTrial(on target: NodeID, isLeader: Bool) throws {
        let name = machines.namesJoinedByAnd([target])
        let reason: String? =
            if !isLeader {
                "\(subjectAndVerb) not the leader, so --to would try nothing; drain the leader"
            } else if ids.contains(target) {
                "--to names \(name) itself; name another machine"
            } else if file.peer(target)?.priority == 0 {
                "\(name) is a witness, which only votes"
            } else {
                nil
            }
        if let reason { throw CommandError("nothing was drained, because \(reason)") }
    }

    /// Prints a warning if the cluster would stop together with the drained machines.
    ///
    /// `prefix` names the cluster if the command drains several.
    func warnIfMajorityNeedsMachine(prefix: String = "") throws {
        let view = try client.fetchClusterView(until: .now + MoveDriver.pollTimeout) {
            client.isComplete($0, exceptForPeersSilentFor: MoveDriver.pollTimeout)
                || $0.majorityWarning(without: ids) == nil
        }
        guard let warning = view.majorityWarning(without: ids) else { return }
        context.console.printNotice("\(prefix)warning: \(warning)")
    }
}

// The drain's messages.
extension Drain {
    private var file: ClusterConfiguration { client.configuration }
    private var machines: MachineNames { MachineNames(file) }

    /// The start of a message about the drained machines, such as "db1 is" or "db1 and db2 are".
    private var subjectAndVerb: String { machines.namesAre(ids) }

    private func describeFailure(_ outcome: MoveOutcome, _ driver: MoveDriver) -> String {
        if let peer = outcome.pausedPeer { return describePause(of: peer, outcome, driver) }
        let cause = driver.explanation(of: outcome.ending)
        let setup = driver.view.setup
        let recoveryAdvice = "to \(setup.keep) there again, run: \(recoveryCommand)"
        if case .refused = outcome.ending, let host = driver.move.proof?.peer {
            return "\(setup.subject) has moved to \(machines.namesJoinedByAnd([host])), but "
                + "\(machines.namesJoinedByAnd(ids)) has not confirmed its drain: \(cause)"
        }
        guard outcome.stillDrained.isEmpty else {
            return "\(subjectAndVerb) probably still drained, although \(cause); \(recoveryAdvice)"
        }
        guard outcome.undrained.isEmpty else { return describeUndoneDrain(outcome, driver) }
        guard outcome.undrainedByOthers.isEmpty else {
            let isDone = [.proven, .starting, .notHandedOver].contains(outcome.ending)
            guard isDone else { return describeUndoneDrain(outcome, driver) }
            return
                "\(describeLiftedDrain(of: outcome.undrainedByOthers)); see \(file.raftctl("state"))"
        }
        let isDrained = ids.allSatisfy { driver.view.report(of: $0)?.isDrained == true }
        if case .refused = outcome.ending { return cause }
        // With `--to`, the drain comes only after the proof.
        if driver.move.goal.target != nil, !isDrained {
            return driver.move.origin == nil
                ? "nothing was drained, because \(cause)" : describeUndoneDrain(outcome, driver)
        }
        switch outcome.ending {
        case .interrupted where !isDrained: return "nothing was drained, because \(cause)"
        case .unreachable: return "\(setup.subject) was not moved, because \(cause)"
        case .blocked where isDrained:
            return
                "\(subjectAndVerb) still drained, and \(setup.subject) was not moved, because \(cause)"
        case .blocked: return "nothing was drained, because \(cause)"
        case .notHandedOver where driver.view.leaderReport?.command?.state == .stopping:
            let state =
                setup == .address
                ? "still giving up the address" : "the service is still stopping there"
            return "\(subjectAndVerb) drained, but \(state); it moves "
                + "afterwards, and nothing brings it back if it fails: see \(file.raftctl("state"))"
        case .notHandedOver:
            return "\(subjectAndVerb) drained, and leads on until it can hand over: no other peer "
                + "took over within \(driver.duration.inWords); see \(file.raftctl("state"))"
        case .proven, .starting, .refused, .failed, .displaced, .timedOut, .interrupted, .paused:
            return "\(subjectAndVerb) drained, but \(cause); \(recoveryAdvice)"
        }
    }

    private func describeUndoneDrain(_ outcome: MoveOutcome, _ driver: MoveDriver) -> String {
        let hasTriedAll =
            outcome.ending == .failed && driver.move.goal.target == nil && monitoringTime == nil
        let setup = driver.view.setup
        let headline = hasTriedAll ? "\(setup.program) does not work on another machine: " : ""
        let drain =
            outcome.undrained.isEmpty
            ? "\(subjectAndVerb) not drained"
            : "the drain of \(machines.namesJoinedByAnd(outcome.undrained)) was undone"
        let undone = "\(headline)\(driver.explanation(of: outcome.ending)); \(drain)"
        if let host = outcome.restoredOn {
            return "\(undone), and \(setup.isOn) \(machines.namesJoinedByAnd([host]))"
        }
        guard let origin = driver.move.origin else {
            return "\(undone); see \(file.raftctl("state"))"
        }
        // Without a failure, the leader in the last view may be about to hand over.
        if driver.view.leaderReport?.id == origin, !driver.move.failedRuns.isEmpty {
            return
                "\(undone), and \(machines.namesJoinedByAnd([origin])) leads; see \(file.raftctl("state"))"
        }
        return "\(undone); to move \(setup.subject) back, run: \(file.transferCommand(to: origin))"
    }

    private func describePause(of peer: NodeID, _ outcome: MoveOutcome, _ driver: MoveDriver)
        -> String
    {
        let name = machines.namesJoinedByAnd([peer])
        let cause = driver.explanation(of: outcome.ending)
        let headline =
            outcome.ending == .paused(peer)
            ? "\(cause), so the command stops and undoes nothing"
            : "\(cause); then \(name) was paused, so the command undoes nothing more"
        return "\(headline); \(describeDrains(outcome, duringWorkOn: name))"
    }

    /// Says which drains a pause has left in force, and how to lift them.
    private func describeDrains(_ outcome: MoveOutcome, duringWorkOn pausedMachine: String)
        -> String
    {
        var parts: [String] = []
        if !outcome.undrained.isEmpty {
            parts.append(
                "the drain of \(machines.namesJoinedByAnd(outcome.undrained)) was already undone")
        }
        if !outcome.undrainedByOthers.isEmpty {
            parts.append(describeLiftedDrain(of: outcome.undrainedByOthers))
        }
        if !outcome.stillDrained.isEmpty {
            let commands = outcome.stillDrained.map {
                file.raftctl("undrain", machines.argument(for: $0))
            }
            parts.append("\(machines.namesAre(outcome.stillDrained)) still drained")
            parts.append(
                "to lift that after the work on \(pausedMachine), run: "
                    + commands.joined(separator: " && "))
        }
        return parts.isEmpty ? "\(subjectAndVerb) not drained" : parts.joined(separator: "; ")
    }

    private func describeLiftedDrain(of peers: [NodeID]) -> String {
        "somebody has lifted the drain of \(machines.namesJoinedByAnd(peers))"
    }

    /// The command that brings the service back to the drained machine.
    private var recoveryCommand: String {
        "\(file.raftctl("undrain", machines.argument(for: ids[0]))) && "
            + file.transferCommand(to: ids[0])
    }
}
