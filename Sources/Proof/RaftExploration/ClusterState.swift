/// One state of the whole cluster in the model checker.
///
/// It consists of each peer's state and the messages in the network. It also remembers earlier
/// leaders and committed entries, because the safety checks need them.
struct ClusterState: Equatable {
    /// The largest number of committed entries that a cluster state keeps track of.
    static let maxEntries = 4

    /// The state of each peer, given as the number of its equivalence class (see
    /// `StateMinimization`).
    var peerStates: [Int]

    /// The messages in the network, as a bit set with one bit for each class of equivalent
    /// messages.
    ///
    /// The set holds only messages that can still have an effect.
    ///
    /// Delivering a message does not remove it from this set. That is how the explorer models a
    /// network in which a message can arrive at any time, several times, or never.
    var messages: [UInt64]

    /// The leader of each term, packed into four bits per term.
    ///
    /// Each field holds the leader's index plus one, or 0 if no leader is recorded for the term.
    var leaders: UInt64 = 0

    /// The committed log entries, packed into eight bits per log index.
    ///
    /// The upper four bits hold the entry's term, and the lower four bits hold the term of the
    /// leader that committed the entry. A field is 0 if no entry is committed at that index.
    var committed: UInt64 = 0

    /// The number of times that a peer has crashed on the way to this state.
    var crashes = 0

    /// The number of times that a peer has lost its disk on the way to this state.
    var wipes = 0

    init(peerStates: [Int], messageClasses: Int) {
        self.peerStates = peerStates
        messages = Array(repeating: 0, count: (messageClasses + 63) / 64)
    }

    func containsMessage(_ message: Int) -> Bool {
        messages[message >> 6] >> UInt64(message & 63) & 1 == 1
    }

    /// Adds a message to the network, and returns `false` if the message was already there.
    mutating func insertMessage(_ message: Int) -> Bool {
        guard !containsMessage(message) else { return false }
        messages[message >> 6] |= 1 << UInt64(message & 63)
        return true
    }

    mutating func removeMessage(_ message: Int) {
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

    /// Returns the index of the peer that led the given term, or `nil` if no leader is recorded for
    /// that term.
    func leader(of term: Int) -> Int? {
        let entry = Int(leaders >> UInt64(4 * (term - 1)) & 15)
        return entry == 0 ? nil : entry - 1
    }

    /// Returns the term of the committed entry at a log index, and the term of the leader that
    /// committed it.
    ///
    /// The result is `nil` if no entry is committed at that index.
    func committedEntryTerms(at index: Int) -> (term: Int, leader: Int)? {
        let entry = Int(committed >> UInt64(8 * (index - 1)) & 255)
        return entry == 0 ? nil : (entry >> 4, entry & 15)
    }

    /// Records that the entry at a log index is committed, unless a commit is already recorded for
    /// that index.
    mutating func recordCommit(at index: Int, entryTerm: Int, leaderTerm leader: Int) {
        guard committedEntryTerms(at: index) == nil else { return }
        committed |= UInt64(entryTerm << 4 | leader) << UInt64(8 * (index - 1))
    }

    /// Records which peer led the given term, or forgets the term's leader if `peer` is `nil`.
    mutating func setLeader(of term: Int, to peer: Int?) {
        let shift = UInt64(4 * (term - 1))
        let field = UInt64(peer.map { $0 + 1 } ?? 0)
        leaders = (leaders & ~(15 << shift)) | (field << shift)
    }
}
