internal import RaftPOSIX

/// Something that a machine must have, or systemd fails to start a unit.
enum StartRequirement: Hashable {
    case account(Account)
    case workingDirectory(String)

    /// The home directory of this user, for `WorkingDirectory=~`.
    case homeDirectory(user: String)
    case environmentFile(String)

    /// A program, which must exist at one of `paths`.
    ///
    /// Only a program can come from an earlier command of the same unit, because the first command
    /// already needs the accounts, the directory and the environment files.
    case program(String, paths: [String], followsCommand: Bool)
}

extension GatedUnit {
    /// What the unit needs from this machine, without anything that is optional or that systemd
    /// provides.
    var startRequirements: [StartRequirement] {
        requiredAccounts + requiredDirectories + requiredEnvironmentFiles + requiredPrograms
    }

    private var hasDynamicUser: Bool { settings["DynamicUser"].number != 0 }

    private var requiredAccounts: [StartRequirement] {
        // A numeric id can work without an account.
        func isName(_ text: String) -> Bool { !text.isEmpty && UInt32(text) == nil }
        let users = hasDynamicUser ? [] : [settings["User"].text]
        let groups =
            (hasDynamicUser ? [] : [settings["Group"].text]) + settings["SupplementaryGroups"].texts
        let accounts =
            users.filter(isName).map(Account.user) + groups.filter(isName).map(Account.group)
        return accounts.map(StartRequirement.account)
    }

    private var requiredDirectories: [StartRequirement] {
        let directory = settings["WorkingDirectory"].text
        if directory == "~", !hasDynamicUser {
            return [.homeDirectory(user: settings["User"].text)]
        }
        // An optional directory begins with `!`.
        return directory.hasPrefix("/") ? [.workingDirectory(directory)] : []
    }

    private var requiredEnvironmentFiles: [StartRequirement] {
        settings["EnvironmentFiles"].list.filter { $0[1].number == 0 }.map { $0[0].text }
            .filter { !$0.contains(where: "*?[".contains) }.map(StartRequirement.environmentFile)
    }

    private var requiredPrograms: [StartRequirement] {
        let commands = ["ExecCondition", "ExecStartPre", "ExecStart", "ExecStartPost"]
            .flatMap { settings[$0].list }.filter { !gate.isOwnExecCondition($0[1].texts) }
        return commands.enumerated().compactMap { index, command in
            let name = command[0].text
            let paths = possiblePaths(ofProgram: name)
            let ignoresFailure = command[2].number != 0
            guard !ignoresFailure, !paths.contains(where: settings.hasPrivateMount) else {
                return nil
            }
            return .program(name, paths: paths, followsCommand: index > 0)
        }
    }

    private func possiblePaths(ofProgram name: String) -> [String] {
        guard !name.hasPrefix("/") else { return [name] }
        let own = settings["ExecSearchPath"].texts
        let usual = UnitSettings.defaultSearchPath.split(separator: ":").map(String.init)
        return (own.isEmpty ? usual : own).map(name.resolved)
    }
}
