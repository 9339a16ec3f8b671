import Raft
import RaftCommandLine
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControlKit
@testable import RaftSetup

@Suite("Whether raftctl update finds that its machine has missed a change")
struct MissedChangeTests {
    /// What another member says, where 0, 1 and 2 stand for three versions of the files.
    enum Other {
        case runs(Int)
        case awaitsRestart(running: Int)
        case hasRefusedReload(running: Int)
        case down
    }

    struct Scene: CustomTestStringConvertible {
        let testDescription: String
        /// The versions that this machine has had, the present one last.
        var had: [Int]
        var isInvited = true
        var updatesTo: Int?
        /// The version that this machine's own peer runs, if it answers.
        var runs: Int?
        var others: [Other]
        var isRefused = false
    }

    private static let scenes = [
        Scene(testDescription: "all agree", had: [0], others: [.runs(0), .runs(0)]),
        Scene(
            testDescription: "it has missed a change", had: [0], others: [.runs(1), .runs(1)],
            isRefused: true),
        Scene(
            testDescription: "it has missed a change, and another is down", had: [0],
            others: [.runs(1), .down], isRefused: true),
        Scene(
            testDescription: "two of five have missed a change", had: [0],
            others: [.runs(0), .runs(1), .runs(1), .runs(1)], isRefused: true),
        Scene(
            testDescription: "it has missed a change, and has one of its own", had: [0, 2],
            isInvited: false, others: [.runs(1), .runs(1)], isRefused: true),
        Scene(
            testDescription: "it has missed the way back", had: [0, 1],
            others: [.runs(0), .runs(0)], isRefused: true),
        Scene(
            testDescription: "the update repeats the missed change", had: [0], updatesTo: 1,
            others: [.runs(1), .runs(1)]),
        Scene(
            testDescription: "the only other survivor is behind", had: [0, 1],
            others: [.runs(0), .down]),
        Scene(testDescription: "it is the only survivor", had: [0], others: [.down, .down]),
        Scene(
            testDescription: "its own update has reached nobody", had: [0, 1], isInvited: false,
            others: [.runs(0), .runs(0)]),
        Scene(
            testDescription: "another's update has reached nobody", had: [0],
            others: [.runs(1), .runs(0)]),
        Scene(
            testDescription: "the others have refused its files", had: [1],
            others: [.hasRefusedReload(running: 0), .hasRefusedReload(running: 0)]),
    ]

    private static let scenesBeforeRestart = [
        Scene(
            testDescription: "it has missed the invitation", had: [0], updatesTo: 2,
            others: [.awaitsRestart(running: 0), .awaitsRestart(running: 0)], isRefused: true),
        Scene(
            testDescription: "it has got the invitation", had: [0, 1],
            others: [.awaitsRestart(running: 0), .awaitsRestart(running: 0)]),
        Scene(
            testDescription: "it has taken its update back", had: [1, 0], isInvited: false,
            others: [.awaitsRestart(running: 0), .awaitsRestart(running: 0)]),
    ]

    /// Returns one of several versions of the files, which differ only in `part`.
    private func files(_ version: Int, of part: SharedPart) throws -> SharedClusterFiles {
        func number(_ changing: SharedPart) -> Int { changing == part ? version + 1 : 1 }
        let options = "db1 db2 db3 --port 700\(number(.clusterFile)) -- app\(number(.service))"
        var files = try FakeMachine.invitation(options).files
        files.keyFileText = String(repeating: "\(number(.signingKey))a3c", count: 16)
        if version > 0, part == .bootstrap || part == .unsigned {
            let setting =
                part == .bootstrap
                ? #""bootstrap": true"# : #""bootstrap": false, "unsigned": "accepted""#
            files.clusterFileText.replace(#""bootstrap": false"#, with: setting)
        }
        return files
    }

    private func report(of id: NodeID, _ other: Other, _ part: SharedPart) throws -> StateReport? {
        var report = try #require(view([.stands(1)]).reports.first)
        report.id = id
        let version: Int
        switch other {
        case .down: return nil
        case .runs(let running): version = running
        case .awaitsRestart(let running):
            version = running
            report.restartKeys = part == .service ? "service" : "electionTimeoutMilliseconds"
        case .hasRefusedReload(let running):
            version = running
            report.reloadError = "bad"
        }
        let files = try files(version, of: part)
        report.serviceDigest = files.service.digest
        report.configuration = try files.configuration(at: SetupPaths(name: "demo")).digest
        // The check must also work during a rolling upgrade.
        report.version = id == NodeID(1) ? ProgramSyntax.version : "0.11.0"
        report.mayBootstrap = part == .bootstrap && version > 0
        report.acceptsUnsigned = part == .unsigned && version > 0
        report.key = SharedPart.signingKey.digest(of: files).map { String($0.suffix(8)) }
        return report
    }

    private func missedPart(in scene: Scene, _ part: SharedPart) throws -> SharedPart? {
        let versions = try scene.had.map { try files($0, of: part) }
        let present = try #require(versions.last)
        var state = InstalledClusterState(paths: SetupPaths(name: "demo"))
        state.record = FakeMachine.record(of: Array(1...UInt64(scene.others.count + 1)))
        state.note = SetupProgressNote(
            version: .init(changedAt: scene.isInvited ? 1 : 3, issuedAt: 2), digest: present.digest)
        state.note?.remember(versions)
        var seen = try view(Array(repeating: .nothing, count: scene.others.count + 1))
        for (index, other) in scene.others.enumerated() {
            guard let report = try report(of: seen.peers[index + 1].id, other, part) else {
                continue
            }
            seen.peers[index + 1].status = .answered(report)
        }
        if let runs = scene.runs, let own = try report(of: NodeID(1), .runs(runs), part) {
            seen.peers[0].status = .answered(own)
        }
        return MissedChangeCheck(
            files: present,
            newFiles: try scene.updatesTo.map { try files($0, of: part) } ?? present,
            installedState: state, ownID: NodeID(1), view: seen
        ).missedChange?.part
    }

    @Test("only a machine that is behind the others is refused", arguments: scenes)
    func running(_ scene: Scene) throws {
        // A setting that is on or off has no third version.
        let parts = SharedPart.allCases.prefix(scene.had.contains(2) ? 3 : .max)
        for part in parts {
            #expect(try missedPart(in: scene, part) == (scene.isRefused ? part : nil))
        }
    }

    @Test("a machine that has rolled out a service is refused if it has missed the way back")
    func ownRolloutWasTakenBack() throws {
        var scene = Scene(
            testDescription: "", had: [0, 1], isInvited: false, runs: 1,
            others: [.runs(0), .runs(0)])
        #expect(try missedPart(in: scene, .service) == .service)
        scene.runs = 0
        #expect(try missedPart(in: scene, .service) == nil)
    }

    @Test("a change counts before the others have restarted", arguments: scenesBeforeRestart)
    func beforeRestart(_ scene: Scene) throws {
        for part in [SharedPart.service, .clusterFile] {
            #expect(try missedPart(in: scene, part) == (scene.isRefused ? part : nil))
        }
    }
}
