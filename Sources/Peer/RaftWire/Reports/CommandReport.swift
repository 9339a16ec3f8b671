package import Raft

/// The state of a peer's guarded command, which is part of the peer's state report.
package struct CommandReport: Hashable, Sendable {
    package enum State: String, Hashable, Sendable, CaseIterable {
        /// The command should not run, because this peer holds no lease.
        case idle
        /// The command was ordered, but does not run yet.
        case starting
        /// The command runs.
        case running
        /// The command was asked to end, and has not ended yet.
        case stopping
        /// The command ended by itself, and will start again after a pause.
        case backingOff = "backing-off"
        /// The command cannot be started; the peer tries again after a pause.
        case cannotStart = "cannot-start"
        /// The command runs, but its health check fails.
        case failingCheck = "failing-check"
    }

    /// The state of a peer that runs with `--standby`.
    package enum Standby: String, Hashable, Sendable, CaseIterable {
        /// The command cannot take over: it has not asked to lead, or its peer would not lead.
        case warming
        /// The command has asked to lead, and waits for the answer.
        case ready
        /// The command has got its term, so ``CommandReport/state`` has the rest.
        case answered
    }

    package var state: State

    /// The name of the service, such as `nginx`, if it consists of one systemd unit.
    package var unit: String?

    /// `nil` without `--standby`, on a witness, and from an earlier version.
    package var standby: Standby?

    /// The process id of the command, while it runs.
    package var process: UInt64?

    /// How long the command has been in that state, in whole milliseconds on the wire.
    ///
    /// This is a span, because the clocks of two hosts may disagree.
    package var since: Duration

    /// How often the command has ended by itself since the peer started.
    package var exits: UInt64

    /// The last exit status, as a shell reports it.
    package var lastStatus: UInt64?

    /// The time until the next start, in whole milliseconds on the wire; `nil` if none is planned.
    package var nextTry: Duration?

    /// Why the command cannot be started or ended, in a few dozen bytes.
    package var reason: String?

    /// How many runs before this one have failed in a row, if the command keeps failing.
    package var failures: UInt64?

    /// Whether its health check has ended the last run, so that ``lastStatus`` says nothing.
    package var failedCheck = false

    /// How often a lapsed lease has ended the command within the last hour; `nil` if never.
    package var interruptions: UInt64?

    /// The shortest election timeout that would have spared the command; `nil` if there is none.
    package var sparingTimeout: Duration?

    /// How the clean-up has failed, such as `took too long`, as long as the peer repeats it.
    package var cleanup: String?

    /// Whether the command may start processes as another user, which the peer may not kill.
    package var mayEscape = false

    /// Whether this run has a health check, and has not passed it yet.
    package var isUnchecked = false

    /// Whether a unit has no gate that holds, so that it could start without the lease.
    package var lacksGate = false

    /// A unit without a gate that does the work of one with a gate.
    package var ungatedUnit: String?

    /// Whether a unit's gate runs as root without need, or may not open in its unit's sandbox.
    package var hasOutdatedGate = false

    /// If a gate has to run as root: a path through which another user can steer it.
    package var pathThatExposesRoot: String?

    /// The floating addresses, as ``summary(ofAddresses:)`` writes them; `nil` if there are none.
    package var addresses: String?

    /// Whether the peer's machine has the floating addresses.
    package var holdsAddresses = false

    /// Whether the machine has a floating address that its guard does not hold.
    package var hasStrayAddress = false

    /// Whether the peer does not lead, because its machine could not serve at the floating addresses.
    package var isUnfit = false

    /// Why the peer comes late in the order of leaders; `nil` if it is not failing, or does not say.
    package var failing: Fitness.Reason?

    /// A short text that is equal for two peers if they have the same addresses, in any order.
    package static func summary(ofAddresses addresses: [String]) -> String {
        let sorted = addresses.sorted()
        let all = sorted.joined(separator: " ")
        guard all.utf8.count > 64 else { return all }
        // A reply has no room for a long list, so the rest becomes its hash (FNV-1a).
        let hash = all.utf8.reduce(0x811C_9DC5 as UInt32) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return "\(sorted[0]) and \(sorted.count - 1) more (\(String(hash, radix: 16)))"
    }

    package init(
        state: State, process: UInt64? = nil, since: Duration, exits: UInt64 = 0,
        lastStatus: UInt64? = nil, nextTry: Duration? = nil, reason: String? = nil
    ) {
        self.state = state
        self.process = process
        self.since = since
        self.exits = exits
        self.lastStatus = lastStatus
        self.nextTry = nextTry
        self.reason = reason
    }
}

extension CommandReport: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            state: try fields.name("state"), process: try fields.numberIfPresent("pid"),
            since: try fields.milliseconds("since"), exits: try fields.number("exits"),
            lastStatus: try fields.numberIfPresent("lastStatus"),
            nextTry: try fields.millisecondsIfPresent("nextTry"),
            reason: try fields.textIfPresent("reason"))
        failures = try fields.numberIfPresent("failures")
        failedCheck = try fields.flagIfPresent("failedCheck")
        interruptions = try fields.numberIfPresent("interruptions")
        sparingTimeout = try fields.millisecondsIfPresent("sparingTimeout")
        cleanup = try fields.textIfPresent("cleanup")
        mayEscape = try fields.flagIfPresent("mayEscape")
        isUnchecked = try fields.flagIfPresent("unchecked")
        lacksGate = try fields.flagIfPresent("lacksGate")
        unit = try fields.textIfPresent("unit")
        ungatedUnit = try fields.textIfPresent("ungated")
        hasOutdatedGate = try fields.flagIfPresent("oldGate")
        pathThatExposesRoot = try fields.textIfPresent("rootGate")
        addresses = try fields.textIfPresent("ips")
        holdsAddresses = try fields.flagIfPresent("hasIPs")
        hasStrayAddress = try fields.flagIfPresent("strayIP")
        isUnfit = try fields.flagIfPresent("unfit")
        failing = try fields.textIfPresent("failing").flatMap(Fitness.Reason.init)
        standby = try fields.textIfPresent("standby").flatMap(Standby.init)
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.write(state.rawValue, "state")
        try fields.writeIfPresent(process, "pid")
        try fields.write(since, "since")
        try fields.write(exits, "exits")
        try fields.writeIfPresent(lastStatus, "lastStatus")
        try fields.writeIfPresent(nextTry, "nextTry")
        fields.writeIfPresent(reason, "reason")
        try fields.writeIfPresent(failures, "failures")
        fields.writeIfSet(failedCheck, "failedCheck")
        try fields.writeIfPresent(interruptions, "interruptions")
        try fields.writeIfPresent(sparingTimeout, "sparingTimeout")
        fields.writeIfPresent(cleanup, "cleanup")
        fields.writeIfSet(mayEscape, "mayEscape")
        fields.writeIfSet(isUnchecked, "unchecked")
        fields.writeIfSet(lacksGate, "lacksGate")
        fields.writeIfPresent(unit, "unit")
        fields.writeIfPresent(ungatedUnit, "ungated")
        fields.writeIfSet(hasOutdatedGate, "oldGate")
        fields.writeIfPresent(pathThatExposesRoot, "rootGate")
        fields.writeIfPresent(addresses, "ips")
        fields.writeIfSet(holdsAddresses, "hasIPs")
        fields.writeIfSet(hasStrayAddress, "strayIP")
        fields.writeIfSet(isUnfit, "unfit")
        fields.writeIfPresent(failing?.rawValue, "failing")
        fields.writeIfPresent(standby?.rawValue, "standby")
    }
}
