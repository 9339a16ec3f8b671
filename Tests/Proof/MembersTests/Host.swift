import Raft
import RaftServer
import RaftService
import RaftWire

@testable import RaftSimulation

/// The peers of a `cluster.json`: the host of each id.
typealias File = [Int: Int]

/// The file in which each of these ids is on the host of the same number.
func file(_ ids: some Sequence<Int>) -> File { SimulatedClusterFile(ids: ids).hosts }

extension NodeID {
    init(_ id: Int) { self.init(UInt64(id)) }
}

/// A story's handle on one machine of the simulated cluster.
final class Host {
    let index: Int
    private unowned let stage: Stage

    /// Until when it hears nothing, and its datagrams are held up.
    var deafUntil = Instant.zero
    var lateUntil = Instant.zero

    init(_ index: Int, on stage: Stage) {
        self.index = index
        self.stage = stage
    }

    var peer: SimulatedPeer { stage.cluster.peers[index] }
    var id: Int { Int(stage.cluster.peers[index].id.number) }

    var host: Int {
        get { stage.cluster.network.addresses.host(of: index) }
        set { stage.cluster.network.addresses.move(index, to: newValue) }
    }

    /// Its `cluster.json`; a change counts from the next reload or start on.
    var file: SimulatedClusterFile {
        get { stage.cluster.peers[index].file }
        set { stage.cluster.peers[index].file = newValue }
    }

    /// Its disk, which a story may replace while the machine is off.
    var directory: SimulatedDisk {
        get { stage.cluster.peers[index].disk }
        set { stage.cluster.mount(newValue, at: index) }
    }

    /// An earlier version has no disk id, and no record.
    var isEarlierVersion: Bool {
        get { directory.id == nil }
        set {
            let id = newValue ? nil : directory.id ?? stage.cluster.newDiskID(at: index)
            stage.cluster.peers[index].disk.id = id
        }
    }

    /// Whether the disk has no room for a record.
    var isFull: Bool {
        get { stage.cluster.peers[index].refusesRecords }
        set { stage.cluster.peers[index].refusesRecords = newValue }
    }

    /// Until when its disk ends no write.
    var stalledUntil: Instant {
        get { Instant(microseconds: UInt64(stage.cluster.peers[index].stalledUntil.microseconds)) }
        set { stage.cluster.peers[index].stalledUntil = .zero + Int64(newValue.microseconds) }
    }

    var isUp: Bool { stage.cluster.peers[index].isUp }
    var server: RaftServer<SimulatedStateMachine>? { isUp ? peer.server.peer : nil }
    var node: RaftNode? { isUp ? stage.cluster.peers[index].node : nil }
    var isLeader: Bool { node?.isLeader == true }

    /// Whether its command runs.
    var isWorking: Bool { stage.cluster.peers[index].command != nil }

    /// The record on its disk.
    var record: MembershipRecord? { stage.cluster.peers[index].disk.record }

    var lines: [LogLine] { stage.cluster.peers[index].log }

    func logged(_ event: String) -> Bool { lines.contains { $0.event == event } }
}
