import Raft
import RaftServer
import RaftWire

/// Checks the promises of a cluster across all changes of its members.
struct Checker {
    private(set) var violations: [String] = []

    /// The machines that may have a history apart, so that only their own invariants count.
    var apart: Set<Int> = []

    /// How often the work has started, and how many commands were confirmed.
    private(set) var starts = 0
    private(set) var confirmedCount = 0

    private var leaders: [Term: ObjectIdentifier] = [:]
    private var token = Term.zero
    private var responses: [LogPosition: [UInt8]] = [:]

    /// The digests of the longest journal that a client was told of.
    private var confirmed: [UInt64] = []

    /// For each command without an answer, how long that journal was when it was proposed.
    private var proposals: [UInt64: Int] = [:]

    /// Allows the loss of confirmed commands so far.
    mutating func allowLoss() { (confirmed, proposals) = ([], [:]) }

    mutating func noteProposal(_ ticket: UInt64) { proposals[ticket] = confirmed.count }

    private mutating func expect(
        _ isTrue: Bool, _ sentence: @autoclosure () -> String, at now: Instant
    ) {
        if !isTrue { violations.append("at \(now): \(sentence())") }
    }

    mutating func note(_ lines: [LogRecord], of machine: Machine, at now: Instant) {
        guard let node = machine.node else { return }
        var invariants = Invariants()
        invariants.check(node)
        expect(invariants.broken.isEmpty, "peer \(machine.id) breaks \(invariants.broken)", at: now)
        guard !apart.contains(machine.host) else { return }
        if node.isLeader {
            let first = leaders[node.durable.term] ?? ObjectIdentifier(machine)
            leaders[node.durable.term] = first
            expect(
                first == ObjectIdentifier(machine), "term \(node.durable.term) has two leaders",
                at: now)
        }
        for line in lines
        where ["contradicted", "termLedTwice", "unencodable"].contains(line.event) {
            expect(false, "peer \(machine.id) logs: \(line.message)", at: now)
        }
    }

    mutating func note(
        _ actions: Machine.Peer.Actions, of machine: Machine, among machines: [Machine],
        at now: Instant
    ) {
        let counts = !apart.contains(machine.host)
        for order in actions.orders {
            switch order {
            case .start(let term, let cancelAt):
                machine.work = (term, cancelAt + LeaseOrder.notice)
                if counts { checkStart(in: term, of: machine, among: machines, at: now) }
            case .cancel(let instant) where instant > now:
                machine.work?.until = instant + LeaseOrder.notice
            case .cancel: break
            }
        }
        guard counts else { return }
        for command in actions.peer.applied {
            let first = responses[command.position] ?? command.response
            responses[command.position] = first
            expect(
                first == command.response, "two histories differ at \(command.position)", at: now)
        }
        for answer in actions.answers {
            let before = proposals.removeValue(forKey: answer.ticket) ?? 0
            guard case .applied(_, let response) = answer.outcome,
                let numbers = Journal(snapshot: response)?.digests,
                let digests = machine.server?.machine?.digests
            else { continue }
            confirmedCount += 1
            // A slow disk may hold an answer back until later commands are confirmed elsewhere.
            let journal = digests.prefix(Int(numbers[0]) - 1) + [numbers[1]]
            expect(journal.count > before, "a journal is shorter than a confirmed one", at: now)
            expect(zip(journal, confirmed).allSatisfy { $0 == $1 }, "a command is lost", at: now)
            if journal.count > confirmed.count { confirmed = Array(journal) }
        }
    }

    private mutating func checkStart(
        in term: Term, of machine: Machine, among machines: [Machine], at now: Instant
    ) {
        starts += 1
        for other in machines where other !== machine && !apart.contains(other.host) {
            let runs = other.work.map { now < $0.until } ?? false
            expect(!runs, "peers \(machine.id) and \(other.id) both work", at: now)
        }
        let last = token
        expect(term >= last, "the token goes down from \(last) to \(term)", at: now)
        token = term
    }
}
