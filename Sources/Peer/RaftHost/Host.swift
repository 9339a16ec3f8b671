public import Raft
public import RaftServer

/// The environment of a server's event loop: the clock, the network, the disk and the log.
///
/// A server only makes decisions, and `EventLoop` puts their effects in order. A host makes the
/// system calls. `raftd` and the RaftPeer library each have a host, and both use ``PeerIO`` for the
/// sockets and the disk.
///
/// ``runLoop(_:using:)`` repeats three steps until the server stops:
///
/// 1. Let the server handle the pending inputs, and carry out the effects: send datagrams, start a
///    write, and perform the actions that no longer have to wait for the disk.
/// 2. Wait for an input, or for the server's next deadline.
/// 3. Collect the outcome of a finished write, a limited number of datagrams, and all local inputs.
///    The limit keeps a flood of datagrams from delaying heartbeats.
@usableFromInline
package protocol Host: ~Copyable {
    associatedtype HostedServer: Server
    associatedtype Failure: Error

    var now: Instant { get }

    /// Blocks until an input is available or the deadline has passed.
    mutating func wait(until deadline: Instant) throws(Failure)

    /// Returns the next input from the network, or `nil` if none is waiting.
    mutating func nextNetworkInput() throws(Failure) -> ServerInput?

    /// Returns all pending inputs that do not come from the network, such as signals, requests of
    /// local clients and resolved host names.
    mutating func collectLocalInputs(for server: HostedServer) throws(Failure)
        -> [HostedServer.Input]

    /// Sends datagrams, and returns an input for each one that could not be sent.
    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput]

    /// Starts saving a change to the Raft state in the background.
    ///
    /// - Precondition: The previous change has been saved.
    mutating func save(_ change: DurableChange) throws(Failure)

    /// Returns the outcome of the write that ``save(_:)`` started, or `nil` if no write has
    /// finished.
    mutating func pollSaveOutcome() throws(Failure) -> WriteOutcome?

    /// Performs actions of the server, after any state that they depend on has been saved.
    ///
    /// - Returns: The inputs that result immediately, such as failures.
    mutating func perform(_ actions: HostedServer.Actions, of server: HostedServer)
        -> [HostedServer.Input]

    mutating func write(_ lines: [LogLine])

    /// Returns whether the event loop should exit after performing these actions.
    func shouldEndLoop(after actions: HostedServer.Actions) -> Bool
}

extension Host where Self: ~Copyable {
    /// Runs the event loop until the server stops, and returns the server's final actions.
    ///
    /// If the cluster has keys, `generator` must be the system's secure generator, because it
    /// produces session ids that must be impossible to guess.
    ///
    /// - Throws: The host's error if the disk or a system call fails permanently.
    @inlinable
    package mutating func runLoop(
        _ loop: inout EventLoop<HostedServer>, using generator: inout some RandomNumberGenerator
    ) throws(Failure) -> HostedServer.Actions {
        while true {
            if let last = try performEffects(of: &loop, using: &generator) { return last }
            try wait(until: loop.deadline)
            try collectInputs(into: &loop)
        }
    }

    @inlinable
    mutating func collectInputs(into loop: inout EventLoop<HostedServer>) throws(Failure) {
        if let outcome = try pollSaveOutcome() { loop.endWrite(outcome, at: now) }
        for _ in 0..<ServerInput.datagramsPerIteration {
            guard let input = try nextNetworkInput() else { break }
            loop.add(input)
        }
        let inputs = try collectLocalInputs(for: loop.server)
        loop.add(inputs)
    }

    /// Carries out all pending effects of the event loop.
    ///
    /// The result is the server's final actions if it has stopped, and `nil` otherwise.
    @inlinable
    mutating func performEffects(
        of loop: inout EventLoop<HostedServer>, using generator: inout some RandomNumberGenerator
    ) throws(Failure) -> HostedServer.Actions? {
        while let effect = loop.nextEffect(at: now, using: &generator) {
            switch consume effect {
            case .step(_, let output):
                // Log first, or another peer could log its vote before this one logs the election.
                write(output.log)
                for failure in send(output.immediateDatagrams) { loop.add(failure) }
            case .perform(let actions):
                let results = perform(actions, of: loop.server)
                loop.add(results)
                if shouldEndLoop(after: actions) { return actions }
            case .save(let change): try save(change)
            }
        }
        return nil
    }
}
