internal import Raft
internal import RaftCommandLine
package import RaftGuard
package import RaftPOSIX

/// Performs the actions that RaftGuard's `UnitController` decides on for the systemd units of the
/// service.
///
/// The driver works in three places:
///
/// - In `/run/raft`, it creates and removes the gate files that allow the units to start (see
///   ``UnitGate``).
/// - In the units' control groups, it inspects and kills processes directly, so a kill does not
///   depend on systemd.
/// - Over D-Bus, it sends requests to systemd, and turns the replies into `UnitEvent` values.
///
/// What a kill or an empty control group means for a unit is decided by `UnitWork` in RaftGuard.
///
/// No method blocks or starts a process.
package final class UnitDriver {
    private enum Purpose {
        /// The queries whose replies are needed before the units may be started.
        case prepareStart
        case request(UnitRequest)
    }

    private let units: [ManagedUnit]
    private let variables: String

    /// Whether this driver has started the units, and is not just ending what was left behind.
    private var hasOpenedGates = false

    private var connection: SystemdConnection?

    /// The calls that systemd has yet to answer in full.
    private var pending: (purpose: Purpose, exchange: BusExchange)?

    /// Creates a driver for the given units, which receive `cluster` and the peer's `id` as
    /// environment variables.
    package init(_ units: [InstalledUnit], cluster: String, id: String) {
        self.units = units.map { ManagedUnit($0, cluster: cluster) }
        variables = "RAFT_CLUSTER=\(cluster.quotedForEnvironmentFile)\nRAFT_ID=\(id)\n"
    }

    /// The file descriptor to wait on before calling ``receiveEvents()``.
    ///
    /// The value is `nil` while there is no connection to systemd.
    package var descriptor: CInt? { connection?.descriptor }

    /// Whether an earlier `raftd` started the units and exited before they had ended.
    package var wereAbandoned: Bool {
        units.contains { FileUtilities.exists($0.gate.environmentPath) }
    }

    /// The processes in the units' control groups, excluding those in subgroups.
    package var processes: [ProcessID] { units.flatMap(\.group.processes) }

    /// Spares the units that are still running a container when `raftd` starts.
    package func spareRunningContainers() {
        for unit in units { unit.spareRunningContainer() }
    }

    /// Performs an action, and returns the events that result immediately.
    ///
    /// Later replies from systemd arrive through ``receiveEvents()``.
    package func perform(_ action: UnitAction) -> [UnitEvent] {
        switch action {
        case .openGate(let term):
            do { try openGates(in: term) } catch { return [.refused("\(error)")] }
        case .shutGate: _ = shutGates()
        case .kill: return [kill()]
        case .inspectControlGroups: return inspectControlGroups()
        case .searchForWork: return searchForWork()
        case .sendRequest(.start):
            return send(UnitRequest.callsBeforeStart(of: names), for: .prepareStart)
        case .sendRequest(let request): return send(request)
        case .finish:
            disconnect()
            for unit in units { unit.finish(isOwnRun: hasOpenedGates) }
            hasOpenedGates = false
        }
        return []
    }

    private func openGates(in term: Term) throws(SystemError) {
        hasOpenedGates = true
        for unit in units { try unit.openGate(environment: variables + "RAFT_TERM=\(term)\n") }
    }

    /// Removes the gate files so that the units cannot start, and returns whether all of them are
    /// gone.
    private func shutGates() -> Bool {
        for unit in units {
            unit.relocate()
            unit.updateSparingBeforeStop()
        }
        if units.contains(where: { $0.work.isStopNew(given: $0) }) {
            for unit in units { unit.beginStop() }
        }
        return units.map { $0.shutGate() }.allSatisfy(\.self)
    }

    private func kill() -> UnitEvent {
        // One unit's end may stop or restart another, so all gates are shut before the first kill.
        let areGatesShut = shutGates()
        let areEmpty = units.map { $0.kill() }.allSatisfy(\.self)
        return .killed(
            isEmpty: areGatesShut && areEmpty,
            mayHaveLeftWork: units.contains(where: \.work.mayHaveLeftWork))
    }

    private func inspectControlGroups() -> [UnitEvent] {
        for unit in units { unit.watchForWorkOutside() }
        let hasChanged = units.contains { $0.checkForChange() }
        return hasChanged ? [.changed] : []
    }

    private func searchForWork() -> [UnitEvent] {
        for unit in units {
            unit.relocate()
            unit.watchForWorkOutside()
        }
        guard units.contains(where: { $0.work.mayHaveWork(given: $0) }) else {
            return [.searched(mayHaveWork: false)]
        }
        let hasLostMainProcess = units.contains { $0.work.hasLostMainProcess(given: $0) }
        return [.searched(mayHaveWork: true)] + (hasLostMainProcess ? [.mainProcessEnded] : [])
    }
}

