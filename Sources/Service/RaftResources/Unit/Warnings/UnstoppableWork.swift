internal import RaftPOSIX

// Finds work that a kill of its unit would not reach, and that nothing else would end.

extension UnitSettings {
    /// Returns why this unit is certain to leave a container running on a former leader, and what
    /// to change, or `nil` if that is not certain.
    package func reasonContainerStays(cleanup: String?) -> String? {
        ContainerAnalysis(of: self, readFile: UnitWarnings.readText).certainDanger(cleanup: cleanup)
    }

    /// Returns whether the unit's commands start a container that would survive a crash of `raftd`.
    package func startsUnstoppableContainer(cleanup: String?) -> Bool {
        ContainerAnalysis(of: self, readFile: UnitWarnings.readText)
            .crashWarning(cleanup: cleanup) != nil
    }
}

extension InstalledUnit {
    /// Returns a warning if a process of the running unit has left the control group.
    ///
    /// A cleanup command is trusted to end such a process.
    package func escapedProcessWarning(cleanup: String?) -> String? {
        guard cleanup == nil else { return nil }
        let group = ControlGroup(path: controlGroup).relocated
        // The unit's commands do not reveal a client that a program such as `podman-compose` starts.
        if group.containsWrappedContainerClient, !settings.startsUnstoppableContainer(cleanup: nil)
        {
            return
                "\(name) runs a container through another program, so the container would survive "
                + "a crash of raftd. Add a --cleanup that removes it"
        }
        guard group.hasChildOutside || hasDaemon(outside: group), !group.containsContainerClient
        else { return nil }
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
