import Raft
import RaftConfiguration
import RaftPOSIX
import RaftWire
import Testing

@testable import RaftClient
@testable import RaftSetup

@Suite("Telling a machine that moves from a clone")
struct WhereaboutsTests {
    /// What is seen of peer 3, which is said to move from the name `old` to the name `new`.
    ///
    /// A number stands for the address 10.0.0.N, and 0 for 127.0.1.1.
    struct Scene: CustomTestStringConvertible {
        let testDescription: String
        var old: [UInt32] = [3]
        var new: [UInt32] = [9]
        var remembered: UInt32?
        var here: UInt32 = 1
        var answering: [UInt32] = [3]
        var closed: [UInt32] = []
        var sharesInterface = false
        let expected: Whereabouts.MoveState
    }

    private static func address(_ number: UInt32) -> SocketAddress {
        SocketAddress(.ipv4(number == 0 ? 0x7F00_0101 : 0x0A00_0000 | number), port: 7_001)
    }

    private static let scenes = [
        Scene(testDescription: "it has moved", answering: [9], expected: .oldIsSilent),
        Scene(testDescription: "it will move", expected: .newIsAbsent),
        Scene(testDescription: "this machine will move", here: 3, expected: .newIsAbsent),
        Scene(
            testDescription: "it was renamed", old: [], new: [3], remembered: 3,
            expected: .sameMachine),
        Scene(
            testDescription: "it has a second address", closed: [9], sharesInterface: true,
            expected: .sameMachine),
        Scene(
            testDescription: "it keeps one of its name's addresses", old: [3, 9],
            answering: [3, 9], expected: .sameMachine),
        Scene(testDescription: "this machine is the clone", here: 9, expected: .twoMachines),
        Scene(
            testDescription: "this clone answers under the old name too", old: [0], remembered: 3,
            here: 9, answering: [0, 3], expected: .twoMachines),
        Scene(
            testDescription: "this machine is the original", here: 3, closed: [9],
            expected: .twoMachines),
        Scene(testDescription: "a stopped clone", closed: [9], expected: .perhapsTwoMachines),
        Scene(
            testDescription: "a running clone", answering: [3, 9], expected: .perhapsTwoMachines),
    ]

    @Test("a move is judged by where the peer answers", arguments: scenes)
    func state(_ scene: Scene) throws {
        let id = NodeID(3)
        let move = try MachineMove(
            id: id, old: PeerAddress("old:7001"), new: PeerAddress("new:7001"))
        var seen = Whereabouts(machineAddresses: [Self.address(scene.here).withPort(0)])
        seen.resolved = [
            move.old: scene.old.map(Self.address), move.new: scene.new.map(Self.address),
        ]
        if let number = scene.remembered {
            seen.book.remember(
                .init(id: id, disk: 3, name: "old:7001", address: Self.address(number)))
        }
        for number in scene.answering {
            seen.survey.reports[Self.address(number)] = StateReport(
                id: id, role: .follower, term: Term(1), leader: nil, votedFor: nil,
                commitIndex: .zero, lastLog: .zero)
        }
        seen.survey.closedPorts = Set(scene.closed.map(Self.address))
        seen.hardwareAddresses = [
            Self.address(3): "a", Self.address(9): scene.sharesInterface ? "a" : "b",
        ]
        #expect(seen.state(of: move) == scene.expected)
    }
}
