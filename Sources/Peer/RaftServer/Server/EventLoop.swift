package import Raft

/// A peer, and the values beside it that follow its lease.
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
package struct EventLoop<Composition: Server>: Sendable {
    package typealias Input = Composition.Input
    package typealias Actions = Composition.Actions

    package enum Effect: Sendable {
        /// The server took a step with these inputs: send its requests, and write its log.
        case step([Input], ServerOutput<Actions>)
        /// Perform these actions, which no longer wait for the disk.
        case perform(Actions)
        /// Start to save this change, and call ``EventLoop/endWrite(_:at:)`` in a later turn.
        case save(DurableChange)
    }

    package private(set) var server: Composition
    private var commit = GroupCommit<Actions>()
    private var inputs: [Input] = []
    private var released: [Actions] = []
    private var hasTicked = false

    /// When to try again to save the log, because the disk was full.
    private var nextAttempt: Instant?

    package init(_ server: Composition) { self.server = server }

    package var deadline: Instant { server.deadline.orEarlier(nextAttempt) }

    @inline(never)
    package mutating func add(_ input: ServerInput) { inputs.append(Composition.input(input)) }

    package mutating func add(_ more: [Input]) { if !more.isEmpty { inputs += more } }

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
    package mutating func next(
        at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Effect? {
        // This generic code looks up all types of a function on each call, so each effect has its own.
        if !released.isEmpty { return release() }
        if inputs.isEmpty {
            if let change = commit.beginWrite(isRetrying: now >= nextAttempt ?? now) {
                return save(change, at: now)
            }
            hasTicked = !hasTicked && now >= server.deadline
            guard hasTicked else { return nil }
            add(.tick)
        }
        return step(at: now, using: &generator)
    }

    @inline(never)
    private mutating func release() -> Effect? { .perform(released.remove(at: 0)) }

    @inline(never)
    private mutating func save(_ change: DurableChange, at now: Instant) -> Effect? {
        (nextAttempt, server.peer.disk.writingSince) = (nil, now)
        return .save(change)
    }

    @inline(never)
    private mutating func step(
        at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Effect? {
        defer { inputs = [] }
        let output = server.handle(inputs, at: now, using: &generator)
        if let actions = commit.take(output) { released.append(actions) }
        if let exit = output.actions.exit { releaseIfUnwritable(exit) }
        return .step(inputs, output)
    }

    /// The exit must not wait for a save that may never end.
    @inline(never)
    private mutating func releaseIfUnwritable(_ exit: Actions) {
        if !server.peer.disk.isWritable { released.append(exit) }
    }
}

extension RaftServer {
    /// Counts a write that has ended, and returns whether the disk was full before.
    fileprivate mutating func endWrite(_ outcome: WriteOutcome) -> Bool {
        disk.writingSince = nil
        if case .saved(let time) = outcome {
            counters.flushes += 1
            counters.flushTime += time
        }
        return disk.isFull
    }
}
