package import Raft

/// The order of a server's steps and their effects, which the daemon and the simulator both run.
///
/// In each turn, the shell adds the end of a write and all inputs that have come. Then it carries
/// out one effect after the other, and adds the inputs that result at once. When there is no effect
/// left, it waits for an input or for the ``deadline``.
package struct EventLoop: Sendable {
    package enum Effect: Sendable {
        /// The server took a step with these inputs: send its requests, and write its log.
        case step([ServerInput], ServerOutput)
        /// Perform these actions, which no longer wait for the disk.
        case perform(ServerActions)
        /// Start to save this change, and call ``EventLoop/endWrite(_:at:)`` in a later turn.
        case save(DurableChange)
    }

    /// How a write has ended.
    package enum WriteOutcome: Hashable, Sendable {
        /// The change is on the disk after this time.
        case saved(Duration)
        /// The disk has no room for the log, for this reason; the rest of the change is saved.
        case full(String)
    }

    /// The most datagrams to add in one turn, so that a flood cannot delay the heartbeats.
    package static let datagramsPerTurn = 64

    package private(set) var server: RaftServer
    private var commit = GroupCommit()
    private var inputs: [ServerInput] = []
    private var released: [ServerActions] = []
    private var hasTicked = false

    /// When to try again to save the log, because the disk was full.
    private var nextAttempt: Instant?

    package init(_ server: RaftServer) { self.server = server }

    package var deadline: Instant { server.deadline.orEarlier(nextAttempt) }

    package mutating func add(_ input: ServerInput) { inputs.append(input) }

    package mutating func add(_ more: [ServerInput]) { inputs += more }

    package mutating func endWrite(_ outcome: WriteOutcome, at now: Instant) {
        server.disk.writingSince = nil
        let end: (actions: [ServerActions], persisted: DurableChange)
        switch outcome {
        case .saved(let time):
            server.counters.flushes += 1
            server.counters.flushTime += time
            if server.disk.isFull { add(.diskFull(nil)) }
            end = commit.endWrite()
        case .full(let reason):
            nextAttempt = now + .seconds(1)
            add(.diskFull(reason))
            end = commit.endWriteWithoutLog()
        }
        released += end.actions
        add(.event(.persisted(end.persisted)))
    }

    /// The next effect; `nil` ends the turn.
    ///
    /// The inputs come before the clock: a peer that was suspended hears its leader before it acts
    /// on its election timer.
    package mutating func next(
        at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Effect? {
        if !released.isEmpty { return .perform(released.removeFirst()) }
        if inputs.isEmpty {
            if let change = commit.beginWrite(isRetrying: now >= nextAttempt ?? now) {
                (nextAttempt, server.disk.writingSince) = (nil, now)
                return .save(change)
            }
            hasTicked = !hasTicked && now >= server.deadline
            guard hasTicked else { return nil }
            add(.tick)
        }
        defer { inputs = [] }
        let output = server.handle(inputs, at: now, using: &generator)
        if let actions = commit.take(output) { released.append(actions) }
        if !server.disk.isWritable, let status = output.actions.exitStatus {
            // The exit must not wait for a save that may never end.
            released.append(ServerActions(exitStatus: status))
        }
        return .step(inputs, output)
    }
}
