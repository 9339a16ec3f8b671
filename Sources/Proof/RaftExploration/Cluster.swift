/// A state of the whole cluster.
struct Cluster: Equatable {
    /// The maximum number of entries that can be recorded.
    static let mostEntries = 4

    /// The class of each peer's state.
    var states: [Int]

    /// A bit set of the sent messages that can still have an effect.
    ///
    /// Delivery does not consume a message: it can arrive at any time, repeatedly, or never.
    var messages: [UInt64]

    /// The leader of each term, in four bits: the peer's index plus one, or 0 for none.
    var leaders: UInt64 = 0

    /// The committed entries, in eight bits each: the entry's term and the committing leader's
    /// term, or 0 if uncommitted.
    var committed: UInt64 = 0

    /// How many crashes there were, and how many disks were lost.
    var crashes = 0, wipes = 0

    init(states: [Int], messageClasses: Int) {
        self.states = states
        messages = Array(repeating: 0, count: (messageClasses + 63) / 64)
    }

    func has(_ message: Int) -> Bool { messages[message >> 6] >> UInt64(message & 63) & 1 == 1 }

    /// Adds a message, and returns whether it is new.
    mutating func add(_ message: Int) -> Bool {
        guard !has(message) else { return false }
        messages[message >> 6] |= 1 << UInt64(message & 63)
        return true
    }

    mutating func remove(_ message: Int) {
        messages[message >> 6] &= ~(1 << UInt64(message & 63))
    }

    func forEachMessage(_ body: (Int) -> Void) {
        for (index, word) in messages.enumerated() {
            var rest = word
            while rest != 0 {
                body(index << 6 + rest.trailingZeroBitCount)
                rest &= rest - 1
            }
        }
    }

    /// The index of the peer that led a term.
    func leader(of term: Int) -> Int? {
        let entry = Int(leaders >> UInt64(4 * (term - 1)) & 15)
        return entry == 0 ? nil : entry - 1
    }

    /// The terms of a committed entry and of the leader that committed it.
    func committed(at index: Int) -> (term: Int, leader: Int)? {
        let entry = Int(committed >> UInt64(8 * (index - 1)) & 255)
        return entry == 0 ? nil : (entry >> 4, entry & 15)
    }

    /// Records that an entry is committed, unless that is already recorded.
    mutating func noteCommitted(_ index: Int, term: Int, by leader: Int) {
        guard committed(at: index) == nil else { return }
        committed |= UInt64(term << 4 | leader) << UInt64(8 * (index - 1))
    }

    /// Sets or clears the leader of a term.
    mutating func setLeader(of term: Int, to peer: Int?) {
        let shift = UInt64(4 * (term - 1))
        leaders = leaders & ~(15 << shift) | UInt64(peer.map { $0 + 1 } ?? 0) << shift
    }
}
