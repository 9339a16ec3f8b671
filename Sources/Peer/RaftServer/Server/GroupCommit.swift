public import Raft

/// Writes to the disk one change at a time, and holds back the actions that depend on a write.
///
/// Each write includes all changes that have come in the meantime (group commit).
///
/// Only changes of the file `state`, such as a term or a vote, hold actions back: those of their
/// own step and of all later steps. For everything that depends on the log, the algorithm itself
/// waits for `Event.persisted(_:)`. So a disk that stalls while it saves entries costs no
/// heartbeat.
///
/// Urgent actions depend on a lease, and on nothing that is saved, so they never wait.
@usableFromInline
struct GroupCommit<Actions: HeldActions>: Hashable, Sendable {
    /// The changes for the next write, and those that are being written.
    @usableFromInline var gathered: DurableChange?
    @usableFromInline var written: DurableChange?

    /// The changes of the log for which the disk had no room.
    @usableFromInline var postponed: DurableChange?

    /// The steps whose actions wait, in order.
    @usableFromInline var waiting: [ServerOutput<Actions>] = []

    /// How many of them wait for the current write, and not for the next one.
    @usableFromInline var covered = 0

    /// Further steps lose their replies, as on a network, because a disk may hang for days.
    private static var mostWaiting: Int { 1_024 }

    /// Adds the output of a step, and returns the actions to do at once, if any.
    @inlinable
    mutating func take(_ output: ServerOutput<Actions>) -> Actions? {
        if let change = output.durableChange { gather(change) }
        return waiting.isEmpty && !output.holdsActions ? output.actions : hold(output)
    }

    @usableFromInline
    mutating func gather(_ change: DurableChange) {
        gathered = gathered.take()?.followed(by: change) ?? change
    }

    /// Holds the actions of a step back, and returns the urgent ones.
    @usableFromInline
    mutating func hold(_ output: ServerOutput<Actions>) -> Actions? {
        var output = output
        let urgent = output.actions.takeUrgent()
        if waiting.count >= Self.mostWaiting { output.actions.peer.datagrams = [] }
        if output.holdsActions || output.actions != Actions() { waiting.append(output) }
        return urgent
    }

    /// Begins the next write of a change; `nil` if there is none, or while a write is under way.
    ///
    /// After a write that found the disk full, only a term or a vote is worth the next one, unless
    /// `isRetrying`.
    @inlinable
    mutating func beginWrite(isRetrying: Bool = true) -> DurableChange? {
        // A comparison with `nil` would copy each change.
        guard case .none = written else { return nil }
        if case .none = gathered, case .none = postponed { return nil }
        return takeChange(isRetrying)
    }

    @usableFromInline
    mutating func takeChange(_ isRetrying: Bool) -> DurableChange? {
        guard isRetrying || postponed == nil || gathered?.holdsActions == true,
            let change = gathered.map({ postponed?.followed(by: $0) ?? $0 }) ?? postponed
        else { return nil }
        written = change
        gathered = nil
        postponed = nil
        covered = waiting.count
        return change
    }

    /// Ends a write, and returns the actions to do before `Event.persisted(_:)`, in order.
    @inlinable
    mutating func endWrite() -> (actions: [Actions], persisted: DurableChange) {
        guard let change = written else { preconditionFailure("a write is under way") }
        defer {
            written = nil
            covered = 0
        }
        return (waiting.isEmpty ? [] : release(), change)
    }

    /// Takes the actions that wait for no later write.
    @usableFromInline
    mutating func release() -> [Actions] {
        let next = waiting.dropFirst(covered).firstIndex { $0.holdsActions }
        let released = waiting[..<(next ?? waiting.endIndex)]
        waiting.removeFirst(released.count)
        return released.map { $0.actions }
    }

    /// Ends a write like ``endWrite()``, although the disk had no room for the log.
    ///
    /// The next write includes the log again.
    @usableFromInline
    mutating func endWriteWithoutLog() -> (actions: [Actions], persisted: DurableChange) {
        let (actions, change) = endWrite()
        postponed = change.logOnly
        return (actions, change.withoutLog)
    }
}

extension ServerOutput {
    /// Whether its actions depend on the change that it saves.
    @inlinable var holdsActions: Bool { durableChange?.holdsActions == true }
}

extension DurableChange {
    @usableFromInline var holdsActions: Bool { changesStateRecord }
}
