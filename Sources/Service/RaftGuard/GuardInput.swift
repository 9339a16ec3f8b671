package import Raft

/// An event that the guard process passes to ``Guard/handle(_:at:)``.
package enum GuardInput: Hashable, Sendable {
    /// The guard process has started.
    ///
    /// A guard that replaces a failed one may have to run the cleanup that its predecessor did not
    /// finish. The value is the term in which the service last ran, or `nil` if no cleanup is
    /// outstanding.
    case guardStarted(cleaningUpAfter: Term?)

    /// Time has passed.
    ///
    /// The guard needs this input when its ``Guard/deadline`` is reached.
    case clockAdvanced

    /// `raftd` has sent an order.
    case order(GuardOrder)

    /// `raftd` has died, and the guard has read all of its orders.
    case daemonDied

    /// A process was started successfully, which means that its program exists and could be
    /// executed.
    case spawned(GuardTask, process: UInt32)

    /// A process could not be started, for the reason in `errno`.
    case spawnFailed(GuardTask, errno: UInt32)

    /// A process that the guard started has exited, although its descendants may still be running.
    ///
    /// `leavingOthers` is true if the command's main process exited successfully and left other
    /// processes running, as a program does when it puts itself into the background.
    case taskEnded(GuardTask, ProcessEnd, leavingOthers: Bool = false)

    /// The guard has no children left, so no descendant is running in any process group or session.
    ///
    /// This is certain because the guard is a subreaper, which adopts every orphaned descendant.
    case descendantsGone

    /// The kernel did not allow the guard to kill a process.
    case killRefused(process: UInt32, errno: UInt32)

    /// The search for a suspended process (``GuardAction/findSuspendedProcess``) has finished.
    ///
    /// The value is the id of a process that a signal such as SIGSTOP has suspended, or `nil` if
    /// the command has none.
    case suspensionChecked(suspendedProcess: UInt32?)

    /// The floating addresses were added or renewed, as ``GuardAction/holdAddress`` requested.
    ///
    /// `isNew` is true if they have to be announced, because an address was missing before or its
    /// interface has changed.
    case addressHeld(isNew: Bool)

    /// ``GuardAction/holdAddress`` could not add a floating address, for the given reason.
    case addressRefused(String)

    /// A floating address has disappeared, or its interface or network has changed since the last
    /// renewal.
    case addressNeedsRenewal

    /// Something has happened to the systemd units of the service.
    case unit(UnitEvent)
}

/// A kind of process that a guard starts.
package enum GuardTask: Hashable, Sendable, CaseIterable {
    /// The service's command, which runs under a lease or as a standby.
    case command
    /// The health check (`--check-command`).
    case check
    /// The cleanup that runs after the service has ended (`--cleanup`).
    case cleanup
}

/// An action that ``Guard`` asks its process to perform.
package enum GuardAction: Hashable, Sendable {
    /// Start the process of a task for the given term.
    ///
    /// The caller must pass the outcome (``GuardInput/spawned(_:process:)`` or
    /// ``GuardInput/spawnFailed(_:errno:)``) to the guard before any other input.
    case spawn(GuardTask, Term)

    /// Start the command as a standby, which has no lease yet.
    ///
    /// The caller must pass the outcome to the guard before any other input, as for
    /// ``spawn(_:_:)``.
    case spawnStandby(run: UInt64)

    /// Send the stop signal only to the command's main process.
    case terminateMain

    /// Send the stop signal to the command and all of its descendants.
    case terminateAll

    /// Kill the command and all of its descendants that can be found.
    ///
    /// Where searching for descendants is slow, the first attempt may miss processes that have left
    /// the command's process group.
    case killAll

    /// Check whether a signal such as SIGSTOP has suspended any process of the command.
    ///
    /// The caller replies with ``GuardInput/suspensionChecked(suspendedProcess:)``.
    case findSuspendedProcess

    /// Kill the process of one task, together with the processes that it has started.
    case kill(GuardTask)

    /// Add or renew the floating addresses.
    ///
    /// The caller must pass the outcome to the guard before any other input.
    case holdAddress

    /// Announce to the local network, by ARP or neighbour advertisement, that this machine holds
    /// the floating addresses.
    case announceAddress

    /// Remove the floating addresses from this machine.
    case releaseAddress

    /// Perform an action on the systemd units of the service.
    case unit(UnitAction)

    /// Send a report to `raftd`.
    case report(GuardReport)

    /// Send one datagram of the last will to another peer.
    case send([UInt8], to: [UInt8])

    /// Close the guard's copy of `raftd`'s UDP socket, because nothing more will be sent.
    ///
    /// While the copy is open, the kernel cannot tell senders that nobody listens on the port any
    /// longer.
    case closeSocket

    /// Exit the guard process.
    case exit
}
