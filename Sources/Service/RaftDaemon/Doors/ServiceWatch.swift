internal import Raft
internal import RaftHost
internal import RaftPOSIX
internal import RaftResources
internal import RaftService

/// Tells the server whether this machine could start the service, and whether its gates are intact.
///
/// A follower never starts the service, so without this watch, a removed package or a masked unit
/// would show only at the next failover. The work happens on a thread of its own, because systemd
/// may take seconds to answer and a network disk may hang.
struct ServiceWatch {
    private var inspector: Inspector?
    private var isInspecting = false
    private var nextInspection = Instant.zero
    private var jobs = Jobs<Inspector, Inspector> { $0.inspected() }

    private static let interval = Duration.milliseconds(500)

    /// Watches nothing.
    init() {}

    /// Watches the program of a command, or else the units.
    init(program: String?, units: [UnitName], cluster: String) {
        if let program, Automounts.ofThisMachine.contains(program) { return }
        guard program != nil || !units.isEmpty else { return }
        inspector = Inspector(program: program, units: units, cluster: cluster)
    }

    /// Starts an inspection if one is due, and returns a result that differs from the last one.
    ///
    /// The watch has no deadline, because heartbeats and clients wake the loop often enough.
    mutating func advance(at now: Instant) -> ServiceInput? {
        guard let previous = inspector else { return nil }
        var finished: Inspector?
        if isInspecting {
            finished = jobs.next()
        } else if now >= nextInspection {
            isInspecting = true
            finished = jobs.start(previous)
        }
        guard let finished else { return nil }
        inspector = finished
        isInspecting = false
        nextInspection = now + Self.interval
        return finished.result == previous.result ? nil : finished.result.map { .inspected($0) }
    }
}

/// Inspects the service, and remembers systemd's answers until the unit files change.
private struct Inspector: Sendable {
    private let program: String?
    private let names: [UnitName]
    private let cluster: String

    /// The gates' drop-ins that had their usual names when the peer started.
    private let dropIns: [String]

    private var units: [GatedUnit] = []

    /// When the unit files had last changed at the time that ``units`` was read.
    private var modificationTimes: [Int?] = []

    private(set) var result: ServiceInspection?

    /// The directories whose change makes systemd's answers stale.
    ///
    /// Each `systemctl daemon-reload` changes the first one. systemd also reads a stopped unit from
    /// the others without a reload.
    private static let unitDirectories = [
        "/run/systemd", "/run/systemd/system", "/etc/systemd/system", "/lib/systemd/system",
        "/usr/local/lib/systemd/system",
    ]

    init(program: String?, units: [UnitName], cluster: String) {
        self.program = program
        self.cluster = cluster
        names = units
        dropIns = units.map { UnitGate($0, cluster: cluster).dropInPath }.filter(WholeFile.exists)
    }

    func inspected() -> Inspector {
        var next = self
        if let program {
            next.result = ServiceInspection(obstacle: Launch.problem(ofProgram: program))
        } else {
            next.readChangedUnits()
            next.result = next.inspectionOfUnits
        }
        return next
    }

    private mutating func readChangedUnits() {
        let times = (Self.unitDirectories + dropIns).map(WholeFile.modificationTime)
        guard times != modificationTimes else { return }
        // If systemd does not answer, the next inspection asks again.
        guard let answers = try? names.map({ try GatedUnit($0, cluster: cluster) }) else { return }
        units = answers
        modificationTimes = times
    }

    private var inspectionOfUnits: ServiceInspection {
        let obstacles = units.compactMap { $0.obstacleToStart(isAlone: names.count == 1) }
        var inspection = ServiceInspection(obstacle: obstacles.first)
        // A unit that systemd cannot load cannot start, with or without a gate.
        let loaded = units.filter(\.isLoaded)
        let isDropInRemoved = !dropIns.allSatisfy(WholeFile.exists)
        inspection.lacksGate = isDropInRemoved || loaded.contains { !$0.rules.isHeld(by: $0.gate) }
        inspection.ungatedUnit = loaded.flatMap { $0.rules.workers(besides: names) }.first
        inspection.hasOutdatedGate = loaded.contains(where: \.hasOutdatedGate)
        inspection.pathThatExposesRoot = loaded.compactMap(\.pathThatExposesRoot).first
        if !loaded.isEmpty, loaded.count == names.count {
            inspection.longestStop = loaded.map(\.rules.longestStop).reduce(.zero, +)
        }
        return inspection
    }
}
