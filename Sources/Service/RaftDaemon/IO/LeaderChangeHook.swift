internal import RaftGuard
internal import RaftPOSIX
internal import RaftServer
internal import RaftService

/// Runs the user's `--on-change` command when the leader changes, one process at a time.
struct LeaderChangeHook: ~Copyable {
    let command: String?
    let environment: Environment
    var dropsNetworkRights = false
    var running: ChildProcess?

    /// The process id of the running hook, or `nil` if the hook is not running.
    var process: ProcessID? {
        switch running {
        case .some(let running): running.id
        case nil: nil
        }
    }

    /// Starts the hook, with the details of the leader change in its environment.
    ///
    /// - Returns: `nil` if the hook has started. Otherwise, the input that tells the server not to
    ///   wait for the hook.
    mutating func run(_ event: LeaderChangeEvent) -> ServiceInput? {
        guard let command else { return .hookEnded }
        var environment = environment
        for variable in event.environmentVariables { environment[variable.name] = variable.value }
        var launch = LaunchConfiguration.forShellCommand(command, environment: environment)
        launch.dropsNetworkRights = dropsNetworkRights
        do throws(SystemError) {
            running = try ChildProcess(launch)
            return nil
        } catch {
            return .hookFailed("\(error)")
        }
    }

    /// Kills the hook's process group, if the hook is running.
    func kill() { _ = running?.sendToGroup(.kill) }

    /// Reaps the hook's process, and returns how it has ended, or `nil` if it has not.
    ///
    /// If other code in `raftd` has already reaped the process, its status is lost, and the hook
    /// counts as successful.
    mutating func reap() -> ServiceInput? {
        guard process != nil else { return nil }
        var input = ServiceInput.hookEnded
        do throws(SystemError) {
            guard let exit = try running?.reap() else { return nil }
            if exit != .status(0) { input = .hookEndedWithError(ProcessEnd(exit)) }
        } catch {}
        running = nil
        return input
    }
}