// Requests to systemd, and the handling of its replies.
extension UnitDriver {
    private var names: [UnitName] { units.map(\.gate.unit) }

    private func send(_ request: UnitRequest, after repairs: [BusCall] = []) -> [UnitEvent] {
        send(repairs + request.calls(about: names), for: .request(request))
    }

    private func send(_ calls: [BusCall], for purpose: Purpose) -> [UnitEvent] {
        guard let connection = connection ?? (try? SystemdConnection()) else {
            return [.disconnected]
        }
        self.connection = connection
        pending = (purpose, BusExchange(calls: calls))
        connection.queue(calls)
        return receiveEvents()
    }

    private func disconnect() {
        connection = nil
        pending = nil
    }

    /// Reads the replies and signals that systemd has sent, and returns the resulting events.
    package func receiveEvents() -> [UnitEvent] {
        guard let connection else { return [] }
        guard let messages = try? connection.sendAndReceive() else {
            disconnect()
            return [.disconnected]
        }
        pending?.exchange.replies += messages.filter { $0.kind != .signal }
        for signal in messages where signal.kind == .signal {
            for unit in units {
                unit.stopJobs.handleSignal(
                    signal.member, from: signal.path, body: signal.decodeBody)
            }
        }
        let paths = messages.isEmpty ? [] : names.map(\.objectPath)
        let hasChanged = messages.contains { paths.contains($0.path) || $0.member == "JobRemoved" }
        return finishExchangeIfComplete() + (hasChanged ? [.changed] : [])
    }

    private func finishExchangeIfComplete() -> [UnitEvent] {
        guard let (purpose, exchange) = pending, exchange.isComplete else { return [] }
        pending = nil
        return switch purpose {
        case .prepareStart: startUnits(after: exchange)
        case .request(let request): recordReplies(to: request, in: exchange)
        }
    }

    private func startUnits(after exchange: BusExchange) -> [UnitEvent] {
        for unit in units {
            unit.record(UnitTraits(property: exchange.properties(of: unit.gate.unit)))
        }
        // The gate would stop only the units themselves, and not a mount that they require.
        guard units.allSatisfy(\.isGateOpen) else { return send(.queryStatus) }
        return send(.start, after: FailedSockets(units: names).repairs(given: exchange.value))
    }

    private func recordReplies(to request: UnitRequest, in exchange: BusExchange) -> [UnitEvent] {
        guard let replies = UnitReply.decode(exchange, to: request, about: names) else {
            disconnect()
            return [.disconnected]
        }
        let statuses = zip(units, replies).map { $0.record($1) }
        let isShuttingDown = exchange.value(of: .getProperty("SystemState")).text == "stopping"
        let replied = UnitEvent.replied(statuses, isShuttingDown: isShuttingDown)
        guard !isShuttingDown, let refusal = exchange.error(of: "StartUnit") else {
            return [replied]
        }
        return [.refused(refusal.printable), replied]
    }
}

extension String {
    /// The string quoted and escaped as a value for a systemd `EnvironmentFile=`.
    ///
    /// The escaping works on Unicode scalars, because a `Character` can hide a quotation mark under
    /// a combining accent.
    var quotedForEnvironmentFile: String {
        let special = #"\"$`"#.unicodeScalars
        let escaped = unicodeScalars.map { special.contains($0) ? "\\\($0)" : "\($0)" }
        return "\"\(escaped.joined())\""
    }
}
