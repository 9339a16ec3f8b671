import Foundation
import RaftPOSIX
import Testing

@testable import RaftControl

@Suite("raftctl export --output")
struct BackupTests {
    /// Runs a test with fake peers whose store has one key, and with an empty folder for backups.
    private func withPeersAndFolder(_ body: (FakePeers, _ folder: String) throws -> Void) throws {
        let peers = try FakePeers()
        let folder = "\(peers.path).backups"
        try LocalFileSystem().makeDirectory(folder)
        defer {
            peers.stop()
            try? FileManager.default.removeItem(atPath: folder)
        }
        _ = peers.run("put a 1")
        try body(peers, folder)
    }

    private func text(_ path: String) throws -> String {
        String(decoding: try FileUtilities.read(path, atMost: 1_000), as: UTF8.self)
    }

    private let line = #"{"key":"a","value":"1","revision":1,"exportedKeys":1}"# + "\n"

    @Test(
        "export --output writes a file with the key count, and a failed export leaves the old file intact"
    )
    func whole() throws {
        try withPeersAndFolder { peers, folder throws in
            let file = "\(folder)/store.jsonl"
            #expect(peers.run("export --output \(file)") == Outcome(text: "", status: .done))
            #expect(try text(file) == line)
            #expect(peers.run("export --output -").text == line)
            #expect(peers.run("export --output \(folder)/no/file").status == .systemCallFailed)
            #expect(peers.run("export --output \(folder)").status == .systemCallFailed)
            peers.change { $0.leader = nil }
            #expect(peers.run("export --output \(file) --timeout 50").status == .tryAgain)
            #expect(try text(file) == line)
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == ["store.jsonl"])
        }
    }

    @Test(
        "export --output through a symbolic link keeps the link and the permissions of the existing file"
    )
    func link() throws {
        try withPeersAndFolder { peers, folder throws in
            let files = FileManager.default
            let file = "\(folder)/file"
            try FileUtilities.write("old", to: file)
            try files.setAttributes([.posixPermissions: 0o640], ofItemAtPath: file)
            try files.createSymbolicLink(atPath: "\(folder)/link", withDestinationPath: "file")
            #expect(peers.run("export --output \(folder)/link").status == .done)
            #expect(try text(file) == line)
            #expect(try FileUtilities.bytesAndPermissions(of: file, atMost: 1).permissions == 0o640)
            #expect(try files.destinationOfSymbolicLink(atPath: "\(folder)/link") == "file")
        }
    }

    @Test("an empty store replaces no file that has content, not even through a link")
    func emptyStore() throws {
        try withPeersAndFolder { peers, folder throws in
            let file = "\(folder)/file"
            try FileManager.default.createSymbolicLink(
                atPath: "\(folder)/link", withDestinationPath: "file")
            #expect(peers.run("export --output \(file)").status == .done)
            #expect(peers.run("delete a").status == .done)
            for name in ["file", "link"] {
                #expect(peers.run("export --output \(folder)/\(name)").status == .no)
            }
            #expect(try text(file) == line)
            for path in ["\(folder)/new", "\(folder)/new", "/dev/null"] {
                #expect(peers.run("export --output \(path)").status == .done)
            }
        }
    }

    @Test("only its owner can read a new export")
    func newFile() throws {
        try withPeersAndFolder { peers, folder throws in
            let file = "\(folder)/file"
            #expect(peers.run("export --output \(file)").status == .done)
            #expect(try FileUtilities.bytesAndPermissions(of: file, atMost: 1).permissions == 0o600)
        }
    }

    @Test("raftctl import reports how many keys it wrote, even if the file is empty")
    func reportsKeyCount() throws {
        try withPeersAndFolder { peers, folder throws in
            for (content, words) in [
                ("", "wrote 0 keys: the file has no keys"),
                (line + #"{"key":"b","value":""}"#, "wrote 1 key; 1 had the same value already"),
            ] {
                try FileUtilities.write(content, to: "\(folder)/file")
                let output = CapturedOutput()
                let context = try peers.context("import \(folder)/file", on: output)
                #expect(try Command.import.run(context) == .done)
                #expect(output.errorText == "raftctl: \(words)\n")
            }
        }
    }

    @Test(
        "an export from outside the file's group keeps its access list, and gives its own group nothing",
        .enabled(if: ProcessID.isRoot, "needs the right to change its user"))
    func accessList() async {
        await #expect(processExitsWith: .success) {
            let folder = try FileUtilities.makeUniqueDirectory("/tmp/raft-backups.")
            defer { try? FileManager.default.removeItem(atPath: folder) }
            // The owner and user 4242 may write, and the owning group has the given rights.
            func list(group: UInt8) -> [UInt8] {
                let entries: [(tag: UInt8, rights: UInt8)] = [
                    (1, 6), (2, 6), (4, group), (16, 6), (32, 0),
                ]
                return [2, 0, 0, 0]
                    + entries.flatMap { tag, rights -> [UInt8] in
                        [tag, 0, rights, 0] + (tag == 2 ? [146, 16, 0, 0] : [255, 255, 255, 255])
                    }
            }
            let (file, name) = ("\(folder)/file", "system.posix_acl_access")
            try FileUtilities.write("old", to: file)
            var stored = list(group: 4)
            try #require(unsafe setxattr(file, name, stored, stored.count, 0) == 0)
            try #require(unsafe chown(folder, 4_242, 4_242) == 0 && setgroups(0, nil) == 0)
            try #require(setgid(4_242) == 0 && setuid(4_242) == 0)
            #expect(try !FileUtilities.replace(file, with: [1]))
            #expect(unsafe getxattr(file, name, &stored, stored.count) == stored.count)
            #expect(stored == list(group: 0))
        }
    }
}
