package import RaftPOSIX

/// Predicts whether the service's units could start on this machine, without starting them.
///
/// A false alarm would make `raftctl check` fail permanently, so the prediction separates what is
/// certain from what is not. Suppose that `/srv/app` is a unit's working directory, and is missing.
///
/// - If nothing runs before the unit, that is a blocker.
/// - If the unit wants `deploy.service`, which might create the directory, it is a doubt.
/// - If the unit requires `srv.mount`, which is not mounted here, nothing is reported. That is how
///   every correct follower with a shared disk looks.
package struct StartPrediction: Hashable, Sendable {
    /// The reasons why a start is certain to fail, such as `the user app does not exist`.
    package private(set) var blockers: [String] = []

    /// What is missing now, although an earlier command or another unit might still provide it.
    package private(set) var doubts: [String] = []

    /// Examines this machine, which can block if a network disk hangs.
    ///
    /// `ignoringRefusals` limits the prediction to required units, files and accounts, for a caller
    /// that is about to replace the units' gates.
    package init(
        _ units: [GatedUnit], mounts: MountTable = .ofThisMachine,
        accounts: AccountCache = AccountCache(), ignoringRefusals: Bool = false
    ) {
        if !ignoringRefusals { blockers = units.compactMap(\.reasonStartIsRefused) }
        for unit in units where unit.isLoaded {
            let newBlockers = unit.requiredUnits.compactMap(\.blocker)
            blockers += newBlockers.filter { !blockers.contains($0) }
            let newDoubts = unit.requiredUnits.compactMap {
                $0.doubt(aboutStartOf: unit.settings, isOnlyUnit: units.count == 1)
            }
            doubts += newDoubts.filter { !doubts.contains($0) }
        }
        let pendingMounts = units.flatMap(\.settings.mountPoints).filter {
            !mounts.isMountPoint($0)
        }
        for unit in units where unit.isLoaded {
            let checker = RequirementChecker(
                settings: unit.settings, mounts: mounts, pendingMounts: pendingMounts,
                accounts: accounts,
                followsOtherUnits: units.count > 1 || unit.settings.startsOtherPrograms)
            for requirement in unit.startRequirements {
                guard let problem = checker.problem(with: requirement),
                    !blockers.contains(problem), !doubts.contains(problem)
                else { continue }
                if checker.mayStillBeProvided(requirement) {
                    doubts.append(problem)
                } else {
                    blockers.append(problem)
                }
            }
        }
    }
}

/// Compares the requirements of one unit with this machine.
private struct RequirementChecker {
    let settings: UnitSettings
    let mounts: MountTable

    /// The directories at which a disk will be mounted only when the service starts.
    let pendingMounts: [String]
    let accounts: AccountCache

    /// Whether the programs of other units may run before this unit starts.
    let followsOtherUnits: Bool

    /// Returns what is wrong, or `nil` if the requirement is met or cannot be checked.
    func problem(with requirement: StartRequirement) -> String? {
        switch requirement {
        case .account(let account):
            guard accounts.status(of: account) == .missing else { return nil }
            return switch account {
            case .user(let name): "the user \(name) does not exist"
            case .group(let name): "the group \(name) does not exist"
            }
        case .workingDirectory(let path): return problem(withDirectory: path)
        case .homeDirectory(let user):
            guard case .found(let home?) = accounts.status(of: .user(user)) else { return nil }
            return problem(withDirectory: home)
        case .environmentFile(let path): return isMissing(path) ? "\(path) does not exist" : nil
        case .program(let name, let paths, _):
            let candidates = paths.filter { !isMissing($0) }
            if candidates.isEmpty { return "\(name) does not exist" }
            return candidates.allSatisfy(lacksExecutePermission) ? "\(name) is not executable" : nil
        }
    }

    /// Returns whether something that is missing now might exist when the unit needs it.
    func mayStillBeProvided(_ requirement: StartRequirement) -> Bool {
        // A symbolic link can lead from anywhere to a disk that is not mounted yet.
        let mayGetFiles = followsOtherUnits || !pendingMounts.isEmpty
        return switch requirement {
        case .account: followsOtherUnits
        case .workingDirectory, .homeDirectory, .environmentFile: mayGetFiles
        case .program(let name, _, let followsCommand):
            followsCommand || mayGetFiles && !comesOnlyFromPackage(name)
        }
    }

    private func problem(withDirectory path: String) -> String? {
        let isCreated = settings.createdDirectories.contains { $0.isAtOrBelow(path) }
        guard !isCreated, !settings.hasPrivateMount(covering: path), isMissing(path) else {
            return nil
        }
        return "the directory \(path) does not exist"
    }

    private func isMissing(_ path: String) -> Bool {
        canInspect(path) && FileUtilities.isMissing(path)
    }

    private func lacksExecutePermission(_ path: String) -> Bool {
        guard canInspect(path), let file = try? FileOwnership(of: path) else { return false }
        return file.permissions & 0o111 == 0
    }

    /// Returns whether a follower can expect to see the same file at this path as the unit will.
    private func canInspect(_ path: String) -> Bool {
        // `raftd` has private temporary directories, and files appear in /run as units start.
        let changing = ["/run", "/var/run", "/tmp", "/var/tmp"] + pendingMounts
        return !changing.contains(where: path.isAtOrBelow) && !mounts.isAutomounted(path)
    }

    private func comesOnlyFromPackage(_ path: String) -> Bool {
        let isLink = (try? FileOwnership(of: path, followsLink: false))?.kind == .symbolicLink
        return !isLink
            && ["/bin", "/sbin", "/usr/bin", "/usr/sbin"].contains(where: path.isAtOrBelow)
    }
}
