internal import Raft
internal import RaftService
internal import RaftServer

/// Checks the guarantees that the clients of the `Ledger` state machine rely on.
///
/// No acknowledged command is lost, and no read returns older state than an earlier read. Each
/// command is applied once, with the same result on every peer.
struct ClientChecker: Sendable {
    /// The state of the ledger after each command, by log index.
    private var states: [LogIndex: [UInt8]] = [:]

    /// The log index of each command, keyed by the command's first four bytes, which are unique.
    private var commandIndices: [[UInt8]: LogIndex] = [:]

    /// The log index of the latest command that any client knows to have been applied.
    private var highestObservedIndex: UInt64 = 0

    /// The value that `highestObservedIndex` had when each pending read began, keyed by the read's
    /// ticket.
    private var pendingReads: [UInt64: UInt64] = [:]

    var appliedCommands: Int { states.count }

    /// The number of commands that have been acknowledged to a client.
    private(set) var confirmed = 0

    /// Records the start of a read, which must reflect every command that clients have observed so
    /// far.
    mutating func recordReadStart(_ ticket: UInt64) { pendingReads[ticket] = highestObservedIndex }

    /// Checks the commands that a peer has applied, and its responses to clients, against
    /// everything seen before.
    mutating func checkCommandsAndResponses(_ actions: ServiceActions, by ledger: Ledger)
        -> [String]
    {
        var violations: [String] = []
        for command in actions.peer.applied {
            let index = command.position.index
            if let other = states.updateValue(command.response, forKey: index),
                other != command.response
            {
                violations.append("after entry \(index) its state differs from that of other peers")
            }
            let number = Array(command.command.prefix(4))
            if let other = commandIndices.updateValue(index, forKey: number), other != index {
                violations.append("it applies a command twice")
            }
        }
        return violations + actions.responses.flatMap { checkResponse($0, ledger) }
    }

    private mutating func checkResponse(_ answer: ClientResponse, _ ledger: Ledger) -> [String] {
        let requiredIndex = pendingReads.removeValue(forKey: answer.ticket) ?? 0
        switch answer.outcome {
        case .applied(let position, _):
            highestObservedIndex = max(highestObservedIndex, position.index.number)
            confirmed += 1
        case .readable:
            guard ledger.lastIndex >= requiredIndex else {
                return [
                    "a client reads the state after entry \(ledger.lastIndex), and entry "
                        + "\(requiredIndex) was known to be applied when it asked"
                ]
            }
            highestObservedIndex = max(highestObservedIndex, ledger.lastIndex)
        case .refused, .busy, .unknown: break
        }
        return []
    }
}
