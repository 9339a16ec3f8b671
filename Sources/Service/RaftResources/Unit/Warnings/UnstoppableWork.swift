internal import RaftPOSIX

// Finds work that a kill of its unit would not reach, and that nothing else would end.

extension InstalledUnit {
    /// Returns a warning if a process of the running unit has left the control group.
    ///
    /// A cleanup command is trusted to end such a process.
    package func escapedProcessWarning(cleanup: String?) -> String? {
        guard cleanup == nil else { return nil }
        let group = ControlGroup(path: controlGroup).relocated
        if group.containsContainerClient {
            let containers = UnitContainers(of: self, cleanup: nil)
            return containers.hasNamelessClient ? containers.namelessWarning : nil
        }
        guard group.hasChildOutside || hasDaemon(outside: group) else { return nil }
        return "\(name) has started a process outside its control group, which would survive a "
            + "crash of raftd. Start that process directly, for example with User= instead of su, "
            + "or add a --cleanup that ends it"
    }

    /// Returns whether the unit is running, and its `PIDFile=` names a process outside its group.
    private func hasDaemon(outside group: ControlGroup) -> Bool {
        guard FileUtilities.exists(group.path),
            let daemon = ControlGroup.processes(listedIn: settings["PIDFile"].text).first
        else { return false }
        return group.excludes(daemon) && !ContainerClient.isAmong([daemon.name ?? ""])
    }
}
