import Raft
import RaftGuard
import RaftStore
import RaftWire

@testable import RaftServer
@testable import RaftService

/// Calls the methods of a `LeaderCommand` one at a time, so that a test can see each rule alone.
///
/// At first, peer 1 leads term 5 with a fresh lease of 297 ms, and its guard is ready.
struct CommandRig {
    /// Drives the Raft peer, which knows nothing of `command`.
    var cluster = CommandRig.leader
    var command: LeaderCommand

    /// Gets the events of the command's runs, which the peer does not.
    private var placement = PlacementPolicy()

    /// The orders to the guard, the log events and the reaction of the latest step, in that order.
    private(set) var effects = "nothing"

    private static let leader: Rig = {
        var rig = Rig()
        rig.lead()
        rig.pass(.milliseconds(110))
        rig.replyAsPeers()
        return rig
    }()

    init(_ settings: CommandSettings) {
        command = LeaderCommand(settings, at: Self.leader.now)
        command.guardState = .ready
    }

    var now: Instant { cluster.now }
    var peer: RaftServer<Store> { cluster.server.peer }

    /// The term that the guard's reports about the current run carry.
    var term: Term { command.run?.term ?? .zero }

    mutating func play(_ events: [CommandEvent]) { for event in events { event.happen(&self) } }

    /// Calls the command within one step of the peer, and records the `effects`.
    mutating func step(
        _ body: (inout LeaderCommand, inout RaftServer<Store>, inout ServiceStep) ->
            FailureReaction?
    ) {
        var generator = SplitMix64(seed: 1)
        let now = now
        var step = ServiceStep(peer: cluster.server.peer.beginStep(at: now, using: &generator))
        let reaction = body(&command, &cluster.server.peer, &step)
        for event in command.history.takeEvents() { placement.handle(.run(event), placementFacts) }
        var facts: [String?] = step.actions.guardOrders.map(describe)
        for line in step.peer.output.log { facts.append("log \(line.event)") }
        effects = Rig.list(facts + [reaction.map(describe)])
    }

    /// The fields of the report for clients that are set, apart from the health.
    var report: String {
        var report = command.makeCommandReport(on: peer, at: now)
        let state = report.state
        report.state = .idle
        report.reportedHealth = nil
        let blank = CommandReport(state: .idle, timeInState: .zero)
        return Rig.list(["\(state)"] + Self.fields(of: report, differingFrom: blank))
    }

    /// The fields of the health that are set.
    var health: String {
        var health = command.health(on: peer, at: now)
        let failure = health.failure.take()
        let fields = Self.fields(of: health, differingFrom: ServiceHealth())
        return Rig.list([failure.map(Self.describe)] + fields)
    }

    var fitness: String {
        let fitness = command.fitness(on: peer, at: now)
        let flag = placement.mustNotPreempt(placementFacts) ? "must not preempt" : nil
        return Rig.list([fitness.failure.map(Self.describe), flag])
    }

    /// Whether a failure on this peer was recorded as a delay, which may have run out since.
    var hasDelayAfterFailure: Bool {
        let longAgo = PlacementFacts(id: peer.node.id, now: .zero)
        return placement.mustNotPreempt(longAgo)
    }

    private var placementFacts: PlacementFacts {
        PlacementFacts(id: peer.node.id, now: now, machine: command.machineCondition)
    }

    private func describe(_ order: GuardOrder) -> String {
        let leaseEnd = peer.node.lease(at: now).map { now + $0 }
        return switch order {
        case .start(let term, let end) where end == leaseEnd: "start in term \(term)"
        case .lead(let term, let end) where end == leaseEnd: "lead in term \(term)"
        case .extend(let end) where end == leaseEnd: "extend"
        case .standBy(let number) where number == command.run?.number: "stand-by"
        case .stop(let limit) where limit == command.run?.leaseUntil: "stop within the lease"
        case .stop(let limit): "stop within \((limit - now).milliseconds) ms"
        default: order.line
        }
    }

    private func describe(_ reaction: FailureReaction) -> String {
        switch reaction {
        case .restart(let backoff): "restart after \(backoff.milliseconds) ms"
        case .resign: "resign"
        case .exit(let status): "exit with \(status)"
        }
    }

    private static func describe(_ failure: Fitness.ServiceFailure) -> String {
        "failure \(failure.reason) in term \(failure.term)"
    }

    private static func fields<Value>(of value: Value, differingFrom blank: Value) -> [String?] {
        zip(Mirror(reflecting: value).children, Mirror(reflecting: blank).children).map {
            let text = describeField($0.value)
            guard let label = $0.label, text != describeField($1.value) else { return nil }
            // Clients know a report's error by this name.
            let name = label == "error" ? "reason" : label
            return text == "true" ? name : "\(name) \(text)"
        }
    }

    private static func describeField(_ value: Any) -> String {
        let mirror = Mirror(reflecting: value)
        if mirror.displayStyle == .optional {
            return mirror.children.first.map { describeField($0.value) } ?? "nil"
        }
        return (value as? Duration).map { "\($0.milliseconds) ms" } ?? "\(value)"
    }
}

// The guard asks these services to stop 60 ms before the lease ends, or 110 ms with a cleanup.
extension CommandSettings {
    static let command = app()
    static let restarting = app(onExit: .restart)
    static let exiting = app(onExit: .exit, check: .leader)
    static let checked = app(check: .leader)
    static let checkedEverywhere = app(check: .all)
    static let withCleanup = app(hasCleanup: true)
    static let units = app(.units)
    static let checkedUnits = app(.units, check: .leader)
    static let standby = app(isStandby: true)
    static let standbyWithCleanup = app(hasCleanup: true, isStandby: true)
    static let withAddress = app(addresses: ["10.0.0.9"])
    static let addressOnly = app(.nothing, addresses: ["10.0.0.9"])

    /// Returns the settings of a service that may take 2 s to stop, and may fail two checks in a row.
    static func app(
        _ service: GuardPlan.ServiceKind = .command, onExit: ExitPolicy = .resign,
        check: HealthCheckScope? = nil, hasCleanup: Bool = false, isStandby: Bool = false,
        addresses: [String] = []
    ) -> CommandSettings {
        let plan = GuardPlan(
            hasCleanup: hasCleanup, check: check.map { _ in HealthCheckPlan() },
            stopGrace: .seconds(2), service: service, holdsAddress: !addresses.isEmpty)
        var settings = CommandSettings(
            name: "app", exitPolicy: onExit, plan: plan, isStandby: isStandby)
        settings.checkScope = check ?? .leader
        settings.addresses = addresses
        return settings
    }
}
