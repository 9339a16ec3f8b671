import Raft
import RaftConfiguration
import RaftPOSIX
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftSetup

@Suite("What raftctl update concludes from the answers of machines that move")
struct AddressUpdateTests {
    /// What peer 1 sees of a cluster in which peer N moves from 10.0.0.N to 10.0.0.2N.
    struct Scene: CustomTestStringConvertible {
        let testDescription: String
        var size: UInt64 = 3
        var moved: [UInt64] = [3]
        /// The hosts at which the peer with the same last digit answers.
        var answering: [UInt64]
        var here: UInt64 = 1
        var oldNameLeadsToNewHost = false
        var pending: [UInt64] = []
        var warns = false
    }

    private static let scenes = [
        Scene(testDescription: "one has moved", answering: [1, 2]),
        Scene(testDescription: "one will move", answering: [1, 2, 3], pending: [3]),
        Scene(testDescription: "one will move, and one is down", answering: [1, 3], pending: [3]),
        Scene(testDescription: "only the moving one answers", answering: [3], pending: [3]),
        Scene(testDescription: "a stopped copy in a partition", answering: [1], warns: true),
        Scene(testDescription: "a running copy in a partition", answering: [1, 23], warns: true),
        Scene(
            testDescription: "a copy that has taken the old name", answering: [1, 23],
            oldNameLeadsToNewHost: true, warns: true),
        Scene(
            testDescription: "all have moved", moved: [1, 2, 3], answering: [], here: 21,
            warns: true),
        Scene(
            testDescription: "one has moved, and two will", moved: [1, 2, 3], answering: [1, 2],
            pending: [1, 2]),
        Scene(testDescription: "half of four answer", size: 4, answering: [1, 2], warns: true),
        Scene(testDescription: "three of five answer", size: 5, answering: [1, 2, 5]),
        Scene(
            testDescription: "the only machine has moved", size: 1, moved: [1], answering: [],
            here: 21, warns: true),
    ]

    private func address(_ host: UInt64) -> SocketAddress {
        SocketAddress(.ipv4(0x0A00_0000 | UInt32(host)), port: 7_001)
    }

    private func judge(_ scene: Scene) throws -> AddressUpdate {
        let state = try view(
            (1...scene.size).map { id -> Saying in
                scene.answering.contains { $0 % 10 == id } ? .stands(1) : .nothing
            })
        var seen = Whereabouts(machineAddresses: [address(scene.here).withPort(0)])
        for host in scene.answering {
            seen.survey.reports[address(host)] = state.report(of: NodeID(host % 10))
        }
        let moves = try scene.moved.map { id in
            let move = try MachineMove(
                id: NodeID(id), old: PeerAddress("old\(id):7001"), new: PeerAddress("new\(id):7001")
            )
            seen.resolved[move.old] = [address(scene.oldNameLeadsToNewHost ? id + 20 : id)]
            seen.resolved[move.new] = [address(id + 20)]
            seen.book.remember(
                .init(id: move.id, disk: id, name: "\(move.old)", address: address(id)))
            return move
        }
        return AddressUpdate(moves: moves, ownID: NodeID(1), members: state.members, seen, state)
    }

    @Test("it warns of a second service if silence hides a majority", arguments: scenes)
    func judgement(_ scene: Scene) throws {
        let update = try judge(scene)
        #expect(update.pendingMoves.map(\.id.number) == scene.pending)
        let notes = update.notes(cluster: "web").joined()
        for phrase in ["run twice", "writes can be lost", "raftctl recover"] {
            #expect(notes.contains(phrase) == scene.warns, "\(notes)")
        }
    }
}
