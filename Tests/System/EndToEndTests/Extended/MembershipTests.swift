import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("Adding, removing and moving peers by the procedures in the manual")
    struct MembershipTests {
        private let stage: ServiceStage
        private let person: Operator
        private var cluster: Cluster { stage.cluster }

        init() throws {
            stage = try ServiceStage(peers: 5, isStarted: false)
            person = Operator(of: stage.cluster)
        }

        @Test(
            "the service never runs twice at once while a cluster grows from three peers to five and shrinks again",
            .long
        )
        func growAndShrink() throws {
            let sets = [1...3, 1...4, 1...5, 2...5, 3...5].map(ids)
            try start(sets[0], among: sets[0])
            for (before, after) in zip(sets, sets.dropFirst()) {
                let gone = before.first { !after.contains($0) }
                for id in try stop(gone, among: before) {
                    try cluster.stop(id)
                    try start([id], among: after)
                }
                try start(after.filter { !before.contains($0) }, among: after)
                try person.settle(on: after[0])
            }
            expectOneCommandAtATime()
        }

        @Test(
            "a peer can move to another address with its data while the other peers keep electing a leader"
        )
        func move() throws {
            let members = ids(1...3)
            let moved = NodeID(2)
            try start(members, among: members)
            for id in try stop(moved, among: members) {
                try cluster.stop(id)
                try start([id], among: members, moved: moved)
                try person.leader(of: id)
            }
            try start([moved], among: members, moved: moved)
            try person.settle(on: moved)
            expectOneCommandAtATime()
        }

        @Test(
            "raftctl state points out a peer that restarted with an outdated list of peers"
        )
        func oldFile() throws {
            let members = ids(3...5)
            let old = NodeID(5)
            try start(members, among: members)
            _ = try stop(old, among: members)
            try start([old], among: ids(1...5))
            try cluster.waitForCondition("the verdict to name peer 5", upTo: .seconds(30)) { _ in
                try person.run("state", on: members[0]).output.contains(
                    "peer 5 has a different list")
                    ? true : nil
            }
            let leaders = try person.state(on: members[0]).dropLast().map(\.leader)
            #expect(leaders[0] == leaders[1])
            expectOneCommandAtATime()
        }

        private func ids(_ numbers: ClosedRange<UInt64>) -> [NodeID] { numbers.map { NodeID($0) } }

        private func start(_ ids: [NodeID], among members: [NodeID], moved: NodeID? = nil) throws {
            for id in ids {
                try cluster.configure(id, peers: members, moved: moved)
                try cluster[id].start()
            }
        }

        /// Stops the given peer, if any, after transferring leadership away from it.
        ///
        /// - Returns: The remaining members in the order in which to restart them, with the leader
        ///   last.
        private func stop(_ gone: NodeID?, among members: [NodeID]) throws -> [NodeID] {
            var leader = try person.settle(on: members[0]).leader
            if leader == gone {
                #expect(try person.run("transfer", on: leader).exit == .status(0))
                leader = try person.settle(on: members[0]).leader
            }
            if let gone { try cluster.stop(gone) }
            return members.filter { $0 != gone && $0 != leader } + [leader].filter { $0 != gone }
        }

        /// Expects that the service never ran twice at once, and that each run began in a later
        /// term, unless the same leader restarted the service.
        private func expectOneCommandAtATime() {
            stage.expectNeverTwo()
            let runs = stage.runs
            #expect(zip(runs, runs.dropFirst()).allSatisfy { $0.term < $1.term || $0 == $1 })
        }
    }
}
