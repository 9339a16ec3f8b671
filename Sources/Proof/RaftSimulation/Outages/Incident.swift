internal import RaftGuard
internal import RaftService
internal import RaftWire

/// An ordinary event on the leader's machine that interrupts the service once.
enum Incident: CaseIterable {
    case transfer, drain, restart, reboot
    case crashedService, failingCheck
    case killedDaemon, powerCut, cutCable
    /// The machine stands still for longer than its lease, and then goes on.
    case freeze
    /// All followers lose their power.
    case lostMajority
    /// The switch is down, so that the machines reach neither each other nor their clients.
    case cutNetwork
    /// All machines lose their power.
    case blackout
    /// The same happens to machines without a hardware clock, whose time is set after the election.
    ///
    /// Their clocks go on from the moment of the cut, or from an earlier time that they have saved.
    case blackoutWithoutClocks, blackoutWithClocksBehind
    /// The machines boot with clocks that are ahead, as if those kept local time.
    case blackoutWithClocksAhead

    /// The cause that the record must name.
    var cause: Outage.Cause {
        switch self {
        case .transfer: .requested
        case .drain: .drained
        case .restart: .stopped
        case .reboot: .shutdown
        case .crashedService: .failed
        case .failingCheck: .check
        case .killedDaemon: .died
        case .powerCut, .cutCable, .freeze, .blackout: .silent
        case .blackoutWithoutClocks, .blackoutWithClocksBehind, .blackoutWithClocksAhead: .silent
        case .lostMajority, .cutNetwork: .lease
        }
    }

    /// Whether no leader can say when the outage began, so that its length may be an upper bound.
    var silencesLeader: Bool { cause == .died || cause == .silent }

    var isBlackout: Bool { self == .blackout || clockLag != nil }

    /// How long the power is off if the clocks are wrong afterwards.
    static let longBlackout = Duration.seconds(100)

    /// How far the wall clocks are behind after the boot, or `nil` if they are right.
    var clockLag: Duration? {
        switch self {
        case .blackoutWithoutClocks: Self.longBlackout
        case .blackoutWithClocksBehind: Self.longBlackout + .seconds(1_800)
        case .blackoutWithClocksAhead: .seconds(-7_200)
        default: nil
        }
    }

    func isPossible(with settings: Settings) -> Bool {
        // If one of two peers hands over and exits, the lost majority is a second outage.
        let isFailure = self == .crashedService || self == .failingCheck
        if settings.peers == 2, isFailure, settings.command?.exitPolicy == .exit { return false }
        return switch self {
        case .restart, .reboot: settings.peers != 2
        case .freeze, .blackout: true
        case .blackoutWithoutClocks, .blackoutWithClocksBehind, .blackoutWithClocksAhead: true
        case .crashedService: settings.command?.plan.service != .nothing
        case .failingCheck: settings.command?.plan.check != nil
        case .transfer, .drain, .killedDaemon, .powerCut, .lostMajority, .cutNetwork:
            settings.peers > 1
        // With two peers, this is the same as a lost majority.
        case .cutCable: settings.peers > 2
        }
    }
}
