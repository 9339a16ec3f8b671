import RaftCommandLine
import RaftPOSIX
import Testing

@testable import RaftResources

struct ServiceArgumentsTests {
    @Test("the digest of a service depends on its options, but not on their spelling")
    func digest() throws {
        func digest(_ line: String) throws -> String {
            try parse(line.split(separator: " ").map(String.init)).serviceDigest
        }
        // Peers of different releases must agree on this value.
        #expect(try digest("--unit app --grace 5") == "dsnglv")
        #expect(try digest("--grace=5 --unit app.service") == "dsnglv")
        let lines = [
            "", "--unit a", "--unit a --unit b", "--unit b --unit a", "--on-change a", "-- a b",
            "-- ab", "--standby -- ab",
        ]
        #expect(try Set(lines.map(digest)).count == lines.count)
    }

    @Test("a peer counts as set up by hand if another drop-in decides on its ExecStart=")
    func setUpByHand() throws {
        let root = "/tmp/raft-drop-ins-\(UInt64.random(in: 0 ... .max))"
        let directory = "\(root)/raftd@web.service.d"
        for path in [root, directory] { try FileUtilities.makeReadableDirectory(path) }
        let files = [
            ("10-local.conf", "ExecStart=", false), ("50-raftctl.conf", "ExecStart=", true),
            ("limits.conf", "Nice=-5", true), ("override.conf", "ExecStart=", false),
        ]
        for (name, setting, expected) in files {
            try FileUtilities.write("[Service]\n\(setting)\n", to: "\(directory)/\(name)")
            #expect(PeerUnit.isSetUpByRaftctl(instance: "web", in: root) == expected)
        }
        for (name, _, _) in files { try FileUtilities.remove("\(directory)/\(name)") }
        for path in [directory, root] { FileUtilities.removeIfEmpty(path) }
    }

    @Test("a service may have 1,024 units, and more units or addresses are refused")
    func limit() throws {
        let units = (1...1_024).map { "--unit=app\($0)" }
        #expect(try ServiceOptions(parse(units)).units.count == 1_024)
        for flag in ["--unit", "--floating-ip"] {
            let arguments = try parse((1...1_025).flatMap { [flag, "fd00::\($0)"] })
            let error = #expect(throws: UsageError.self) { try ServiceOptions(arguments) }
            #expect(error?.description == "\(flag) is given 1025 times, but the limit is 1024")
        }
    }
}
