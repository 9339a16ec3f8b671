import RaftAuthentication
import FoundationEssentials
import RaftConfiguration
import Testing

@Suite("Signing keys in the configuration")
struct KeysTests {
    private func configuration(
        _ fields: String, at path: String = "cluster.json"
    ) throws(ConfigurationError) -> ClusterConfiguration {
        let json = #"{"cluster":"a",\#(fields)"peers":[{"id":1,"address":"localhost:1"}]}"#
        return try ClusterConfiguration(json: Array(json.utf8), fileName: path)
    }

    @Test("by default, there is no key file and unsigned datagrams are refused")
    func defaults() throws {
        let configuration = try configuration("")
        #expect(configuration.keyFile == nil)
        #expect(configuration.unsigned == .refused)
    }

    @Test(
        "a relative key file path is resolved against the directory of the cluster file",
        arguments: [
            ("cluster.json", "cluster.key", "cluster.key"),
            ("/etc/raft/cluster.json", "cluster.key", "/etc/raft/cluster.key"),
            ("../cluster.json", "keys/a.key", "../keys/a.key"),
            ("/etc/raft/cluster.json", "/run/cluster.key", "/run/cluster.key"),
        ])
    func path(configuration path: String, keyFile: String, found: String) throws {
        #expect(try configuration(#""keyFile":"\#(keyFile)","#, at: path).keyFile == found)
    }

    @Test("the `unsigned` setting can be \"accepted\" or \"refused\"")
    func unsigned() throws {
        #expect(try configuration(#""unsigned":"accepted","#).unsigned == .accepted)
        #expect(try configuration(#""unsigned":"refused","#).unsigned == .refused)
    }

    @Test(
        "an invalid `keyFile` or `unsigned` setting is rejected with an error that names the setting",
        arguments: [
            (#""keyFile":"","#, #"keyFile: expected the path of a file with keys, found """#),
            (
                #""keyFile":"\#(String(repeating: "0123456789abcdef", count: 4))","#,
                "keyFile: expected the path of a file with keys, found a key"
            ),
            (#""unsigned":true,"#, #"unsigned: expected "refused" or "accepted", found true"#),
            (#""unsigned":"yes","#, #"unsigned: expected "refused" or "accepted", found "yes""#),
        ])
    func wrong(fields: String, message: String) {
        let error = #expect(throws: ConfigurationError.self) { try configuration(fields) }
        #expect(error?.description == "cluster.json: " + message)
    }

    @Test("a key file is loaded from disk, and each error gives the file name and the reason")
    func file() throws {
        let directory = FileManager.default.temporaryDirectory
            .appending(path: "raft-keys-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        let path = directory.appending(path: "cluster.key").path
        let line = KeyFile.formatKey([UInt8](repeating: 7, count: 32))
        func message(_ text: String, mode: Int) throws -> String? {
            try text.write(toFile: path, atomically: false, encoding: .utf8)
            try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: path)
            do throws(ConfigurationError) {
                #expect(
                    try KeyFile.load(path)
                        == KeyRing([Key(bytes: [UInt8](repeating: 7, count: 32))]))
                return nil
            } catch {
                return error.description
            }
        }
        #expect(try message(line + "\n", mode: 0o600) == nil)
        #expect(try message(line + "\n", mode: 0o640) == nil)
        #expect(
            try message(line, mode: 0o644)
                == "\(path): expected a file that only its owner and group can read (chmod o-rw),"
                + " found mode 644")
        #expect(
            try message("# mine\n\(line)0", mode: 0o600)
                == "\(path): line 2: expected a key of 64 hexadecimal digits (raftctl keygen prints"
                + " one), found 65 digits")
        #expect(
            try message(String(repeating: "#", count: KeyFile.maximumBytes + 1), mode: 0o600)
                == "\(path): expected a key file of at most 65536 bytes, found a longer one")
        for (other, found) in [
            (
                path + ".missing",
                "no such file; copy it from another machine of the cluster, or make the first one with raftctl keygen"
            ),
            (directory.path, "it is a directory"),
        ] {
            let error = #expect(throws: ConfigurationError.self) { try KeyFile.load(other) }
            #expect(error?.description == "\(other): \(found)")
            #expect(throws: try #require(error)) { try KeyFile.loadIfReadable(other) }
        }
    }
}
