internal import Raft
internal import RaftClient
internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftVerdict
internal import RaftWire

// The manual's migration: pause, stop the server, migrate, start the server, and resume.
extension SimulatedOperator {
    enum Migration: CaseIterable {
        /// The followers are drained first, and every step works.
        case succeeds
        /// The server stays stopped, and the operator moves the service away.
        case failsHalfway
        /// The pause begins before the run after two quick failovers is proven.
        case followsFailovers
    }

    /// Plays a migration in a healthy cluster, unless the service is a command, which cannot be kept
    /// stopped.
    mutating func verifyMigration(_ migration: Migration) {
        guard cluster.guardPlan.service != .command else { return }
        if migration == .followsFailovers, settings.checksMachines, eligibleMachines.count > 1 {
            for _ in 1...2 { causeFailover() }
        }
        guard hasNoViolations, let host = cluster.serviceHistory.current?.machine else { return }
        cluster.record(.custom(.trial, "begins a migration"), at: host)
        cluster.sendQuery(.pause(true), to: host)
        let spares = eligibleMachines.filter { $0 != host }
        if migration == .succeeds { for spare in spares { cluster.sendQuery(.drain, to: spare) } }
        cluster.run(for: ServiceHealth.trialWithoutCheck)
        verifyVerdict(on: host, isServing: true)

        setServer(on: host, isRunning: false)
        cluster.run(for: Self.checkDelay)
        cluster.runForAFewSeconds()
        verifyVerdict(on: host, isServing: false)
        verifyAdviceRespectsPause()
        if migration == .failsHalfway, !spares.isEmpty { return abandonMigration(on: host) }

        setServer(on: host, isRunning: true)
        cluster.sendQuery(.pause(false), to: host)
        cluster.run(for: .milliseconds(500))
        if !mustYieldToHigherPriority(host) { verifyVerdict(on: host, isServing: true) }
    }

    /// Stops the leader's server until the address has moved.
    private mutating func causeFailover() {
        guard let host = cluster.serviceHistory.current?.machine else { return }
        setServer(on: host, isRunning: false)
        cluster.run(within: longestServiceAttempt) {
            $0.serviceHistory.current != nil && !$0.hostsService(host)
        }
        setServer(on: host, isRunning: true)
    }

    mutating func setServer(on host: Int, isRunning: Bool) {
        guard cluster.guardPlan.service == .units else {
            return cluster.setDefect(isRunning ? nil : .failsCheck, at: host)
        }
        if !isRunning { cluster.endServiceRun(at: host) }
        cluster.peers[host].unit.hasUnreportedStop = !isRunning
        cluster.handleUnitRequest(isRunning ? .start : .stop(resets: false), at: host)
    }

    private mutating func verifyAdviceRespectsPause() {
        let verdict = fetchView(of: clientFile, isLossy: false).verdict
        // The drain of a spare moves nothing, and prevents a failback at the end of the pause.
        let view = verdict.view
        let spares = view.members.filter { $0 != view.leaderReport?.id }
        let harmless = [["resume"]] + spares.map { ["drain", view.machines.argument(for: $0)] }
        for finding in verdict.findings where !verdict.sentence(for: finding).isPostponed {
            for case .command(let command) in verdict.sentence(for: finding).remedy.parts
            where command.program == .raftctl && !harmless.contains(command.arguments) {
                cluster.reportViolation(
                    "the advice in a migration is: \(verdict.text(of: finding))")
            }
        }
    }

    /// Moves the service away, and checks that an address does not return to the stopped server.
    private mutating func abandonMigration(on host: Int) {
        cluster.sendQuery(.transfer(to: nil), to: host)
        cluster.run(for: Self.checkDelay)
        guard let leader = cluster.leader, !peers[host].server.peer.isPaused else {
            return cluster.reportViolation("a transfer does not end its pause", by: host)
        }
        guard settings.checksMachines else { return }
        cluster.sendQuery(.transfer(to: peers[host].id), to: leader)
        if cluster.run(within: Self.checkDelay.microseconds, until: { $0.hostsService(host) }) {
            cluster.reportViolation("it gets the address, although its server is down", by: host)
        }
    }
}
