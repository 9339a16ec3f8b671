import Foundation
import RaftPOSIX
import Testing

@testable import RaftControl
@testable import RaftControlKit
@testable import RaftctlTestKit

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

    @Test("a backup is kept under a dated name if an export has fewer than half as many keys")
    func shrunkenStore() throws {
        try withPeersAndFolder { peers, folder throws in
            let files = FileManager.default
            let file = "\(folder)/file"
            let dated = "\(file).1970-01-02T000001Z"
            let cases = [(2, nil), (3, dated), (4, "\(dated).2")]
            for (count, kept) in cases {
                let old = String(repeating: line, count: count)
                try FileUtilities.write(old, to: file)
                try files.setAttributes(
                    [
                        .posixPermissions: 0o640,
                        .modificationDate: Date(timeIntervalSince1970: 86_401),
                    ], ofItemAtPath: file)
                let output = CapturedOutput()
                let context = try peers.context("export --output \(file)", on: output)
                #expect(try Command.export.run(context) == .done)
                #expect(try text(file) == line)
                #expect(try files.contentsOfDirectory(atPath: folder).count == count - 1)
                guard let kept else { continue }
                #expect(output.errorText.hasSuffix("is kept as \(kept)\n"))
                let found = try FileUtilities.bytesAndPermissions(of: kept, atMost: 1_000)
                #expect(found.bytes == Array(old.utf8) && found.permissions == 0o640)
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
}
