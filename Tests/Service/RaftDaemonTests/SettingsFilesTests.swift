import Raft
import RaftConfiguration
import RaftServer
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

@Suite("The log level, and reloading settings")
struct SettingsFilesTests {
    @Test(
        "--log-level overrides the file, and the default is info",
        arguments: [
            (LogLevel?.none, LogLevel?.none, LogLevel.info), (nil, .debug, .debug),
            (.error, .debug, .error), (.error, nil, .error),
        ])
    func level(_ flag: LogLevel?, _ file: LogLevel?, _ expected: LogLevel) throws {
        let line = file.map { #""logLevel":"\#($0.rawValue)","# } ?? ""
        let json = #"{"cluster":"demo",\#(line)"peers":[{"id":1,"address":"a:1"}]}"#
        let configuration = try ClusterConfiguration(json: Array(json.utf8), fileName: "a.json")
        let options = DaemonOptions(directory: "data", logLevel: flag)
        #expect(options.logLevel(under: configuration) == expected)
    }

    @Test("reloading the file changes the level, unless --log-level was given")
    func readAgain() throws {
        let directory = try DaemonDirectory()
        let peers = #""peers":[{"id":1,"address":"127.0.0.1:1"}]"#
        let path = try directory.write(
            #"{"cluster":"demo","logLevel":"debug",\#(peers)}"#, to: "cluster.json")
        func level(_ flag: LogLevel?, at present: LogLevel) throws -> [LogLevel?] {
            let options = DaemonOptions(
                directory: directory.path, configurationPath: path, logLevel: flag)
            let files = SettingsFiles(
                id: NodeID(1), configuration: try DaemonDirectory.configuration(port: 1),
                options: options)
            return files.read(at: present).map { input in
                if case .configurationRead(let change) = input { change.logLevel } else { nil }
            }
        }
        #expect(try level(nil, at: .info) == [.debug])
        #expect(try level(nil, at: .debug) == [nil])
        #expect(try level(.error, at: .error) == [nil])
        try directory.write(#"{"cluster":"demo",\#(peers)}"#, to: "cluster.json")
        #expect(try level(nil, at: .debug) == [.info])
    }

    @Test("A key file that cannot be read again is refused, with the reason")
    func keys() throws {
        let options = DaemonOptions(directory: "data", keyFile: "/no/such/key")
        let files = SettingsFiles(
            id: NodeID(1), configuration: try DaemonDirectory.configuration(port: 1),
            options: options)
        let inputs = files.read(at: .info)
        guard case .keysRefused(let reason)? = inputs.first else {
            return #expect(Bool(false), "\(inputs)")
        }
        #expect(reason.contains("/no/such/key"))
    }
}
