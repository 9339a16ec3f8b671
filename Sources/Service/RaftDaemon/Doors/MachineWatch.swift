internal import RaftPOSIX
internal import Raft
internal import RaftHost
internal import RaftResources
internal import RaftService

/// Tells the server whether this machine could serve at the floating addresses, and has one of them.
struct NetworkWatch {
    private let addresses: [FloatingAddress]
    private let changes: InterfaceWatch?
    private var problem: String?
    private var isPresent = false

    /// Watches nothing.
    init() { (addresses, changes) = ([], nil) }

    init(_ addresses: [FloatingAddress]) throws(SystemError) {
        self.addresses = addresses
        changes = addresses.isEmpty ? nil : try InterfaceWatch()
    }

    /// The descriptor to wait on before ``look()``; `nil` without addresses.
    var descriptor: CInt? { changes?.descriptor }

    /// Looks at the interfaces, and returns the news.
    mutating func look() -> [ServiceInput] {
        changes?.reset()
        let before = self
        problem = addresses.compactMap(\.problem).first
        isPresent = addresses.contains(where: \.isHere)
        return (problem == before.problem ? [] : [.networkChanged(problem: problem)])
            + (isPresent == before.isPresent ? [] : [.addressChanged(isPresent: isPresent)])
    }
}

/// Tells the server whether a unit could start without the lease, as after `systemctl revert`.
struct GateWatch {
    private let paths: [String]
    private var times: [Int?] = []
    private var next = Instant.zero
    private var questions: Jobs<Bool, ServiceInput>

    /// Watches the drop-ins that have their usual names, and a directory that each reload changes.
    init(_ units: [UnitName] = [], cluster: String = "") {
        let gates = units.map { UnitGate($0, cluster: cluster) }
        paths =
            units.isEmpty ? [] : ["/run/systemd"] + gates.map(\.dropInPath).filter(WholeFile.exists)
        // systemd may take seconds to answer.
        questions = Jobs { isRemoved in
            let rules = units.map { try? InstalledUnit($0).rules }
            return .gateChanged(
                isLost: isRemoved || zip(rules, gates).contains { $0?.isHeld(by: $1) == false },
                ungatedUnit: rules.compactMap { $0?.workers(besides: units).first }.first)
        }
    }

    /// Looks five times a second at most; it has no deadline, because only a client needs the result.
    mutating func look(at now: Instant) -> ServiceInput? {
        guard !paths.isEmpty, now >= next else { return nil }
        let before = times
        (next, times) = (now + .milliseconds(200), paths.map(WholeFile.modificationTime))
        return times == before ? questions.next() : questions.start(times.contains(nil))
    }
}

/// Tells systemd that the event loop turns, if the unit has `WatchdogSec=`.
struct SystemdWatchdog {
    /// A small part of the timeout, because a pause may begin just before the next report.
    private let interval = ServiceManager.watchdogTimeout.map { min($0 / 4, .milliseconds(200)) }
    private var next = Instant.zero

    var deadline: Instant? { interval == nil ? nil : next }

    mutating func advance(at now: Instant) {
        guard let interval, now >= next else { return }
        next = now + interval
        ServiceManager.notify("WATCHDOG=1")
    }
}
