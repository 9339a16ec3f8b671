public import Raft

/// A peer, and the values beside it that follow its lease.
@usableFromInline
package protocol Server: Sendable {
    associatedtype Machine: StateMachine
    associatedtype Input: Sendable
    associatedtype Actions: HeldActions

    var peer: RaftServer<Machine> { get set }

    /// When the server next needs ``ServerInput/tick``, if nothing else happens before.
    var deadline: Instant { get }

    /// An input for the peer, as an input for the whole server.
    static func input(_ input: ServerInput) -> Input

    /// Takes one step with these inputs in order; `now` is never earlier than in the previous step.
    mutating func handle(
        _ inputs: [Input], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServerOutput<Actions>
}

/// How a write has ended.
@usableFromInline
package enum WriteOutcome: Hashable, Sendable {
    /// The change is on the disk after this time.
    case saved(Duration)
    /// The disk has no room for the log, for this reason; the rest of the change is saved.
    case full(String)
}

/// The order of a server's steps and their effects, which every program with a peer runs.
///
/// In each turn, the shell adds the end of a write and all inputs that have come. Then it carries
/// out one effect after the other, and adds the inputs that result at once. When there is no effect
/// left, it waits for an input or for the ``deadline``.
///
/// The loop is inlinable, so that each program gets its own copy. Generic code would spend an eighth
/// of a change on looking up types.
@usableFromInline
package struct EventLoop<Composition: Server>: Sendable {
    @usableFromInline package typealias Input = Composition.Input
    @usableFromInline package typealias Actions = Composition.Actions

    @usableFromInline
    package enum Effect: Sendable {
        /// The server took a step with these inputs: send its requests, and write its log.
        case step([Input], ServerOutput<Actions>)
        /// Perform these actions, which no longer wait for the disk.
        case perform(Actions)
        /// Start to save this change, and call ``EventLoop/endWrite(_:at:)`` in a later turn.
        case save(DurableChange)
    }

    @usableFromInline package internal(set) var server: Composition
    @usableFromInline var commit = GroupCommit<Actions>()
    @usableFromInline var inputs: [Input] = []
    @usableFromInline var released: [Actions] = []
    @usableFromInline var hasTicked = false

    /// When to try again to save the log, because the disk was full.
    @usableFromInline var nextAttempt: Instant?

    package init(_ server: Composition) { self.server = server }

    @inlinable package var deadline: Instant { server.deadline.orEarlier(nextAttempt) }

    @inlinable
    package mutating func add(_ input: ServerInput) { inputs.append(Composition.input(input)) }

    @inlinable
    package mutating func add(_ more: [Input]) { if !more.isEmpty { inputs += more } }

    @inlinable
    package mutating func endWrite(_ outcome: WriteOutcome, at now: Instant) {
        let wasFull = server.peer.endWrite(outcome)
        let end: (actions: [Actions], persisted: DurableChange)
        switch outcome {
        case .saved:
            if wasFull { add(.diskFull(nil)) }
            end = commit.endWrite()
        case .full(let reason):
            nextAttempt = now + .seconds(1)
            add(.diskFull(reason))
            end = commit.endWriteWithoutLog()
        }
        if !end.actions.isEmpty { released += end.actions }
        add(.event(.persisted(end.persisted)))
    }

    /// The next effect; `nil` ends the turn.
    ///
    /// The inputs come before the clock: a peer that was suspended hears its leader before it acts
    /// on its election timer.
    @inlinable
    package mutating func next(
        at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Effect? {
        if !released.isEmpty { return .perform(released.remove(at: 0)) }
        if inputs.isEmpty {
            if let change = commit.beginWrite(isRetrying: now >= nextAttempt ?? now) {
                nextAttempt = nil
                server.peer.beginWrite(at: now)
                return .save(change)
            }
            hasTicked = !hasTicked && now >= server.deadline
            guard hasTicked else { return nil }
            add(.tick)
        }
        defer { inputs = [] }
        let output = server.handle(inputs, at: now, using: &generator)
        if let actions = commit.take(output) { released.append(actions) }
        // The exit must not wait for a save that may never end.
        if let exit = output.actions.exit, !server.peer.isDiskWritable { released.append(exit) }
        return .step(inputs, output)
    }
}

extension RaftServer {
    @usableFromInline var isDiskWritable: Bool { disk.isWritable }

    @usableFromInline
    mutating func beginWrite(at now: Instant) { disk.writingSince = now }

    /// Counts a write that has ended, and returns whether the disk was full before.
    @usableFromInline
    mutating func endWrite(_ outcome: WriteOutcome) -> Bool {
        disk.writingSince = nil
        if case .saved(let time) = outcome {
            counters.flushes += 1
            counters.flushTime += time
        }
        return disk.isFull
    }
}
