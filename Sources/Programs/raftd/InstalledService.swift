import RaftCommandLine
import RaftPOSIX
import RaftResources

/// The service that the installed unit `raftd@NAME` runs, which a plain `raftd --check` examines.
struct InstalledService {
    let unit: PeerUnit

    /// The service's options, or the reason why `raftd` would reject the unit's arguments.
    let options: Result<ServiceOptions, UsageError>

    /// Looks up the service of the unit that uses the given cluster file.
    ///
    /// The result is `nil` if there is no such unit, or if `arguments` describe a service of their
    /// own. It is also `nil` inside a unit, where systemd sets `STATE_DIRECTORY`. A check in
    /// `ExecStartPre=` must not keep the peer from voting just because its service is broken.
    init?(toCheckWith arguments: ParsedArguments, configurationPath: String) {
        guard arguments.has(.check), !arguments.has(.beforeSetup),
            Environment.inherited["STATE_DIRECTORY"] == nil, arguments.trailingArguments == nil,
            !ServiceOptions.flags.contains(where: arguments.has),
            let unit = RunOptions.unitInstances(forConfiguration: configurationPath)
                .compactMap(PeerUnit.init(instance:)).first
        else { return nil }
        self.unit = unit
        do throws(UsageError) {
            guard case .run(let unitArguments) = try syntax.parse(unit.arguments) else {
                return nil
            }
            options = .success(try ServiceOptions(unitArguments))
        } catch {
            options = .failure(error)
        }
    }
}
