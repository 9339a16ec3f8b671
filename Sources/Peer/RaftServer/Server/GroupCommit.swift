public import Raft

/// Batches changes into one disk write at a time, and holds back the actions that depend on a write
/// until it has finished.
///
/// Each write includes all changes that have accumulated since the previous write began.
///
/// Only a change to the file `state`, such as a new term or a vote, holds actions back. It holds
/// those of its own step and of all later steps. Log entries hold nothing back, because the Raft
/// node itself waits for `Event.persisted(_:)` before it relies on them. A disk that stalls while
/// saving entries therefore delays no heartbeat. Urgent actions depend only on a lease, so they
/// never wait.
///
/// Suppose that peer 2 is saving entries 11 to 20 when peer 1 asks for its vote in term 5:
///
/// 1. Peer 2 grants the vote. The vote goes into `pendingChange`, and the reply into `heldOutputs`.
/// 2. The write of the entries ends. It did not include the vote, so the reply stays.
/// 3. The next write saves the term and the vote. When it ends, the reply is released.
///
/// If the reply left any earlier, peer 2 could crash, restart without its vote, and vote for peer 3
/// in term 5. Peers 1 and 3 would each have two of three votes, and both would lead term 5.
@usableFromInline
struct GroupCommit<Actions: DeferrableActions>: Hashable, Sendable {
    /// The changes that have accumulated for the next write, merged into one.
    @usableFromInline var pendingChange: DurableChange?
    /// The change that is being written.
    ///
    /// The value is `nil` if no write is in progress.
    @usableFromInline var changeInFlight: DurableChange?

    /// The changes to the log that could not be saved because the disk was full.
    @usableFromInline var postponedLogChange: DurableChange?

    /// The outputs of the steps whose actions are being held back, oldest first.
    @usableFromInline var heldOutputs: [ServerOutput<Actions>] = []

    /// The number of held outputs that wait for the current write rather than for a later one.
    @usableFromInline var coveredOutputCount = 0

    /// The number of held outputs above which further replies are dropped.
    ///
    /// A disk can hang for days, and the replies would otherwise fill the memory. To their
    /// receivers, this looks like packet loss.
    private static var heldOutputLimit: Int { 1_024 }

    /// Adds the output of a step, and returns the actions that may be performed at once, if any.
    @inlinable
    mutating func submit(_ output: ServerOutput<Actions>) -> Actions? {
        if let change = output.durableChange { addToPendingChange(change) }
        return heldOutputs.isEmpty && !output.holdsActions
            ? output.actions : holdBackActions(of: output)
    }

    @usableFromInline
    mutating func addToPendingChange(_ change: DurableChange) {
        pendingChange = pendingChange.take()?.followed(by: change) ?? change
    }

    /// Holds back the actions of a step, except for the urgent ones, which it returns.
    @usableFromInline
    mutating func holdBackActions(of output: ServerOutput<Actions>) -> Actions? {
        var output = output
        let urgent = output.actions.takeUrgentActions()
        if heldOutputs.count >= Self.heldOutputLimit { output.actions.peer.datagrams = [] }
        if output.holdsActions || output.actions != Actions() { heldOutputs.append(output) }
        return urgent
    }

    /// Begins the next write, and returns the change to save.
    ///
    /// Returns `nil` if there is nothing to save, or if a write is already in progress.
    ///
    /// If the last write found the disk full, changes to the log wait until `isRetrying` is true. A
    /// change to the file `state`, such as a term or a vote, still starts a write at once.
    @inlinable
    mutating func beginWrite(isRetrying: Bool = true) -> DurableChange? {
        // Pattern matching avoids the copy of each change that a comparison with `nil` would make.
        guard case .none = changeInFlight else { return nil }
        if case .none = pendingChange, case .none = postponedLogChange { return nil }
        return takeNextChange(isRetrying)
    }

    @usableFromInline
    mutating func takeNextChange(_ isRetrying: Bool) -> DurableChange? {
        guard isRetrying || postponedLogChange == nil || pendingChange?.holdsActions == true,
            let change = pendingChange.map({ postponedLogChange?.followed(by: $0) ?? $0 })
                ?? postponedLogChange
        else { return nil }
        changeInFlight = change
        pendingChange = nil
        postponedLogChange = nil
        coveredOutputCount = heldOutputs.count
        return change
    }

    /// Ends the current write, and returns the saved change and the actions that were waiting for
    /// it.
    ///
    /// The caller must perform the actions in order, before it delivers `Event.persisted(_:)`.
    @inlinable
    mutating func endWrite() -> (actions: [Actions], persisted: DurableChange) {
        guard let change = changeInFlight else { preconditionFailure("a write is under way") }
        defer {
            changeInFlight = nil
            coveredOutputCount = 0
        }
        return (heldOutputs.isEmpty ? [] : releaseHeldActions(), change)
    }

    /// Removes and returns the held actions that do not depend on a later write.
    @usableFromInline
    mutating func releaseHeldActions() -> [Actions] {
        let next = heldOutputs.dropFirst(coveredOutputCount).firstIndex { $0.holdsActions }
        let released = heldOutputs[..<(next ?? heldOutputs.endIndex)]
        heldOutputs.removeFirst(released.count)
        return released.map { $0.actions }
    }

    /// Ends the current write like ``endWrite()``, for the case that the disk had no space for the
    /// log.
    ///
    /// The changes to the log are kept, and included in the next write.
    @usableFromInline
    mutating func endWriteOnFullDisk() -> (actions: [Actions], persisted: DurableChange) {
        let (actions, change) = endWrite()
        postponedLogChange = change.logOnly
        return (actions, change.withoutLog)
    }
}

extension ServerOutput {
    /// Whether the actions of this step must wait until its change has been saved.
    @inlinable var holdsActions: Bool { durableChange?.holdsActions == true }
}

extension DurableChange {
    @usableFromInline var holdsActions: Bool { changesStateFile }
}
