package import Raft

/// Everything that can happen to a guard.
package enum GuardInput: Hashable, Sendable {
    /// The guard's process runs.
    ///
    /// If the previous guard was lost, this one first cleans up after the command of this term.
    case begun(cleaningUpAfter: Term?)

    /// Time has passed; the guard needs this event when its ``Guard/deadline`` is reached.
    case clockAdvanced

    /// The daemon gave an order.
    case order(GuardOrder)

    /// The daemon is dead, and the guard has read all its orders.
    case daemonDied

    /// A process was started: its program exists and could be run.
    case spawned(GuardTask, process: UInt32)

    /// A process could not be started; `errno` has the reason.
    case spawnFailed(GuardTask, errno: UInt32)

    /// A process that the guard started has ended; processes that it started itself may live on.
    ///
    /// `leavingOthers` is true if the command's main process succeeded, and something that it
    /// started still runs. A program that goes into the background looks like this.
    case taskEnded(GuardTask, ProcessEnd, leavingOthers: Bool = false)

    /// No child is left, and therefore no process that a child started, in whatever group or
    /// session.
    ///
    /// This is certain, because the guard becomes the parent of every orphan among them.
    case descendantsGone

    /// The system did not allow the guard to kill a process.
    case killRefused(process: UInt32, errno: UInt32)

    /// The result of ``GuardAction/look``: a process of the command that a signal has stopped;
    /// `nil` if there is none.
    case looked(stopped: UInt32?)

    /// The result of ``GuardAction/holdAddress``: this machine has the address, which it lacked
    /// before if `isNew`.
    case addressHeld(isNew: Bool)

    /// The result of ``GuardAction/holdAddress``: the address cannot be added, for this reason.
    case addressRefused(String)

    /// An address is gone, or its interface or network has changed since the last renewal.
    case addressDisturbed

    case unit(UnitEvent)
}

/// A kind of process that a guard starts.
package enum GuardTask: Hashable, Sendable, CaseIterable {
    /// The command, which runs only under a lease.
    case command
    /// The check of the command's health.
    case check
    /// The clean-up after the command.
    case cleanup
}

/// Everything that a guard can do.
package enum GuardAction: Hashable, Sendable {
    /// Start a process for this term's leadership.
    ///
    /// Report the outcome (``GuardInput/spawned(_:process:)``,
    /// ``GuardInput/spawnFailed(_:errno:)``) before you handle any other event.
    case spawn(GuardTask, Term)

    /// Start the command as a standby, and report the outcome as for ``spawn(_:_:)``.
    case spawnStandby(run: UInt64)

    /// Send the stop signal to the command's main process alone.
    case terminateMain

    /// Send the stop signal to the command and everything that it has started.
    case terminateAll

    /// Kill the command and everything that it has started, as far as it can be found.
    ///
    /// If the search takes long, the first attempt may miss processes that left the command's
    /// group.
    case killAll

    /// Look for a process of the command that a signal has stopped
    /// (``GuardInput/looked(stopped:)``).
    case look

    /// Kill one process that the guard started, with its process group.
    case kill(GuardTask)

    /// Add the floating addresses or renew them, and report the outcome as for ``spawn(_:_:)``.
    case holdAddress

    /// Tell the neighbours that this machine has the floating addresses.
    case announceAddress

    /// Remove the floating addresses.
    case releaseAddress

    case unit(UnitAction)

    /// Send a report to the daemon.
    case report(GuardReport)

    /// Send a datagram of the will.
    case send([UInt8], to: [UInt8])

    /// Close the peer's socket. Nothing else will be sent, and the host may now refuse datagrams to
    /// the dead peer.
    case closeSocket

    /// End the guard's own process.
    case exit
}
