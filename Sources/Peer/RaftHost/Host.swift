public import Raft
public import RaftServer

/// The process and the machine around a server, as its event loop needs them.
@usableFromInline
package protocol Host: ~Copyable {
    associatedtype Composition: Server
    associatedtype Failure: Error

    var now: Instant { get }

    /// Waits for an input, or for the deadline.
    mutating func wait(until deadline: Instant) throws(Failure)

    /// Takes the oldest input from the network; `nil` if there is none.
    mutating func nextFromNetwork() throws(Failure) -> ServerInput?

    /// Takes all other inputs, such as signals, local clients and resolved names.
    mutating func takeFromElsewhere(for server: Composition) throws(Failure)
        -> [Composition.Input]

    /// Sends datagrams, and returns the failures.
    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput]

    /// Starts to save a change.
    ///
    /// - Precondition: the change before it is saved.
    mutating func save(_ change: DurableChange) throws(Failure)

    /// The outcome of the present save; `nil` if it is not done.
    mutating func takeSaved() throws(Failure) -> WriteOutcome?

    /// Performs actions that do not have to wait for the disk any longer.
    ///
    /// - Returns: The inputs that result at once, such as failures.
    mutating func perform(_ actions: Composition.Actions, of server: Composition)
        -> [Composition.Input]

    mutating func write(_ lines: [LogLine])

    /// Whether the loop ends after these actions.
    func isLast(_ actions: Composition.Actions) -> Bool
}

extension Host where Self: ~Copyable {
    /// Runs a server until it ends, and returns its last actions.
    ///
    /// If there are keys, the generator must be the system's: it makes the names of sessions, which
    /// must be impossible to guess.
    ///
    /// - Throws: if the disk or a system call failed for good.
    @inlinable
    package mutating func turn(
        _ loop: inout EventLoop<Composition>, using generator: inout some RandomNumberGenerator
    ) throws(Failure) -> Composition.Actions {
        while true {
            if let last = try carryOut(&loop, using: &generator) { return last }
            try wait(until: loop.deadline)
            try gather(into: &loop)
        }
    }

    @inlinable
    mutating func gather(into loop: inout EventLoop<Composition>) throws(Failure) {
        if let outcome = try takeSaved() { loop.endWrite(outcome, at: now) }
        for _ in 0..<ServerInput.datagramsPerTurn {
            guard let input = try nextFromNetwork() else { break }
            loop.add(input)
        }
        let inputs = try takeFromElsewhere(for: loop.server)
        loop.add(inputs)
    }

    /// Carries out the effects of a turn, and returns the last actions if it was the last turn.
    @inlinable
    mutating func carryOut(
        _ loop: inout EventLoop<Composition>, using generator: inout some RandomNumberGenerator
    ) throws(Failure) -> Composition.Actions? {
        while let effect = loop.next(at: now, using: &generator) {
            switch consume effect {
            case .step(_, let output):
                for failure in send(output.requests) { loop.add(failure) }
                write(output.log)
            case .perform(let actions):
                let results = perform(actions, of: loop.server)
                loop.add(results)
                if isLast(actions) { return actions }
            case .save(let change): try save(change)
            }
        }
        return nil
    }
}
