internal import RaftCommandLine
internal import RaftControlKit
internal import RaftResources

// `init` and `update` refuse a health check that would not do what its author expects. `join` does
// not, because a cluster that has such a check must still be able to replace a machine.

extension ValidatedSetup {
    /// Throws if the health check could pass by finding the processes of the peer itself.
    func rejectCheckThatFindsPeer(_ paths: SetupPaths) throws {
        // A witness runs no service, so the check has to come from the shared files.
        let service = files.service
        guard let check = service.options.check else { return }
        let units = service.options.units.map {
            "\($0) \((try? InstalledUnit($0).controlGroup) ?? "")"
        }
        let processes = PeerProcesses(
            check: check, user: service.needsRoot ? "root" : "raft",
            daemon: [execStart.program, "--data-dir", paths.dataDirectory] + service.raftdArguments,
            guard: ["raftd-guard", check] + units + service.options.command)
        guard processes.areFoundByCheck else { return }
        throw CommandError(
            "the health check would pass although the service is down, because its search also "
                + "finds raftd, whose arguments contain the check and the names of the cluster and "
                + "the service. Send a request instead, as with curl -fsS localhost, or use pgrep "
                + "-x with the name of the program")
    }
}

extension ParsedArguments {
    /// Throws if there is more than one `--check-command`, because only the last would run.
    func rejectSecondCheck() throws {
        guard values(.checkCommand).count > 1 else { return }
        throw CommandError(
            "a service has only one --check-command; join the commands with && to run them all")
    }
}
