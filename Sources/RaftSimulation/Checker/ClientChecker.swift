internal import Raft
internal import RaftServer

/// The state machine of the simulated clusters: after how many commands it is, and a digest of all of them.
struct Ledger: StateMachine {
    /// The index of the last command.
    private(set) var last: UInt64 = 0

    private(set) var digest: UInt64 = 0xCBF2_9CE4_8422_2325

    init() {}

    init?(snapshot: [UInt8]) {
        guard snapshot.count == 16 else { return nil }
        last = Self.number(snapshot[..<8])
        digest = Self.number(snapshot[8...])
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        last = position.index.number
        let content = command.prefix(16) + command.suffix(16)
        digest = content.reduce(digest ^ last ^ UInt64(command.count) << 32) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01B3
        }
        return snapshot()
    }

    func snapshot() -> [UInt8] {
        (0..<16).map { UInt8(truncatingIfNeeded: ($0 < 8 ? last : digest) >> ($0 % 8 * 8)) }
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }
}

/// What clients know: nobody forgets a change that was acknowledged, or reads something older than what
/// anybody has read before; and each command is applied once, with the same result everywhere.
struct ClientChecker: Sendable {
    /// The state after each command.
    private var states: [LogIndex: [UInt8]] = [:]

    /// Where each command stands, by its first bytes, which are a number of its own.
    private var places: [[UInt8]: LogIndex] = [:]

    /// The last command that any client knows to be applied.
    private var known: UInt64 = 0

    /// The same when each client asked that waits for an answer.
    private var questions: [UInt64: UInt64] = [:]

    /// How many different commands were applied.
    var appliedCommands: Int { states.count }

    /// A client asks to read.
    mutating func noteQuestion(_ ticket: UInt64) { questions[ticket] = known }

    /// Holds what a peer applies and answers against what was applied and answered before.
    mutating func note(_ actions: ServerActions, by machine: Ledger) -> [String] {
        var broken: [String] = []
        for command in actions.applied {
            let index = command.position.index
            if states.updateValue(command.response, forKey: index) ?? command.response
                != command.response
            {
                broken.append("after entry \(index) it is in another state than others")
            }
            let number = Array(command.command.prefix(4))
            if places.updateValue(index, forKey: number) ?? index != index {
                broken.append("it applies a command twice")
            }
        }
        return broken + actions.answers.flatMap { note($0, machine) }
    }

    private mutating func note(_ answer: ClientAnswer, _ machine: Ledger) -> [String] {
        let question = questions.removeValue(forKey: answer.ticket)
        switch answer.outcome {
        case .applied(let position, _): known = max(known, position.index.number)
        case .readable:
            guard machine.last >= question ?? 0 else {
                return [
                    "a client reads the state after entry \(machine.last), and entry "
                        + "\(question ?? 0) was known to be applied when it asked"
                ]
            }
            known = max(known, machine.last)
        case .refused, .unknown: break
        }
        return []
    }
}
