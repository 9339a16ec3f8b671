import Testing

@testable import RaftGuard

/// A unit whose processes a test sets by hand, together with the value under test.
private struct Unit: UnitFacts {
    enum Process { case server, daemon, client, parentOfOutsider }

    var processes: [Process]
    var traits = UnitTraits()
    var isGateOpen = true
    var isMainAlive = true
    var startProcess: CInt? = 1
    var markers: [UnitMarker: String] = [:]
    var work = UnitWork()

    init(_ state: String, _ processes: [Process], _ traits: WritableKeyPath<UnitTraits, Bool>...) {
        self.processes = processes
        for trait in traits { self.traits[keyPath: trait] = true }
        observe(state)
    }

    var isEmpty: Bool { processes.isEmpty }
    var hasContainerClient: Bool { processes.contains(.client) }
    func has(_ marker: UnitMarker) -> Bool { markers[marker] != nil }
    func text(of marker: UnitMarker) -> String? { markers[marker] }
    func hasOnlyContainerClient(main: CInt?, ignoring: CInt?) -> Bool { processes == [.client] }
    func hasProcess(detachedFrom: CInt) -> Bool { processes.contains(.daemon) }
    func hasEnded(_: CInt) -> Bool { !isMainAlive }

    func showsWorkOutside(main: CInt?) -> Bool {
        hasContainerClient || processes.contains(.parentOfOutsider)
    }

    mutating func apply(_ changes: [MarkerChange]) {
        for change in changes {
            switch change {
            case .write(let marker, let text): markers[marker] = text
            case .remove(let marker): markers[marker] = nil
            }
        }
    }

    /// Lets systemd report a state such as `active running`, or `active running job`.
    mutating func observe(_ state: String) {
        let words = state.split(separator: " ").map(String.init)
        var observation = UnitObservation(
            SystemdUnitState(words[0], words[1], hasJob: words.count > 2), traits)
        observation.mainProcess = 2
        observation.startProcess = startProcess
        observation.inspect(self)
        apply(work.record(observation, given: self))
    }

    mutating func shutGate() {
        apply(work.updateSparingBeforeStop(given: self))
        if work.isStopNew(given: self) { apply(work.beginStop(given: self)) }
        isGateOpen = false
    }

    mutating func kill() {
        shutGate()
        work.recordKill(foundProcesses: !work.isSpared(given: self) && !isEmpty, given: self)
        processes = []
    }

    mutating func reportStopped(_ commands: UnitStopProgress.Commands, hasTimedOut: Bool = false) {
        let state = SystemdUnitState("inactive", "dead")
        let progress = UnitStopProgress(state, commands: commands, hasTimedOut: hasTimedOut)
        apply(work.record(progress, given: self))
    }
}

@Suite("Whether a unit's work has ended")
struct UnitWorkTests {
    private let running = "active running"
    private let exited = "active exited"
    private let container = Unit("active running", [.client], \.hasStopCommand)
    private let wrapped = Unit("active running", [.server, .client], \.hasStopCommand)

    @Test("the three rules answer for each kind of unit")
    func rules() {
        let cases: [(Unit, isSpared: Bool, mayLeaveWork: Bool, isEmptyEnough: Bool)] = [
            (Unit(running, [.server]), false, false, true),
            (Unit(running, [.server], \.hasStopCommand), false, false, true),
            (Unit(running, [.daemon], \.remainsAfterExit), false, false, true),
            (Unit(running, [.server], \.remainsAfterExit), false, false, false),
            (Unit(running, [.server], \.hasStopPostCommand), false, false, false),
            (Unit(running, [.server], \.hasContainerCommand), false, false, false),
            (Unit(running, [.parentOfOutsider]), false, true, false),
            (Unit(running, [.client]), false, true, false),
            (wrapped, false, true, false),
            (container, true, false, false),
            (Unit("activating start job", [.client], \.hasStopCommand), true, true, false),
            (Unit(exited, [], \.remainsAfterExit, \.hasStopCommand), true, false, false),
            (Unit(exited, [], \.remainsAfterExit), true, false, false),
        ]
        for (unit, isSpared, mayLeaveWork, isEmptyEnough) in cases {
            #expect(unit.work.isSpared(given: unit) == isSpared, "\(unit)")

            var killed = unit
            killed.kill()
            killed.reportStopped(unit.traits.hasStopCommand ? .unfinished : .absent)
            #expect(killed.work.mayHaveLeftWork == mayLeaveWork, "\(unit)")

            #expect(unit.work.mayHaveWork(given: unit), "\(unit)")
            var emptied = unit
            emptied.processes = []
            emptied.apply(emptied.work.watchForWorkOutside(given: emptied))
            // The second value is that of `raftd`, after the guard has died.
            for work in [emptied.work, UnitWork()] {
                #expect(work.mayHaveWork(given: emptied) != isEmptyEnough, "\(unit)")
            }
        }
    }

