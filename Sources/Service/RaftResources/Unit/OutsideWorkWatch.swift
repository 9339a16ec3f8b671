internal import RaftGuard
internal import RaftPOSIX

/// Finds out, while a unit runs, whether an empty control group would prove that its work has
/// ended.
///
/// Suppose that the unit on peer 1 runs `docker run`, and that the client dies while systemd does
/// not answer. The control group is then empty, but the container runs until systemd gets to the
/// unit's `ExecStop=`. By then it is too late to look for the client, so every sign of work outside
/// the group is remembered until the run ends.
struct OutsideWorkWatch {
    /// The names of the systemd properties that ``recordSettings(_:)`` reads.
    static let properties = ["RemainAfterExit", "ExecStart", "ExecStop", "ExecStopPost"]

    private var remainsAfterExit = false
    private var hasContainerCommand = false
    private var hasStopPostCommand = false
    private var hasDaemon = false
    private var hasSeenWorkOutside = false

    /// Whether the unit may be working although its control group is empty.
    ///
    /// `ExecStopPost=` runs when all processes have ended, so it exists to undo something else.
    ///
    /// A unit with `RemainAfterExit=yes` may have mounted a disk or started a container, and then
    /// exited. An init script has that setting too, but its work is the daemon that it has started.
    var mayHaveWorkOutside: Bool {
        hasSeenWorkOutside || hasContainerCommand || hasStopPostCommand
            || remainsAfterExit && !hasDaemon
    }

    mutating func recordSettings(_ property: (String) -> BusValue) {
        remainsAfterExit = property("RemainAfterExit").number != 0
        hasStopPostCommand = !property("ExecStopPost").list.isEmpty
        var parser = ShellCommandParser()
        let lines = ["ExecStart", "ExecStop"].flatMap { property($0).list.map { $0[1].texts } }
        let commands = lines.flatMap { parser.commands(in: $0) }
        hasContainerCommand = commands.contains { DockerCommand.programs.contains($0.program) }
    }

    /// Looks for signs of work outside `group`, where `unit` is what systemd has last reported.
    mutating func inspect(_ group: ControlGroup, of unit: UnitObservation?) {
        if let unit { hasDaemon = unit.contents.processes == .daemon }
        if group.showsWorkOutside(main: unit?.mainProcess) { hasSeenWorkOutside = true }
    }
}
