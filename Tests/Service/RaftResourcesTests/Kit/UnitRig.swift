import Raft
import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

/// The guard's driver for the unit `app`, on a ``FakeMachine`` on which the unit's gate is open.
struct UnitRig {
    static let running: Settings = ["ActiveState": "active", "SubState": "running"]
    static let inactive: Settings = ["ActiveState": "inactive", "SubState": "dead"]
    static let stopping: Settings = ["ActiveState": "deactivating", "SubState": "stop"]
    static let oneshot: Settings = ["RemainAfterExit": 1, "SubState": "exited"]

    /// An `ExecStop=` that has not run, or whose outcome systemd has forgotten.
    static let stopCommand: Settings = ["ExecStop": command("stop")]

    let machine: FakeMachine
    let systemd: FakeSystemd
    var driver: UnitDriver

    /// Creates the rig with a unit that is running, unless the settings say otherwise.
    init(_ settings: Settings = [:], processes: [String] = ["server"]) throws {
        machine = try FakeMachine()
        systemd = try FakeSystemd(on: machine, units: ["app.service": Self.running + settings])
        try machine.run(processes)
        driver = try Self.makeDriver()
        try #require(driver.perform(.openGate(Term(7))) == [])
    }

    /// Returns a driver that has seen nothing yet, as that of `raftd` when the guard dies.
    static func makeDriver() throws -> UnitDriver {
        let app = InstalledUnit(try unitName("app"), controlGroup: FakeMachine.group)
        return UnitDriver([app], cluster: "web", id: "2")
    }

    /// Whether the kernel was told to kill the unit's control group.
    var wasKilled: Bool { machine.read("\(FakeMachine.group)/cgroup.kill") == "1" }

    /// Changes some of the unit's properties, and replaces its processes.
    func change(_ settings: Settings, processes: [String]) throws {
        systemd.state.units["app.service"]?.merge(settings) { $1 }
        try machine.run(processes)
    }

    /// Sends a request to systemd, and returns the events that its answer causes.
    @discardableResult
    func ask(_ request: UnitRequest) throws -> [UnitEvent] {
        try driver.ask(request)
    }

    @discardableResult
    func status(_ request: UnitRequest = .queryStatus) throws -> UnitStatus {
        let events = try ask(request)
        guard events.count == 1, case .replied(let statuses, false) = events[0] else {
            throw ResourceError("\(request) caused \(events)")
        }
        return statuses[0]
    }

    /// Lets systemd stop the unit, and returns the outcome of the kill that ends every stop.
    func finishStop() throws -> [UnitEvent] {
        try change(Self.inactive, processes: [])
        try status(.stop(resets: false))
        return driver.perform(.kill)
    }
}

extension UnitDriver {
    /// Sends a request to systemd, and waits for the events that its answer causes.
    func ask(_ request: UnitRequest) throws -> [UnitEvent] {
        let limit = Instant.now + .seconds(15)
        var events = perform(.sendRequest(request))
        while events.isEmpty, let descriptor {
            guard Instant.now < limit else { throw ResourceError("\(request) got no answer") }
            _ = try Poll.wait(for: [descriptor], until: limit)
            events = receiveEvents()
        }
        return events
    }
}
