import Raft
import RaftGuard
import RaftServer
import RaftService
import RaftWire

@testable import RaftSimulation

/// A simulated cluster, and a client that tries its service all the time.
///
/// The machine with index 0 is preferred. At the beginning, the service has worked there for more
/// than a minute.
struct WatchedCluster {
    private var run: SimulatedOperator
    private let setup: ServiceSetup
    private let startDuration: Duration
    private(set) var client: ServiceClient

    var violations: [Violation] { run.cluster.violations }

    /// `startDuration` is how long the service needs until it passes its check.
    init(_ setup: ServiceSetup, priorities: [Int], startDuration: Duration, check: HealthCheckPlan)
    {
        var settings = setup.settings(priorities: priorities, check: check)
        settings.hasSkewedClocks = false
        self.setup = setup
        self.startDuration = startDuration
        run = SimulatedOperator(settings)
        run.startWithoutFaults()
        _ = run.awaitFailback(to: 0)
        run.cluster.run(for: .seconds(69) + check.interval)
        client = ServiceClient(from: run.now)
        repairAll()
    }

    mutating func watch(seconds: Int) { watch(for: .seconds(seconds)) }
    mutating func watch(minutes: Int) { watch(seconds: minutes * 60) }

    /// Makes the service fail at once whenever it runs on these machines.
    mutating func breakService(on machines: Int...) {
        let crash = ServiceDefect.exits(status: 1, after: .milliseconds(10), passesCheck: false)
        for index in machines {
            run.cluster.setDefect(setup == .address ? .failsCheck : crash, at: index)
        }
    }

    mutating func setDefect(_ defect: ServiceDefect, on machines: Int...) {
        for index in machines { run.cluster.setDefect(defect, at: index) }
    }

    mutating func repair(_ machine: Int) {
        run.cluster.setDefect(setup == .address ? nil : .warmsUp(startDuration), at: machine)
    }

    mutating func repairAll() { for index in run.peers.indices { repair(index) } }

    /// Makes the service on the preferred machine fail until it has moved.
    mutating func crashOnce() {
        breakService(on: 0)
        watch(for: .seconds(60)) { $0.leader != 0 }
        repair(0)
    }

    /// Waits for the service on the preferred machine, and takes its program away until it has moved.
    mutating func loseProgramUntilServiceMoves() {
        watch(for: .seconds(120)) { $0.servingMachine == 0 }
        setDefect(.lacksProgram, on: 0)
        watch(for: .seconds(60)) { $0.leader != 0 }
        watch(seconds: 5)
        repair(0)
    }

    mutating func shutDown(_ machine: Int) {
        run.cluster.handle(.systemStateChanged(.stopping), at: machine)
        run.cluster.handle(.signal(.terminate), at: machine)
        watch(for: .seconds(90)) { !$0.peers[machine].isUp }
        powerOff(machine)
    }

    mutating func powerOff(_ machine: Int) { run.cluster.powerOff(machine) }
    mutating func powerOn(_ machine: Int) { run.cluster.startDaemon(machine) }

    mutating func cutLinks(of machine: Int, seconds: Int64) {
        run.applyFaultToLinks(of: machine, \.cutUntil, until: run.now + seconds * 1_000_000)
    }

    mutating func transfer(to machine: Int) {
        guard let leader = run.cluster.leader else { return }
        run.cluster.sendQuery(.transfer(to: NodeID(at: machine)), to: leader)
    }

    private mutating func watch(
        for duration: Duration, until isDone: (SimulatedCluster) -> Bool = { _ in false }
    ) {
        var client = client
        run.cluster.run(within: duration.microseconds) {
            client.tryService(of: $0)
            return isDone($0)
        }
        self.client = client
    }
}

/// What a client has seen of a simulated service.
struct ServiceClient {
    private let beginning: TrueTime
    private var lastTry: TrueTime
    private var wasServed = true

    private(set) var timeWithoutService = Duration.zero
    private(set) var interruptions = 0

    /// How long after the beginning the preferred machine began to serve for good.
    ///
    /// The value is `nil` while that machine does not serve.
    private(set) var timeOfReturn: Duration? = .zero

    fileprivate init(from now: TrueTime) {
        beginning = now
        lastTry = now
    }

    fileprivate mutating func tryService(of cluster: SimulatedCluster) {
        let now = cluster.now
        let machine = cluster.servingMachine
        if !wasServed { timeWithoutService += .microseconds(now - lastTry) }
        if wasServed, machine == nil { interruptions += 1 }
        timeOfReturn = machine == 0 ? timeOfReturn ?? .microseconds(now - beginning) : nil
        wasServed = machine != nil
        lastTry = now
    }
}
