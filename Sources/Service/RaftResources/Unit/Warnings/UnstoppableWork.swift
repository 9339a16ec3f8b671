// Finds work that a kill of its unit would not reach, and that nothing else would end.

extension UnitSettings {
    /// Returns whether the unit's commands start a container that would survive a crash of `raftd`.
    package func startsUnstoppableContainer(cleanup: String?) -> Bool {
        ContainerAnalysis(of: self, readFile: UnitWarnings.readText)
            .crashWarning(cleanup: cleanup) != nil
    }
}

extension InstalledUnit {
    /// Returns a warning if a process of the running unit has left the control group.
    ///
    /// A cleanup command is trusted to end such a process. `ContainerAnalysis` judges containers.
    package func escapedProcessWarning(cleanup: String?) -> String? {
        guard cleanup == nil else { return nil }
        let group = ControlGroup(path: controlGroup).relocated
        guard group.hasChildOutside, !group.containsContainerClient else { return nil }
        return "\(name) has started a process outside its control group, which would survive a "
            + "crash of raftd. Start that process directly, for example with User= instead of su, "
            + "or add a --cleanup that ends it"
    }
}