    @Test(
        "a unit is spared for its latest processes, unless they may be its stop or reload commands")
    func sparing() {
        // `nil` means that the earlier decision stays.
        let cases: [(state: String, [Unit.Process], atReply: Bool?, atStop: Bool?)] = [
            (exited, [], true, true), (exited, [.server], false, nil),
            ("active exited job", [], nil, true), (running, [], false, false),
            (running, [.client], true, true), ("active running job", [.client], nil, nil),
            ("activating start job", [.client], true, true),
            ("reloading reload", [.server], nil, nil), ("deactivating stop", [.server], nil, nil),
            ("refreshing mounting", [.server], nil, nil),
        ]
        for (state, processes, atReply, atStop) in cases {
            for wasSpared in [false, true] {
                var unit = Unit(state, [.daemon], \.remainsAfterExit, \.hasStopCommand)
                unit.markers[.spared] = wasSpared ? "" : nil
                unit.processes = processes
                var stopped = unit
                unit.observe(state)
                stopped.shutGate()
                let expected = [atReply, atStop].map { $0 ?? wasSpared }
                #expect(
                    [unit.has(.spared), stopped.has(.spared)] == expected, "\(state) \(processes)")
            }
        }
    }

    @Test("an init script's daemon stays its only work when systemd forgets the start process")
    func forgottenStartProcess() {
        let cases: [(Unit.Process, states: [String], isEmptyEnough: Bool)] = [
            (.daemon, [running], true), (.daemon, ["reloading reload", running], true),
            (.daemon, ["activating start job"], false), (.server, [running], false),
        ]
        for (process, states, isEmptyEnough) in cases {
            var unit = Unit(running, [process], \.remainsAfterExit)
            unit.startProcess = nil
            for state in states { unit.observe(state) }
            unit.processes = []
            #expect(unit.work.mayHaveWork(given: unit) != isEmptyEnough, "\(process) \(states)")
        }
    }

    @Test("no unit becomes spared after its gate is shut")
    func shutGate() {
        var unit = wrapped
        unit.kill()
        unit.processes = [.client]
        unit.observe(running)
        unit.shutGate()
        #expect(!unit.has(.spared))
    }

    @Test("after a kill, only a completed ExecStop= shows that the work outside has ended")
    func stopCommands() {
        let starting = Unit("activating start job", [.client], \.hasStopCommand)
        let cases: [(Unit, [UnitStopProgress.Commands], mayLeaveWork: Bool)] = [
            (wrapped, [.absent], true), (container, [.absent], true),
            (wrapped, [.unfinished], true), (container, [.unfinished], false),
            (wrapped, [.completed, .unfinished], false), (container, [.failed, .unfinished], true),
            (starting, [.unfinished], true),
        ]
        for (original, replies, mayLeaveWork) in cases {
            for guardDies in [false, true] {
                var unit = original
                unit.kill()
                if guardDies { unit.work = UnitWork() }
                unit.kill()
                for reply in replies { unit.reportStopped(reply) }
                #expect(unit.work.mayHaveLeftWork == mayLeaveWork, "\(original) \(replies)")
            }
        }
    }

    @Test("an orderly stop leaves no work, unless systemd or the last kill had to end a process")
    func orderlyStop() {
        let cases: [(Unit, hasTimedOut: Bool, left: [Unit.Process], mayLeaveWork: Bool)] = [
            (wrapped, false, [], false), (wrapped, true, [], true), (container, true, [], true),
            (wrapped, false, [.server], true),
        ]
        for (var unit, hasTimedOut, left, mayLeaveWork) in cases {
            unit.shutGate()
            unit.processes = left
            unit.reportStopped(.unfinished, hasTimedOut: hasTimedOut)
            unit.kill()
            #expect(unit.work.mayHaveLeftWork == mayLeaveWork, "\(unit)")
        }
    }

    @Test("an empty control group is a change only for an active unit that needs a process")
    func lostProcesses() {
        let cases: [(Unit, isMainAlive: Bool, isOutdated: Bool)] = [
            (Unit(running, []), false, true), (Unit("reloading reload", []), false, true),
            (Unit(running, [.server]), true, false), (Unit(running, []), true, false),
            (Unit("activating start", []), false, false), (Unit("inactive dead", []), false, false),
            (Unit(exited, [], \.remainsAfterExit), false, false),
        ]
        for (var unit, isMainAlive, isOutdated) in cases {
            unit.isMainAlive = isMainAlive
            let hasChanged = unit.work.checkForChange(given: unit)
            #expect(hasChanged == isOutdated, "\(unit)")
        }
    }

    @Test("the end of a running unit's main process is noticed, and causes one request to systemd")
    func lostMainProcess() {
        let cases: [(Unit, isLost: Bool)] = [
            (Unit(running, [.server]), true), (Unit(running, [.server], \.remainsAfterExit), false),
            (Unit("reloading reload", [.server]), false),
            (Unit("activating start", [.server]), false),
        ]
        for (var unit, isLost) in cases {
            #expect(!unit.work.hasLostMainProcess(given: unit))
            unit.isMainAlive = false
            let changes = (0..<2).map { _ in unit.work.checkForChange(given: unit) }
            #expect(changes == [isLost, false], "\(unit)")
            #expect(unit.work.hasLostMainProcess(given: unit) == isLost, "\(unit)")
        }
    }
}
