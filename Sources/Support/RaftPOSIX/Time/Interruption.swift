package import Raft

/// The events that end a command while it waits for an answer: a signal, or the exit of the program
/// that reads its output.
///
/// A wait that has been cut short throws this value.
package struct Interruption: Error, Sendable {
    /// The descriptor of the ``SignalPipe``.
    package let signals: CInt

    /// The descriptor to which the command prints.
    package let output: CInt

    package init(signals: CInt, output: CInt) {
        self.signals = signals
        self.output = output
    }

    /// Waits until the deadline, and throws this value as soon as one of its events has happened.
    ///
    /// With the default deadline, it only checks for the events.
    package func check(until deadline: Instant = .zero) throws {
        let readiness = try Poll.wait(for: [signals], hangUpOf: output, until: deadline)
        guard readiness.allSatisfy(\.isEmpty) else { throw self }
    }
}
