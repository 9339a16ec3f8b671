/// A compact hash set of all cluster states that the search has reached.
///
/// For each state, it also records the parent, which is the previous state on the search's path.
///
/// The table stores complete states in a packed form instead of fingerprints, so a hash collision
/// can never make the search skip a state.
struct StateTable {
    private let peers: Int
    private let wordsPerState: Int
    private let template: ClusterState
    private var words: [UInt64] = []
    private var parents: [UInt32] = []

    /// The slots of the open-addressing hash table.
    ///
    /// Each slot holds a state's number plus one, or 0 if it is free. The table grows so that at
    /// most half of the slots are in use.
    private var slots: [UInt32] = Array(repeating: 0, count: 1 << 12)

    init(like cluster: ClusterState) {
        template = cluster
        peers = cluster.peerStates.count
        wordsPerState = (peers + 1) / 2 + 2 + cluster.messages.count
    }

    var count: Int { parents.count }

    func parent(of number: Int) -> Int { Int(parents[number]) }

    /// Adds a cluster state to the table, and returns `false` if the state was already there.
    mutating func insert(_ cluster: ClusterState, parent: Int) -> Bool {
        let packed = pack(cluster)
        let slot = slot(for: packed[...])
        guard slots[slot] == 0 else { return false }
        words.append(contentsOf: packed)
        parents.append(UInt32(parent))
        slots[slot] = UInt32(count)
        if count * 2 > slots.count { grow() }
        return true
    }

    subscript(number: Int) -> ClusterState {
        var cluster = template
        let first = number * wordsPerState
        for peer in 0..<peers {
            cluster.peerStates[peer] = Int(words[first + peer / 2] >> (peer % 2 * 32) & 0xFFFF_FFFF)
        }
        let rest = first + (peers + 1) / 2
        cluster.crashes = Int(words[rest] >> 56 & 15)
        cluster.wipes = Int(words[rest] >> 60)
        cluster.leaders = words[rest] & (1 << 56 - 1)
        cluster.committed = words[rest + 1]
        cluster.messages = Array(words[(rest + 2)..<(first + wordsPerState)])
        return cluster
    }

    private func pack(_ cluster: ClusterState) -> [UInt64] {
        var packed = Array(repeating: UInt64(0), count: wordsPerState)
        for (peer, state) in cluster.peerStates.enumerated() {
            packed[peer / 2] |= UInt64(UInt32(state)) << UInt64(peer % 2 * 32)
        }
        let rest = (peers + 1) / 2
        packed[rest] = UInt64(cluster.wipes) << 60 | UInt64(cluster.crashes) << 56 | cluster.leaders
        packed[rest + 1] = cluster.committed
        for (index, word) in cluster.messages.enumerated() { packed[rest + 2 + index] = word }
        return packed
    }

    private func packedState(_ number: Int) -> ArraySlice<UInt64> {
        words[(number * wordsPerState)..<((number + 1) * wordsPerState)]
    }

    /// Returns the slot that refers to the given packed state, or the free slot where that state
    /// would be inserted.
    private func slot(for state: ArraySlice<UInt64>) -> Int {
        var slot = Int(hash(state)) & (slots.count - 1)
        while slots[slot] != 0, packedState(Int(slots[slot]) - 1) != state {
            slot = (slot + 1) & (slots.count - 1)
        }
        return slot
    }

    private func hash(_ packed: ArraySlice<UInt64>) -> UInt64 {
        var mixed: UInt64 = 0
        for word in packed {
            mixed = (mixed ^ word) &* 0x9E37_79B9_7F4A_7C15
            mixed ^= mixed >> 29
        }
        return (mixed &* 0xBF58_476D_1CE4_E5B9) >> 16
    }

    private mutating func grow() {
        slots = Array(repeating: 0, count: slots.count * 2)
        for number in parents.indices { slots[slot(for: packedState(number))] = UInt32(number + 1) }
    }
}
