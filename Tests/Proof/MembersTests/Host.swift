import Raft
import RaftServer
import RaftService
import RaftWire

@testable import RaftSimulation

/// The peers of a `cluster.json`, as a map from each peer's id to its host number.
typealias File = [Int: Int]

/// Returns a cluster file in which each of the given ids is on the host with the same number.
func file(_ ids: some Sequence<Int>) -> File { SimulatedClusterFile(ids: ids).hosts }

extension NodeID {
    init(_ id: Int) { self.init(UInt64(id)) }
}

/// Gives a test access to one machine of the simulated cluster.
final class Host {
    let index: Int
    private unowned let fixture: ClusterFixture

    /// The time until which the machine receives no datagrams.
    var deafUntil = Instant.zero
    /// The time until which the datagrams that the machine sends are held back.
    var lateUntil = Instant.zero

    init(_ index: Int, on fixture: ClusterFixture) {
        self.index = index
        self.fixture = fixture
    }

    var peer: SimulatedPeer { fixture.cluster.peers[index] }
    var id: Int { Int(fixture.cluster.peers[index].id.number) }

    var host: Int {
        get { fixture.cluster.network.addresses.host(of: index) }
        set { fixture.cluster.network.addresses.moveMachine(index, to: newValue) }
    }

    /// The machine's `cluster.json`.
    ///
    /// A change takes effect at the next reload or start.
    var file: SimulatedClusterFile {
        get { fixture.cluster.peers[index].file }
        set { fixture.cluster.peers[index].file = newValue }
    }

    /// The machine's disk, which a test may replace while the machine is off.
    var directory: SimulatedDisk {
        get { fixture.cluster.peers[index].disk }
        set { fixture.cluster.mount(newValue, at: index) }
    }

    /// Whether the machine has no disk id, and so writes no membership record.
    var lacksDiskID: Bool {
        get { directory.id == nil }
        set {
            let id = newValue ? nil : directory.id ?? fixture.cluster.newDiskID()
            fixture.cluster.peers[index].disk.id = id
        }
    }

    /// Whether the disk has no room for a membership record.
    var isFull: Bool {
        get { fixture.cluster.peers[index].refusesRecords }
        set { fixture.cluster.peers[index].refusesRecords = newValue }
    }

    /// The time until which the machine's disk completes no write.
    var stalledUntil: Instant {
        get {
            Instant(microseconds: UInt64(fixture.cluster.peers[index].stalledUntil.microseconds))
        }
        set { fixture.cluster.peers[index].stalledUntil = .zero + Int64(newValue.microseconds) }
    }

    var isUp: Bool { fixture.cluster.peers[index].isUp }
    var server: RaftServer<SimulatedStateMachine>? { isUp ? peer.server.peer : nil }
    var node: RaftNode? { isUp ? fixture.cluster.peers[index].node : nil }
    var isLeader: Bool { node?.isLeader == true }

    /// Whether the service's command is running on the machine.
    var isWorking: Bool { fixture.cluster.peers[index].command != nil }

    /// The membership record on the machine's disk.
    var record: MembershipRecord? { fixture.cluster.peers[index].disk.record }

    var lines: [LogLine] { fixture.cluster.peers[index].log }

    func logged(_ event: String) -> Bool { lines.contains { $0.event == event } }
}
