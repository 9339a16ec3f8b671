import Raft
import Testing

@testable import RaftServer

@Suite("A move that the cluster file announces before it happens")
struct AnnouncedMoveTests {
    /// Peer 1, whose file moves peer 3 away from 10.0.0.3.
    private struct Machine {
        var settings = Rig.settings()
        var rig = Rig()

        mutating func edit(_ id: UInt64 = 3, to host: UInt64) {
            settings.peers[Int(id) - 1] = .init(
                id: NodeID(id), address: "\(Rig.endpoint(host))", endpoint: Rig.endpoint(host))
        }

        mutating func reload() {
            save(rig.take(.configurationRead(.init(restartKeys: [], file: settings.file))))
        }

        mutating func restart() {
            for member in settings.record?.members ?? [] {
                settings.recordedEndpoints[member.id] = (1...40).map(Rig.endpoint).first {
                    "\($0)" == member.address
                }
            }
            rig = Rig(settings)
            save(rig.take(.started(StartupInfo(at: Rig.endpoint(1)))))
        }

        /// Returns whether a probe from peer 3 at this host gets its reply there.
        mutating func talksToPeer3(at host: UInt64) -> Bool {
            save(rig.hear(.probe(Probe(term: Term(1))), from: 3, at: Rig.endpoint(host)))
            return rig.actions.datagrams.contains { $0.destination == Rig.endpoint(host) }
        }

        mutating func save(_ actions: RigActions) {
            settings.addressBook = actions.peer.addressBook ?? settings.addressBook
        }
    }

    enum Announcement: CaseIterable {
        case whileRunning, whileStopped, toMajority, withCorrection, ofNewName
    }

    private func announce(_ announcement: Announcement) -> Machine {
        var machine = Machine()
        if announcement == .withCorrection {
            machine.edit(to: 32)
            machine.reload()
        }
        machine.edit(to: 23)
        if announcement == .ofNewName {
            machine.settings.peers[2] = .init(id: NodeID(3), address: "web3:7001", endpoint: nil)
        }
        if announcement != .whileStopped { machine.reload() }
        if announcement != .whileStopped, announcement != .whileRunning {
            machine.settings.record?.members[2].address = machine.settings.peers[2].address
        }
        return machine
    }

    @Test(
        "the old address works through restarts until the new one answers, and never after that",
        arguments: Announcement.allCases)
    func restarts(_ announcement: Announcement) {
        var machine = announce(announcement)
        var accepted: [Bool] = []
        for host: UInt64 in [3, 3, 23, 3, 23] {
            machine.restart()
            machine.save(machine.rig.take(.resolved(NodeID(3), [Rig.endpoint(23)])))
            accepted.append(machine.talksToPeer3(at: host))
        }
        #expect(accepted == [true, true, true, false, true])
    }

    @Test("an old address that the file gives to another peer is not kept", arguments: [1, 2])
    func reused(by id: UInt64) {
        var machine = announce(.whileRunning)
        machine.edit(id, to: 3)
        machine.restart()
        #expect(!machine.rig.server.peer.peers.movingPeers.contains(NodeID(3)))
    }
}
