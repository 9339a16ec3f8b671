internal import RaftCommandLine
internal import RaftControlKit
internal import RaftResources

// `join` does not refuse such scripts, because a cluster that has one must still be able to replace
// a machine.
extension Installation {
    /// The variables that systemd gives a unit of root, as far as they lead to programs.
    private static let rootEnvironment = [
        "HOME=/root", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    ]

    /// Throws if root would run a check, a hook or a cleanup that another user can replace.
    ///
    /// Call this before the trial of a new check, which runs as root too. `isNew` selects the
    /// options to examine.
    func rejectScriptsThatExposeRoot(
        in service: ServiceDefinition, where isNew: (Flag) -> Bool = { _ in true }
    ) throws {
        let options = service.options
        let scripts = [
            (Flag.checkCommand, options.check), (.onChange, options.onChange),
            (.cleanup, options.cleanup),
        ].compactMap { flag, command in isNew(flag) ? command.map { (flag.name, $0) } : nil }
        guard !scripts.isEmpty, try peerRunsAsRoot(with: service) else { return }
        let directory = try unitProperty("WorkingDirectory").drop { $0 == "!" }
        let variables = try unitProperty("Environment").split(separator: " ").map(String.init)
        for (option, command) in scripts {
            let script = RootScripts(
                [command], directory: directory.hasPrefix("/") ? String(directory) : "/",
                environment: Self.rootEnvironment + variables)
            guard let exposure = script.findExposure() else { continue }
            throw CommandError(
                "\(option) would run \(exposure.file) as root, but \(exposure.weakness.path) "
                    + "\(exposure.weakness.cause), so another user could become root. Let only root "
                    + "change that file and the directories above it. Or run it as the service's "
                    + "user, by putting this before the command: systemd-run -qP --wait --collect "
                    + "--uid=USER")
        }
    }

    private func peerRunsAsRoot(with service: ServiceDefinition) throws -> Bool {
        guard !service.needsRoot else { return true }
        // An administrator's drop-in can choose root too. Ours stops doing so without a unit.
        guard configuredService?.needsRoot != true else { return false }
        return ["", "root", "0"].contains(try unitProperty("User"))
    }
}
