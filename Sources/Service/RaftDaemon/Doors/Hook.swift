internal import RaftPOSIX
internal import RaftServer
internal import RaftService

/// Runs the command of `--on-change`, one process at a time.
struct Hook: ~Copyable {
    let command: String?
    let environment: Environment
    var dropsNetworkRights = false
    var running: ChildProcess?

    /// The running process.
    var process: ProcessID? {
        switch running {
        case .some(let running): running.id
        case nil: nil
        }
    }

    /// Starts the command; returns an input only if nothing was started.
    mutating func run(_ notice: ChangeNotice) -> ServiceInput? {
        guard let command else { return .hookEnded }
        var environment = environment
        for variable in notice.variables { environment[variable.name] = variable.value }
        var launch = Launch.shell(command, environment: environment)
        launch.dropsNetworkRights = dropsNetworkRights
        do throws(SystemError) {
            running = try ChildProcess(launch)
            return nil
        } catch {
            return .hookFailed("\(error)")
        }
    }

    /// Kills the process group of the running command.
    func kill() { _ = running?.sendToGroup(.kill) }

    /// Reaps the command; true if it has ended, even if another part of this process reaped it.
    mutating func reap() -> Bool {
        guard process != nil else { return false }
        do throws(SystemError) {
            guard try running?.reap() != nil else { return false }
        } catch {}
        running = nil
        return true
    }
}
