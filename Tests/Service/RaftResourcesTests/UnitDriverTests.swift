import Raft
import RaftGuard
import RaftPOSIX
import Testing

@testable import RaftResources

@Suite(
    "How the guard's requests reach systemd, and what the guard learns",
    .needsRight(to: .createNamespaces))
struct UnitDriverTests {
    @Test(
        "a unit's gate and variables exist from its start to its stop, and systemd gets each order")
    func lifecycle() async {
        await #expect(processExitsWith: .success) { try Self.checkLifecycle() }
    }

    private static func checkLifecycle() throws {
        let rig = try UnitRig(["TriggeredBy": ["app.socket"]], processes: ["su", "a@user.slice"])
        rig.systemd.state.units["app.socket"] = ["ActiveState": "failed"]
        func files() throws -> [String] { try FileUtilities.names(in: "/run/raft/web").sorted() }
        let variables = rig.machine.read("/run/raft/web/app.service.env")
        #expect(variables == "RAFT_CLUSTER=\"web\"\nRAFT_ID=2\nRAFT_TERM=7\n")
        #expect(try files() == ["app.service.env", "app.service.gate"])

        let reset = "ResetFailedUnit app.service"
        let repair = ["ResetFailedUnit app.socket", "StartUnit app.socket replace"]
        let cases: [(UnitRequest, [String])] = [
            (.start, repair + [reset, "StartUnit app.service replace"]), (.queryStatus, []),
            (.stop(resets: false), ["StopUnit app.service replace"]),
            (.queryStopProgress(resets: true), [reset]),
            (
                .stopIgnoringOrder(["app.service"], resets: true),
                ["StopUnit app.service ignore-dependencies", reset]
            ),
        ]
        for (request, orders) in cases {
            rig.systemd.state.orders = []
            try rig.status(request)
            #expect(rig.systemd.state.orders == orders)
        }

        _ = rig.driver.perform(.shutGate)
        #expect(
            try files() == ["app.service.env", "app.service.outside", "app.service.unconfined"])
        #expect(try UnitRig.makeDriver().wereAbandoned)
        try rig.status()
        _ = rig.driver.perform(.finish)
        #expect(try files() == [] && !rig.driver.wereAbandoned && rig.driver.descriptor == nil)

        // The next kill owes nothing to this run, which had a process outside the group.
        try rig.machine.run([])
        #expect(rig.driver.perform(.kill) == [.killed(isEmpty: true)])
    }

    @Test("a stop that waits for raftd's own stop is reported, with the units that stop first")
    func deadlock() async {
        await #expect(processExitsWith: .success) {
            let rig = try UnitRig(["Before": ["proxy.service"]])
            rig.systemd.state.units["self"] = ["Id": "peer.service"]
            for other in ["peer.service", "proxy.service"] {
                rig.systemd.state.jobs = [
                    [1, "app.service", "stop", "waiting"], [2, .text(other), "stop", "running"],
                ]
                var expected = UnitStatus("app.service", .active, hasJob: true)
                expected.hasStopJob = true
                expected.isStopRequested = true
                expected.stopsAfter = ["proxy.service"]
                expected.isStopDeadlocked = other == "peer.service"
                #expect(try rig.status(.stop(resets: false)) == expected)
            }
        }
    }

    @Test("a daemon that systemd does not watch is noticed, and remembered until an orderly stop")
    func daemon() async {
        await #expect(processExitsWith: .success) { try Self.checkDaemon() }
    }

    private static func checkDaemon() throws {
        func forking(startedBy starter: CInt) -> Settings {
            let start: BusValue = [[0, 0, 0, 0, 0, 0, 0, .number(UInt64(starter))]]
            return ["Type": "forking", "RemainAfterExit": 1, "ExecStart": start]
        }
        let detached = forking(startedBy: CInt(FakeMachine.firstProcess))
        let attached = forking(startedBy: ProcessID.current.group?.rawValue ?? 0)
        let daemon = [FakeMachine.nameless]
        let cases: [(Settings, [String], UnitStatus.ProcessSummary?, needsInspection: Bool)] = [
            (detached, daemon, .daemon, true), (attached, daemon, .other, true),
            (detached, [FakeMachine.vanished], .other, true), (detached, [], .empty, true),
            (detached + ["SubState": "start"], daemon, .other, true),
            (detached + UnitRig.inactive, [], nil, false),
            (UnitRig.stopCommand, daemon, nil, true), ([:], daemon, nil, true),
        ]
        for (settings, processes, summary, needsInspection) in cases {
            let rig = try UnitRig(settings, processes: processes)
            let status = try rig.status()
            #expect(status.processes == summary && status.needsInspection == needsInspection)
            #expect(try !status.hadDaemon && rig.status().hadDaemon == (summary == .daemon))
        }

        for (action, isOwnRun) in [(UnitAction.shutGate, true), (.kill, true), (.shutGate, false)] {
            var rig = try UnitRig(detached, processes: daemon)
            try rig.status()
            let before = rig.driver.perform(.inspectControlGroups)
            try rig.machine.run([])
            #expect(before == [] && rig.driver.perform(.inspectControlGroups) == [.changed])
            if !isOwnRun { rig.driver = try UnitRig.makeDriver() }
            for action in [action, .finish, .shutGate, .finish] { _ = rig.driver.perform(action) }
            #expect(rig.driver.perform(.inspectControlGroups) == [])
            #expect(try rig.status().hadDaemon == (action == .kill || !isOwnRun))
        }
    }

    @Test("the guard hears of a changed unit, a refused start, a shutdown and a lost connection")
    func events() async {
        await #expect(processExitsWith: .success) { try Self.checkEvents() }
    }

    private static func checkEvents() throws {
        let rig = try UnitRig()
        let status = try rig.status()
        let signals: [(name: String, unit: String, [UnitEvent])] = [
            ("PropertiesChanged", "app", [.changed]), ("PropertiesChanged", "db", []),
            ("JobRemoved", "db", [.changed]),
        ]
        for (name, unit, events) in signals {
            rig.systemd.emit(name, from: try unitName(unit).objectPath)
            #expect(rig.driver.receiveEvents() == events)
        }

        rig.systemd.state.errors = [
            "StartUnit": "Unit is masked.", "ResetFailedUnit": "Not loaded.",
        ]
        #expect(try rig.ask(.start) == [.refused("Unit is masked."), .replied([status])])
        rig.systemd.state.manager["SystemState"] = "stopping"
        #expect(try rig.ask(.start) == [.replied([status], isShuttingDown: true)])

        rig.systemd.hangUp()
        #expect(rig.driver.receiveEvents() == [.disconnected] && rig.driver.descriptor == nil)
        let faults: [(inout FakeSystemd.State) -> Void] = [
            { $0.errors = ["ListUnitsByNames": "Reloading."] },
            {
                $0.errors = [:]
                $0.greeting = "REJECTED\r\n"
            },
            { _ in try? FileUtilities.remove(SystemdConnection.path) },
        ]
        for fault in faults {
            fault(&rig.systemd.state)
            #expect(try rig.ask(.queryStatus) == [.disconnected] && rig.driver.descriptor == nil)
        }

        try rig.machine.shell("rm -r /run/raft; touch /run/raft")
        let refusal = rig.driver.perform(.openGate(Term(8)))
        #expect("\(refusal)".contains("/run/raft/web"))
    }
}
