import Raft
import RaftGuard
import RaftService

@testable import RaftSimulation

/// The ways in which users run their service.
///
/// The raw value is the text for a table.
enum ServiceSetup: String, Sendable {
    /// Only the address moves, under `--check-on all`.
    case address
    case addressCheckedOnLeader = "leader's address"
    case unit = "unit, Restart="
    case unitWithoutRestart = "unit"
    case command, standby
    case commandWithOnExitExit = "--on-exit exit"
    case commandWithOnExitRestart = "--on-exit restart"

    /// Returns the settings of a calm cluster with one peer for each of the priorities.
    ///
    /// The election timeout is that of `raftctl init`. Heartbeats are five times rarer, because
    /// simulating them for hours takes most of the time.
    func settings(priorities: [Int], check: HealthCheckPlan = HealthCheckPlan(), seed: UInt64 = 1)
        -> Settings
    {
        var settings = Settings(peers: priorities.count, seed: seed)
        settings.timing = Timing(
            heartbeatInterval: .milliseconds(500),
            electionTimeout: Timing(shortestTimeout: Timing.recommendedTimeout).electionTimeout)
        settings.requireFault(.priority)
        settings.priorities = priorities
        settings.isPreempting = true
        settings.hasGuards = true
        settings.command = command(check: check)
        if self == .unitWithoutRestart { settings.unitRestart.policy = .no }
        return settings
    }

    private var exitPolicy: ExitPolicy {
        switch self {
        case .commandWithOnExitExit: .exit
        case .commandWithOnExitRestart: .restart
        case .address, .addressCheckedOnLeader, .unit, .unitWithoutRestart, .command, .standby:
            .resign
        }
    }

    private func command(check: HealthCheckPlan) -> CommandSettings {
        let service: GuardPlan.ServiceKind =
            switch self {
            case .address, .addressCheckedOnLeader: .nothing
            case .unit, .unitWithoutRestart: .units
            case .command, .standby, .commandWithOnExitExit, .commandWithOnExitRestart: .command
            }
        var command = CommandSettings(
            name: "app", exitPolicy: exitPolicy,
            plan: GuardPlan(check: check, service: service, holdsAddress: service == .nothing),
            isStandby: self == .standby)
        if self == .address { command.checkScope = .all }
        return command
    }
}
