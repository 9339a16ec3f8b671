import Raft
import RaftClient
import RaftCommandLine
import RaftConfiguration
import RaftResources
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftSetup

// What `join` and `update` predict about the running peer.
extension SetupPlanTests {
    @Test("a restart is due for the settings that differ from those that the peer has started with")
    func restartKeys() throws {
        let old = try setup()
        func keys(_ options: String, startedWith earlier: String? = nil, reported: String? = nil)
            throws -> [String]
        {
            var facts = try member()
            if let earlier {
                let text = try setup(earlier).files.clusterFileText
                facts.files[facts.startingConfigurationPath] = .init(text: text)
            }
            let view = try servingView { $0[0].restartKeys = reported }
            return SetupOutcome(installing: try setup(options), over: old.files, on: facts, view)
                .restartKeys
        }
        verify(try keys("--prefer db2"), are: "")
        verify(try keys("--port 7002"), are: "peers")

        // An earlier update has changed the port, and the peer has not restarted since.
        verify(try keys("", startedWith: "--port 7002"), are: "peers")
        verify(try keys("--prefer db2", startedWith: "--port 7002"), are: "peers")
        verify(try keys("--port 7002", startedWith: "--port 7002"), are: "")

        // The peer's report is about the present file, so it does not apply to a new one.
        verify(try keys("", reported: "unsigned, service, keyFile"), are: "keyFile\nunsigned")
        verify(try keys("--prefer db2", reported: "keyFile"), are: "")
    }

    @Test("a machine has moved only if its own host changes")
    func movedMachine() throws {
        let old = try setup().files
        func hasMoved(to machines: String, from old: SharedClusterFiles?) throws -> Bool {
            SetupOutcome(
                installing: try setup(machines: machines), over: old, on: try member(), nil
            ).hasMoved
        }
        let results = [
            try hasMoved(to: "new1 db2 db3", from: old),
            try hasMoved(to: "db1 new2 db3", from: old),
            try hasMoved(to: "db1 db2 db3", from: old),
            try hasMoved(to: "new1 db2 db3", from: nil),
        ]
        #expect(results == [true, false, false, false])
    }

    @Test("a machine that the file no longer lists is told to leave, under its recorded host")
    func unlistedMachine() throws {
        var facts = try member()
        facts.installedState.record = membershipRecord(of: [1, 2, 3, 4])
        func summary(of id: UInt64) -> [String] {
            SetupOutcome(of: NodeID(id), in: initRequest.file, on: facts, nil).summaryLines
        }
        verify(summary(of: 3), are: "This machine has reloaded raftd@web as db3.")
        verify(
            summary(of: 4),
            are: """
                This machine has reloaded raftd@web.
                /etc/raft/web.json no longer lists this machine. When raftctl members --wait has \
                returned, run: ssh db4 raftctl leave web
                """)
    }

    @Test("the gate of a former unit is mentioned only by the update that changes the units")
    func formerGates() throws {
        var facts = try member()
        facts.gatedUnits += ["old"].compactMap { UnitName($0) }
        let new = try setup()
        func gates(after options: String) throws -> [String] {
            SetupOutcome(installing: new, over: try setup(options).files, on: facts, nil)
                .formerGates
        }
        verify(
            try gates(after: "--unit old"), are: "/etc/systemd/system/old.service.d/raft-web.conf")
        verify(try gates(after: "--grace 5s"), are: "")
    }
}
