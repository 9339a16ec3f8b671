internal import Raft
internal import RaftService
internal import RaftServer

/// Checks the guarantees that clients rely on.
///
/// No acknowledged change is lost, and no read returns older state than an earlier read. Each
/// command is applied once, with the same result everywhere.
struct ClientChecker: Sendable {
    /// The state after each command.
    private var states: [LogIndex: [UInt8]] = [:]

    /// The log index of each command, keyed by its first bytes, which are unique.
    private var places: [[UInt8]: LogIndex] = [:]

    /// The last command that any client knows to be applied.
    private var known: UInt64 = 0

    /// For each pending read, the value of `known` when it began.
    private var questions: [UInt64: UInt64] = [:]

    var appliedCommands: Int { states.count }

    /// How many commands were confirmed to a client.
    private(set) var confirmed = 0

    /// A client asks to read.
    mutating func noteQuestion(_ ticket: UInt64) { questions[ticket] = known }

    /// Checks a peer's applied commands and answers against earlier ones.
    mutating func note(_ actions: ServiceActions, by machine: Ledger) -> [String] {
        var broken: [String] = []
        for command in actions.peer.applied {
            let index = command.position.index
            if let other = states.updateValue(command.response, forKey: index),
                other != command.response
            {
                broken.append("after entry \(index) its state differs from that of other peers")
            }
            let number = Array(command.command.prefix(4))
            if let other = places.updateValue(index, forKey: number), other != index {
                broken.append("it applies a command twice")
            }
        }
        return broken + actions.answers.flatMap { note($0, machine) }
    }

    private mutating func note(_ answer: ClientAnswer, _ machine: Ledger) -> [String] {
        let question = questions.removeValue(forKey: answer.ticket) ?? 0
        switch answer.outcome {
        case .applied(let position, _):
            known = max(known, position.index.number)
            confirmed += 1
        case .readable:
            guard machine.last >= question else {
                return [
                    "a client reads the state after entry \(machine.last), and entry "
                        + "\(question) was known to be applied when it asked"
                ]
            }
            known = max(known, machine.last)
        case .refused, .busy, .unknown: break
        }
        return []
    }
}
