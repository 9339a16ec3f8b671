/// What has been seen of one unit's stop, and whether that shows that the unit's work has ended.
///
/// An empty control group is usually proof enough. But suppose that the unit on peer 1 runs `docker
/// run` under a shell, and `raftd` crashes. The kill empties the group, and the container keeps
/// running. If peer 1 now released its lease, peer 2 would start a second container at once.
struct UnitEndEvidence {
    /// Whether some of the unit's work ran outside its control group when the stop began.
    var hasWorkOutside = false

    /// Whether the unit had finished starting, and was exempt from the kill, so that systemd runs
    /// its `ExecStop=` to the end.
    var mayFinishStopCommands = false

    private var isInactive = false
    private(set) var wasKilled = false
    private var stopCommands = StopCommands.absent

    private enum StopCommands { case absent, unfinished, completed, failed }

    /// Whether the unit was killed, and nothing shows that its work outside the group has ended.
    var mayHaveLeftWork: Bool {
        guard hasWorkOutside, wasKilled else { return false }
        return switch stopCommands {
        case .completed: false
        case .absent, .failed: true
        // systemd forgets how the commands ended as soon as a unit has stopped without a failure.
        case .unfinished: !mayFinishStopCommands
        }
    }

    /// Records a kill, unless it only confirms that a stopped unit has no process left.
    mutating func recordKill(foundProcesses: Bool) {
        if foundProcesses || !isInactive { wasKilled = true }
    }

    /// Records the state of the stopping unit, with its properties `ExecStop` and `Result`.
    mutating func recordStatus(isInactive: Bool, stopCommands commands: BusValue, result: String) {
        self.isInactive = isInactive
        // systemd has killed the unit itself.
        if result == "timeout" {
            wasKilled = true
            mayFinishStopCommands = false
        }
        guard !commands.list.isEmpty, [.absent, .unfinished].contains(stopCommands) else { return }
        let outcomes = commands.list.map(Self.outcome)
        stopCommands = [.failed, .unfinished].first(where: outcomes.contains) ?? .completed
    }

    private static func outcome(of command: BusValue) -> StopCommands {
        let ignoresFailure = command[2].number != 0
        // The code is 1 after an exit, and higher after a signal (`waitid(2)`).
        let code = command[8].number
        let status = command[9].number
        guard code != 0 else { return .unfinished }
        return code == 1 && (status == 0 || ignoresFailure) ? .completed : .failed
    }
}
