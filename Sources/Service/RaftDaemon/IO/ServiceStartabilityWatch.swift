internal import Raft
internal import RaftHost
internal import RaftPOSIX
internal import RaftResources
internal import RaftService
internal import RaftWire

/// Periodically checks whether this machine could start the user's service.
///
/// A follower never starts the service. Without this watch, a removed package or a masked unit
/// would be noticed only at the next failover.
///
/// For a systemd unit, the watch also checks its gate, the drop-in that keeps the unit from
/// starting without the leader's lease. The checks run on a separate thread, because systemd may
/// take seconds to answer and a network disk may hang.
struct ServiceStartabilityWatch {
    /// The doubts that the server has seen disproved, which the next inspection saves.
    var disprovedDoubts: [String] = []

    private var inspector: ServiceInspector?
    private var isInspecting = false
    private var nextInspection = Instant.zero
    private var jobs = BackgroundJobs<ServiceInspector, ServiceInspector> { $0.runInspection() }

    private static let interval = Duration.milliseconds(500)

    /// Creates an inactive watch, for a peer without a service.
    init() {}

    /// Creates a watch that checks the service's command or units, and the peer's scripts.
    init(_ options: DaemonOptions, cluster: String) {
        inspector = ServiceInspector(options, cluster: cluster)
    }

    /// Periodically checks in the background whether the service could start, and returns the
    /// result when it changes.
    ///
    /// The watch needs no deadline, because heartbeats and clients wake the event loop often
    /// enough.
    mutating func advance(at now: Instant) -> ServiceInput? {
        guard var previous = inspector else { return nil }
        var finished: ServiceInspector?
        if isInspecting {
            finished = jobs.nextResult()
        } else if now >= nextInspection {
            isInspecting = true
            previous.doubtsToSave = disprovedDoubts
            finished = jobs.start(previous)
        }
        guard let finished else { return nil }
        inspector = finished
        isInspecting = false
        nextInspection = now + Self.interval
        return finished.result == previous.result ? nil : finished.result.map { .inspected($0) }
    }
}

/// Checks whether the service could start, and caches systemd's replies until the unit files
/// change.
private struct ServiceInspector: Sendable {
    private let program: String?
    private let installedUnits: [InstalledUnit]
    private let cleanup: String?
    private let unitNames: [UnitName]
    private let cluster: String

    /// The paths of the systemd drop-ins that keep the units from starting without the leader's
    /// lease.
    ///
    /// The list has only the files that existed when the peer started, so that their removal can be
    /// detected.
    private let dropIns: [String]

    private var units: [GatedUnit] = []
    private var leavesContainer = false
    private let processes: PeerProcesses?
    private var checkFindsPeer = false
    private let rootScripts: RootScripts?
    private var exposedScript: String?
    private let accounts = AccountCache()
    private var disproved: DisprovedDoubtsFile
    var doubtsToSave: [String] = []

    /// The modification times of the unit directories and drop-ins, as of the last query to
    /// systemd.
    ///
    /// As long as they stay the same, the cached `units` are reused.
    private var modificationTimes: [Duration?] = []

    /// When to ask systemd again about a required device or mount, which changes no unit file.
    private var nextQuery = Instant.zero

    /// When to read scripts, Compose files and containers again, of whose changes systemd knows nothing.
    private var nextReading = Instant.zero

    private(set) var result: ServiceInspection?

    /// The systemd directories that are watched for changes to unit files.
    ///
    /// A change invalidates the cached replies from systemd.
    ///
    /// Every `systemctl daemon-reload` modifies `/run/systemd`. The other directories are needed
    /// because systemd rereads the files of a stopped unit even without a reload.
    private static let unitDirectories = [
        "/run/systemd", "/run/systemd/system", "/etc/systemd/system", "/lib/systemd/system",
        "/usr/local/lib/systemd/system",
    ]

