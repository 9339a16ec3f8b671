internal import Raft
internal import RaftServer

/// The machine as the event loop needs it: a clock, a network, a disk, processes and a log.
protocol Machine: ~Copyable {
    var now: Instant { get }

    /// Waits for an input, or for the deadline.
    mutating func wait(until deadline: Instant) throws(DaemonFailure)

    /// Takes the oldest input from the network; `nil` if there is none.
    mutating func nextFromNetwork() throws(DaemonFailure) -> ServerInput?

    /// Takes all other inputs: signals, children, the guard, clients of the store, resolved names.
    mutating func takeFromElsewhere() throws(DaemonFailure) -> [ServerInput]

    /// Sends datagrams.
    ///
    /// - Returns: The failures.
    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput]

    /// Starts to save a change.
    ///
    /// - Precondition: the change before it is saved.
    mutating func save(_ change: DurableChange) throws(DaemonFailure)

    /// The outcome of the present save; `nil` if it is not done.
    mutating func takeSaved() throws(DaemonFailure) -> EventLoop.WriteOutcome?

    /// Performs actions that do not have to wait for the disk any longer.
    ///
    /// - Returns: The inputs that result at once, such as failures.
    mutating func perform(_ actions: ServerActions) -> [ServerInput]

    /// Answers the clients of the store on this machine.
    ///
    /// Closes their socket if the leadership is over.
    mutating func serve(_ answers: [ClientAnswer], by server: RaftServer)

    mutating func write(_ records: [LogRecord])

    /// Ends the guard, and with it the command; returns when both are gone.
    ///
    /// - Returns: The processes that could not be killed.
    mutating func leave(by leaseEnd: Instant) -> [ServerInput]
}

extension Machine where Self: ~Copyable {
    /// Runs a server until it ends, and returns the status to exit with.
    ///
    /// The command always ends first, even if the disk has failed. If there are keys, the generator
    /// must be the system's: it makes the names of sessions, which must be impossible to guess.
    ///
    /// - Throws: if the disk or a system call failed for good.
    mutating func run(
        _ loop: inout EventLoop, using generator: inout some RandomNumberGenerator
    ) throws(DaemonFailure) -> Int32 {
        do {
            while true {
                if let status = try carryOut(&loop, using: &generator) {
                    // The server has waited for the command, and has logged what cannot end.
                    _ = leave(by: loop.server.commandUntil)
                    return status
                }
                try wait(until: loop.deadline)
                try gather(into: &loop)
            }
        } catch {
            var server = loop.server
            for input in leave(by: server.commandUntil) {
                write(server.handle(input, at: now, using: &generator).log)
            }
            throw error
        }
    }

    private mutating func gather(into loop: inout EventLoop) throws(DaemonFailure) {
        if let outcome = try takeSaved() { loop.endWrite(outcome, at: now) }
        for _ in 0..<EventLoop.datagramsPerTurn {
            guard let input = try nextFromNetwork() else { break }
            loop.add(input)
        }
        loop.add(try takeFromElsewhere())
    }

    /// Carries out the effects of a turn, and returns the exit status if it was the last one.
    private mutating func carryOut(
        _ loop: inout EventLoop, using generator: inout some RandomNumberGenerator
    ) throws(DaemonFailure) -> Int32? {
        while let effect = loop.next(at: now, using: &generator) {
            switch effect {
            case .step(_, let output):
                loop.add(send(output.requests))
                write(output.log)
            case .perform(let actions):
                loop.add(perform(actions))
                serve(actions.answers, by: loop.server)
                if let status = actions.exitStatus { return status }
            case .save(let change): try save(change)
            }
        }
        return nil
    }
}
