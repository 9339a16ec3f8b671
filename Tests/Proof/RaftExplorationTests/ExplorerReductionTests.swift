import Raft
@testable import RaftExploration
import Testing

@Suite("The explorer's state-space reductions hide no states")
struct ExplorerReductionTests {
    @Test(
        "the explorer's state-space reductions do not change which combinations of peer states it reaches",
        .long)
    func sameCombinations() {
        let bounds = Explorer.Bounds(peers: 2, terms: 1)
        let exploration = Exploration(bounds)
        let plain = PlainSearch(exploration.stateIndex, crashes: bounds.crashes)
        #expect(exploration.combinations == plain.combinations(in: exploration.minimization))
    }

    /// CI makes the same comparison for larger bounds, with the release build.
    @Test(
        "the explorer finds the same number of states whether timers expire together or independently",
        .long)
    func timersExpiringTogether() {
        let bounds = Explorer.Bounds(peers: 2, terms: 1, crashes: 1)
        var thoroughBounds = bounds
        thoroughBounds.isThorough = true
        let common = Exploration(bounds)
        let thorough = Exploration(thoroughBounds)
        #expect(common.search.progress.states == thorough.search.progress.states)
        #expect(common.minimization.stateClassCount == thorough.minimization.stateClassCount)
    }

    @Test("the explorer remembers a term's leader until no other peer can still win that term")
    func formerLeader() throws {
        let relation = Exploration(Explorer.Bounds(peers: 2, terms: 2)).search.relation
        let automaton = relation.automaton
        func state(of peer: Int, _ term: Int, leads isLeader: Bool) throws -> Int {
            try #require(
                automaton.safetySummaries.firstIndex {
                    $0.peerIndex == peer && $0.term == term && $0.isLeader == isLeader
                })
        }
        var cluster = relation.initialState
        cluster.peerStates = [
            try state(of: 0, 1, leads: true), try state(of: 1, 1, leads: false),
        ]
        relation.recordLeadersAndCommits(in: &cluster)
        cluster.peerStates[0] = try state(of: 0, 2, leads: false)
        relation.recordLeadersAndCommits(in: &cluster)
        #expect(cluster.leader(of: 1) == 0, "the other peer is still in term 1")
        cluster.peerStates[1] = try state(of: 1, 2, leads: false)
        relation.recordLeadersAndCommits(in: &cluster)
        #expect(cluster.leader(of: 1) == nil)
    }
}

/// Runs the stages of the explorer one by one, and keeps their results for a test to inspect.
private struct Exploration {
    let stateIndex: PeerStateGraph
    let minimization: StateMinimization
    private(set) var search: BreadthFirstSearch

    init(_ bounds: Explorer.Bounds) {
        let generator = SuccessorGenerator(bounds, .shipped)
        stateIndex = PeerStateGraph(generator) { true }
        minimization = StateMinimization(stateIndex)
        search = BreadthFirstSearch(TransitionRelation(PeerAutomaton(minimization), bounds))
        let outcome = search.run { _ in true }
        #expect(outcome == .exhausted)
    }

    /// The reachable combinations of state classes, each with its crash count.
    var combinations: Set<[Int]> {
        Set(
            (0..<search.table.count).map { number in
                let cluster = search.table[number]
                return cluster.peerStates + [cluster.crashes]
            })
    }
}

/// Explores every order of events for two peers, without any reduction.
private struct PlainSearch {
    private struct World: Hashable {
        /// The states of the two peers.
        var states: SIMD2<Int>
        var messages: UInt128 = 0
        var crashes = 0

        func has(_ message: Int) -> Bool { messages >> UInt128(message) & 1 == 1 }
    }

    private let stateIndex: PeerStateGraph
    private var worlds: [World]
    private var known: Set<World>

    init(_ stateIndex: PeerStateGraph, crashes: Int) {
        self.stateIndex = stateIndex
        worlds = [World(states: [0, 1])]
        known = Set(worlds)
        var next = 0
        while next < worlds.count {
            for world in successors(of: worlds[next])
            where world.crashes <= crashes && known.insert(world).inserted { worlds.append(world) }
            next += 1
        }
    }

    private func successors(of world: World) -> [World] {
        (0..<2).flatMap { peer -> [World] in
            let state = world.states[peer]
            let actions = stateIndex.generator.spontaneousActions(
                of: stateIndex.generator.membership.members[peer])
            return stateIndex.rows[state].indices.flatMap { column -> [World] in
                let index = column - actions.count
                if index >= 0, !world.has(stateIndex.inboxes[peer][index]) { return [] }
                return stateIndex.rows[state][column].map { edge in
                    var after = world
                    after.states[peer] = edge.target
                    for message in edge.messages { after.messages |= 1 << UInt128(message) }
                    if index < 0, actions[column] == .crash { after.crashes += 1 }
                    return after
                }
            }
        }
    }

    /// The reachable combinations of state classes, each with its crash count.
    func combinations(in minimization: StateMinimization) -> Set<[Int]> {
        Set(
            worlds.map { world in
                [
                    minimization.classOfState[world.states.x],
                    minimization.classOfState[world.states.y],
                    world.crashes,
                ]
            })
    }
}
