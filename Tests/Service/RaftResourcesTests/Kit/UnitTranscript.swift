import Raft
import RaftGuard
import RaftPOSIX

@testable import RaftResources

/// Plays steps against a `UnitDriver`, and writes down everything that the driver does.
struct UnitTranscript {
    /// A unit as it looks while it is running.
    struct Unit {
        let settings: Settings
        let processes: [String]

        init(_ settings: Settings, _ processes: String...) {
            self.settings = settings
            self.processes = processes
        }
    }

    enum Step {
        case perform(UnitAction)
        case ask(UnitRequest)
        /// All units get these settings in addition to their own, and these processes instead of
        /// their own.
        case change(String, Settings, processes: [String]? = nil)
        case connectionBreaks
        case guardDies
        case daemonRestarts
    }

    private var lines: [String] = []

    /// Each different sequence of D-Bus calls, which the lines refer to by its number.
    private var callSequences: [[String]] = []
    private var files: Set<String> = []

    /// The D-Bus calls to which the lines refer.
    var calls: String {
        zip(1..., callSequences).flatMap { ["# Calls \($0)"] + $1 + [""] }.joined(separator: "\n")
    }

    /// Returns the lines that were written since the last call.
    mutating func takeText() -> String {
        defer { lines = [] }
        return lines.joined(separator: "\n")
    }

    /// Plays the steps on a new machine, whose units are called `app` and `db`.
    mutating func play(_ steps: [Step], with units: [Unit], title: String) throws {
        var stage = try Stage(units)
        files = []
        lines.append("# \(title)")
        for step in steps {
            let events = try stage.play(step).map(\.summary)
            let effects = try takeCalls(of: stage) + takeFileChanges(of: stage) + stage.takeKills()
            let outcome = (effects + events).joined(separator: "; ")
            lines.append(outcome.isEmpty ? step.summary : "\(step.summary) -> \(outcome)")
        }
        lines.append("")
    }

    private mutating func takeCalls(of stage: Stage) -> [String] {
        let calls = stage.systemd.state.calls.map { call in
            let arguments = call.body.list.flatMap { $0.list.isEmpty ? [$0.text] : $0.texts }
            let words = arguments.filter { !$0.hasPrefix("org.freedesktop") }
            return ([call.path.lastPathComponent, call.member] + words).joined(separator: " ")
        }
        guard !calls.isEmpty else { return [] }
        stage.systemd.state.calls = []
        if !callSequences.contains(calls) { callSequences.append(calls) }
        return ["calls \(callSequences.prefix { $0 != calls }.count + 1)"]
    }

    private mutating func takeFileChanges(of stage: Stage) -> [String] {
        let previous = files
        files = stage.files
        return previous.subtracting(files).sorted().map { "-\($0)" }
            + files.subtracting(previous).sorted().map { "+\($0)" }
    }
}

/// A machine with its units and their current driver.
private struct Stage {
    let systemd: FakeSystemd
    private let machine: FakeMachine
    private let units: [UnitTranscript.Unit]
    private let names: [String]
    private var driver: UnitDriver

    init(_ units: [UnitTranscript.Unit]) throws {
        self.units = units
        names = Array(["app", "db"].prefix(units.count))
        machine = try FakeMachine()
        systemd = try FakeSystemd(on: machine)
        driver = try Self.makeDriver(for: names)
        try change(UnitRig.inactive, processes: [])
    }

    private static func group(of name: String) -> String {
        "/sys/fs/cgroup/system.slice/\(name).service"
    }

    private static func makeDriver(for names: [String]) throws -> UnitDriver {
        let units = try names.map { InstalledUnit(try unitName($0), controlGroup: group(of: $0)) }
        return UnitDriver(units, cluster: "web", id: "2")
    }

    mutating func play(_ step: UnitTranscript.Step) throws -> [UnitEvent] {
        switch step {
        case .perform(let action): return driver.perform(action)
        case .ask(let request): return try driver.ask(request)
        case .change(_, let settings, let processes): try change(settings, processes: processes)
        case .connectionBreaks:
            if driver.descriptor != nil { systemd.hangUp() }
            return driver.receiveEvents()
        case .guardDies: driver = try Self.makeDriver(for: names)
        case .daemonRestarts:
            // This closes the old connection, because the fake systemd serves only one.
            driver = try Self.makeDriver(for: [])
            try machine.shell("rm -rf /run/raft/web")
            let installed = try names.map { try InstalledUnit(unitName($0)) }
            systemd.state.calls = []
            driver = UnitDriver(installed, cluster: "web", id: "2")
            driver.spareRunningContainers()
        }
        return []
    }

    private func change(_ settings: Settings, processes: [String]?) throws {
        for (index, unit) in units.enumerated() {
            let name = names[index]
            let first = FakeMachine.firstProcess + 100 * UInt64(index)
            let running = processes ?? unit.processes
            let main: Settings = ["MainPID": .number(running.isEmpty ? 0 : first)]
            systemd.state.units["\(name).service"] =
                UnitRig.running + main + unit.settings + settings
            for file in ["comm", "stat", "cgroup"] {
                try FileUtilities.remove("/proc/\(first)/\(file)")
            }
            try machine.run(running, in: name, from: first)
        }
    }

    /// The files that the driver has written, each with its contents unless it holds the variables.
    var files: Set<String> {
        let listed = ((try? FileUtilities.names(in: "/run/raft/web")) ?? []).map { "web/\($0)" }
        var found: Set<String> = []
        for path in listed + names.map({ ".\($0).service.daemon" }) {
            guard let text = machine.read("/run/raft/\(path)") else { continue }
            let showsText = !text.isEmpty && !path.hasSuffix(".env")
            found.insert(path.lastPathComponent + (showsText ? "=\(text.debugDescription)" : ""))
        }
        return found
    }

    func takeKills() throws -> [String] {
        try names.compactMap { name in
            let path = "\(Self.group(of: name))/cgroup.kill"
            guard machine.read(path) == "1" else { return nil }
            try FileUtilities.remove(path)
            return "KILLS \(name)"
        }
    }
}

extension UnitTranscript.Step {
    fileprivate var summary: String {
        switch self {
        case .perform(let action): "\(action)"
        case .ask(let request): "\(request)"
        case .change(let description, _, _): "(\(description))"
        case .connectionBreaks: "(the connection breaks)"
        case .guardDies: "(the guard dies, and raftd takes over)"
        case .daemonRestarts: "(a new raftd starts)"
        }
    }
}

extension UnitEvent {
    fileprivate var summary: String {
        guard case .replied(let statuses, isShuttingDown: false) = self else { return "\(self)" }
        return statuses.map(\.summary).joined(separator: "; ")
    }
}

extension UnitStatus {
    /// The state, and every other field that does not have its default value.
    fileprivate var summary: String {
        var shown = self
        shown.processes = nil
        let defaults = Mirror(reflecting: UnitStatus(name, state)).children
        let fields = zip(Mirror(reflecting: shown).children, defaults)
            .filter { "\($0.value)" != "\($1.value)" }
            .map { field, _ in (field.label ?? "") + (field.value is Bool ? "" : "=\(field.value)")
            }
        let contents = processes.map { ["processes=\($0)"] } ?? []
        return ([name, "\(state)"] + fields + contents).joined(separator: " ")
    }
}
