public import Raft

/// A ``RaftServer`` combined with the logic that runs the leader's work under its lease.
///
/// An ``EventLoop`` drives the server.
@usableFromInline
package protocol Server: Sendable {
    associatedtype Machine: StateMachine
    associatedtype Input: Sendable
    associatedtype Actions: DeferrableActions

    var peer: RaftServer<Machine> { get set }

    /// When the server next needs a ``ServerInput/tick``, unless another input arrives first.
    var deadline: Instant { get }

    /// Wraps a ``ServerInput`` in this server's own input type.
    static func makeInput(_ input: ServerInput) -> Input

    /// Takes one step, in which the inputs are handled in order.
    ///
    /// `now` must not be earlier than in the previous step.
    mutating func runStep(
        _ inputs: [Input], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServerOutput<Actions>
}

/// The result of writing a change to the disk.
@usableFromInline
package enum WriteOutcome: Hashable, Sendable {
    /// The whole change is on the disk.
    ///
    /// The value is how long the write took.
    case saved(Duration)
    /// The disk had no space for the log, for the given reason.
    ///
    /// The rest of the change was saved.
    case full(String, isOutOfDescriptors: Bool = false)
}

/// Decides the order of a server's steps, disk writes and actions, for every program that runs a
/// peer.
///
/// The event loop makes no system calls. A *host* (`raftd`, the library or the simulator) drives
/// it, and does the following in each iteration:
///
/// 1. It reports a finished write with ``endWrite(_:at:)``, and adds all inputs that have arrived.
/// 2. It calls ``nextEffect(at:using:)`` repeatedly, and carries out each ``Effect``. If an effect
///    produces an input at once, such as a failure to send, the host adds that input too.
/// 3. When there are no more effects, it waits for an input or for the ``deadline``.
///
/// The loop's main job is to keep a reply from leaving before the term or vote that it depends on
/// is on the disk (see `GroupCommit`). The overview of ``RaftServer`` follows a vote request
/// through the loop.
///
/// The methods are inlinable, so that each program gets a specialized copy. Generic code would
/// spend an eighth of the time for each change on looking up type metadata.
@usableFromInline
package struct EventLoop<HostedServer: Server>: Sendable {
    @usableFromInline package typealias Input = HostedServer.Input
    @usableFromInline package typealias Actions = HostedServer.Actions

    /// Something that the host must do for the event loop.
    @usableFromInline
    package enum Effect: Sendable {
        /// The server has taken a step with these inputs.
        ///
        /// The host sends the output's requests, and writes its log lines.
        case step([Input], ServerOutput<Actions>)
        /// The host performs these actions, which no longer have to wait for the disk.
        case perform(Actions)
        /// The host starts saving this change, and calls ``EventLoop/endWrite(_:at:)`` in a later
        /// iteration.
        case save(DurableChange)
    }

    @usableFromInline package internal(set) var server: HostedServer
    @usableFromInline var groupCommit = GroupCommit<Actions>()
    @usableFromInline var inputs: [Input] = []
    @usableFromInline var readyActions: [Actions] = []
    /// Whether the loop has already added a ``ServerInput/tick`` in this iteration.
    ///
    /// This keeps an iteration from ticking forever if the deadline stays in the past.
    @usableFromInline var hasTicked = false

    /// When to try again to save the log after the disk was full.
    ///
    /// The value is `nil` if no retry is scheduled.
    @usableFromInline var saveRetryTime: Instant?

    package init(_ server: HostedServer) { self.server = server }

    @inlinable package var deadline: Instant { server.deadline.orEarlier(saveRetryTime) }

    @inlinable
    package mutating func add(_ input: ServerInput) { inputs.append(HostedServer.makeInput(input)) }

    @inlinable
    package mutating func add(_ more: [Input]) { if !more.isEmpty { inputs += more } }

    /// Handles the end of a write: releases the actions that waited for it, and tells the Raft node
    /// what has been saved.
    @inlinable
    package mutating func endWrite(_ outcome: WriteOutcome, at now: Instant) {
        let wasFull = server.peer.endWrite(outcome)
        let end: (actions: [Actions], persisted: DurableChange)
        switch outcome {
        case .saved:
            if wasFull { add(.diskFull(nil)) }
            end = groupCommit.endWrite()
        case .full(let reason, let isOutOfDescriptors):
            saveRetryTime = now + .seconds(1)
            add(.diskFull(reason, isOutOfDescriptors: isOutOfDescriptors))
            end = groupCommit.endWriteOnFullDisk()
        }
        if !end.actions.isEmpty { readyActions += end.actions }
        add(.event(.persisted(end.persisted)))
    }

    /// Returns the next effect for the host to carry out, or `nil` if this iteration is over.
    ///
    /// Inputs are handled before timers. A peer that was suspended therefore reads its leader's
    /// heartbeats before it acts on its expired election timer.
    @inlinable
    package mutating func nextEffect(
        at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Effect? {
        if !readyActions.isEmpty { return .perform(readyActions.remove(at: 0)) }
        if inputs.isEmpty {
            let retryTime = saveRetryTime ?? now
            if let change = groupCommit.beginWrite(isRetrying: now >= retryTime) {
                saveRetryTime = nil
                server.peer.beginWrite(at: now)
                return .save(change)
            }
            if hasTicked || now < server.deadline {
                // The iteration is over, and the next one may tick again.
                hasTicked = false
                return nil
            }
            hasTicked = true
            add(.tick)
        }
        defer { inputs = [] }
        let output = server.runStep(inputs, at: now, using: &generator)
        if let actions = groupCommit.submit(output) { readyActions.append(actions) }
        // If the disk is unwritable, the save may never finish, so the exit must not wait for it.
        if let exit = output.actions.exit, !server.peer.isDiskWritable { readyActions.append(exit) }
        return .step(inputs, output)
    }
}

extension RaftServer {
    @usableFromInline var isDiskWritable: Bool { diskHealth.isWritable }

    @usableFromInline
    mutating func beginWrite(at now: Instant) { diskHealth.writeStartTime = now }

    /// Updates the metrics after a write has ended, and returns whether the disk was full before
    /// that write.
    @usableFromInline
    mutating func endWrite(_ outcome: WriteOutcome) -> Bool {
        diskHealth.writeStartTime = nil
        if case .saved(let time) = outcome {
            counters.flushes += 1
            counters.flushTime += time
        }
        return diskHealth.isFull
    }
}