    /// Returns `nil` if there is nothing to inspect.
    init?(_ options: DaemonOptions, cluster: String) {
        // Checking a path under an automount would mount a disk that the leader may be using.
        program = options.guardOptions.command.first.flatMap {
            MountTable.ofThisMachine.isAutomounted($0) ? nil : $0
        }
        installedUnits = options.guardOptions.units
        processes = options.processesSeenByCheck
        rootScripts = options.rootScripts
        if program == nil, installedUnits.isEmpty, processes == nil, rootScripts == nil {
            return nil
        }
        self.cluster = cluster
        cleanup = options.guardOptions.cleanup
        unitNames = installedUnits.map(\.name)
        disproved = DisprovedDoubtsFile(in: options.directory)
        dropIns = unitNames.map { UnitGate($0, cluster: cluster).dropInPath }.filter(
            FileUtilities.exists)
    }

    /// Runs one inspection, and returns a copy of this inspector that contains the result.
    func runInspection() -> ServiceInspector {
        var next = self
        if !unitNames.isEmpty {
            next.disproved.add(doubtsToSave)
            next.rereadUnitsIfChanged()
        }
        next.rereadScriptsIfDue()
        var result =
            unitNames.isEmpty
            ? ServiceInspection(
                startBlocker: program.flatMap { LaunchConfiguration.launchProblem(ofProgram: $0) })
            : next.inspectionOfUnits
        result.checkFindsPeer = next.checkFindsPeer
        result.pathThatExposesRoot = result.pathThatExposesRoot ?? next.exposedScript
        next.result = result
        return next
    }

    private mutating func rereadUnitsIfChanged() {
        let times = (Self.unitDirectories + dropIns).map(FileUtilities.modificationTime)
        let isQueryDue = units.contains(where: \.canChangeAtRunTime) && Instant.now >= nextQuery
        guard times != modificationTimes || isQueryDue else { return }
        // If systemd does not reply, the next inspection tries again.
        guard let currentUnits = try? unitNames.map({ try GatedUnit($0, cluster: cluster) }) else {
            return
        }
        units = currentUnits
        modificationTimes = times
        nextQuery = Instant.now + .seconds(5)
        nextReading = .zero
    }

    private mutating func rereadScriptsIfDue() {
        guard Instant.now >= nextReading else { return }
        leavesContainer = zip(installedUnits, units).contains {
            UnitContainers(of: $0, $1.settings, cleanup: cleanup).reasonToRefuse(
                mayStartPrograms: false)
                != nil
        }
        checkFindsPeer = processes?.areFoundByCheck == true
        exposedScript = rootScripts?.findExposure()?.weakness.file
        nextReading = Instant.now + .seconds(5)
    }

    private var inspectionOfUnits: ServiceInspection {
        let prediction = StartPrediction(units, accounts: accounts)
        var inspection = ServiceInspection(startBlocker: prediction.blockers.first)
        inspection.startDoubts = prediction.doubts.filter { !disproved.doubts.contains($0) }
        // A unit that systemd cannot load cannot start, with or without a gate.
        let loaded = units.filter(\.isLoaded)
        let isFound: [UnitWarning: Bool] = [
            .lacksGate: !dropIns.allSatisfy(FileUtilities.exists)
                || loaded.contains { !$0.settings.canStartBeBlocked(by: $0.gate) },
            .unstoppableWork: installedUnits.contains {
                $0.escapedProcessWarning(cleanup: cleanup) != nil
            },
            .leavesContainer: leavesContainer,
            .outdatedGate: loaded.contains(where: \.hasOutdatedGate),
        ]
        inspection.unitWarnings = Set(isFound.filter(\.value).keys)
        inspection.ungatedUnit =
            loaded.flatMap { $0.settings.workersBehindUmbrellaUnit(excluding: unitNames) }.first
        inspection.pathThatExposesRoot = loaded.compactMap(\.pathThatExposesRoot).first
        if !loaded.isEmpty, loaded.count == unitNames.count {
            inspection.longestStop = loaded.map(\.settings.longestStop).reduce(.zero, +)
        }
        return inspection
    }
}
