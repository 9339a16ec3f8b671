/// What can be read about a unit without systemd: its gate, its marker files and its control group.
///
/// ``UnitWork`` asks for each fact when it needs it. A kill repeats every 2 ms, which is too often
/// to gather all facts, and another process may have changed a marker since the last time.
package protocol UnitFacts {
    var isGateOpen: Bool { get }
    func has(_ marker: UnitMarker) -> Bool
    func text(of marker: UnitMarker) -> String?

    /// Whether the control group and its subgroups have no process.
    var isEmpty: Bool { get }

    /// Whether the client of Docker or Podman runs in the control group.
    var hasContainerClient: Bool { get }

    /// Returns whether such a client is all that runs, apart from systemd's `control` process.
    func hasOnlyContainerClient(main: CInt?, ignoring control: CInt?) -> Bool

    /// Returns whether such a client runs, or a process of the unit is in another control group.
    func showsWorkOutside(main: CInt?) -> Bool

    /// Returns whether a process has left the process group of its `starter`, as a daemon does.
    func hasProcess(detachedFrom starter: CInt) -> Bool

    func hasEnded(_ process: CInt) -> Bool
}

/// A file through which the guard, `raftd` and the `ExecStopPost=` of `raftd@NAME` share what they
/// know about a unit.
///
/// These may belong to different releases, so the names and contents of the files must not change.
package enum UnitMarker: Hashable, Sendable {
    /// The unit must not be killed, because only its `ExecStop=` can end its work.
    case spared

    /// The unit had work outside its control group when its stop began.
    case outsideWork

    /// The running unit may have work outside its control group.
    ///
    /// If the guard dies while systemd is silent, `raftd` has no other way to know that.
    case unconfined

    /// The unit has started a daemon, and has not been stopped in order since.
    case daemon
}

/// A change of a marker file that ``UnitWork`` asks its caller to make.
package enum MarkerChange: Hashable, Sendable {
    case write(UnitMarker, text: String = "")
    case remove(UnitMarker)

    /// Returns the change that spares a unit.
    ///
    /// The file is empty once the unit has finished starting. `raftd` needs to know that if the
    /// guard dies, because systemd skips the `ExecStop=` of a unit that is still starting.
    static func spare(isStarting: Bool) -> MarkerChange {
        .write(.spared, text: isStarting ? "starting\n" : "")
    }
}
