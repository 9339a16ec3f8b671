import Glibc
import Raft
import RaftPOSIX
import RaftConfiguration
import RaftServer
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService

@Suite("The log level, and reloading settings")
struct SettingsFilesTests {
    @Test(
        "--log-level overrides the log level in the cluster file, and the default is info",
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

    @Test("reloading the cluster file changes the log level, unless --log-level was given")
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
            return files.inputs(for: files.read(), currentLogLevel: present).map { input in
                if case .configurationRead(let change) = input { change.logLevel } else { nil }
            }
        }
        #expect(try level(nil, at: .info) == [.debug])
        #expect(try level(nil, at: .debug) == [nil])
        #expect(try level(.error, at: .error) == [nil])
        try directory.write(#"{"cluster":"demo",\#(peers)}"#, to: "cluster.json")
        #expect(try level(nil, at: .debug) == [.info])
    }

    /// Advances the reader to this time, waits for the read to finish, and returns the files that
    /// it reports.
    private func nextUpdate(
        _ reader: inout SettingsReader, _ files: SettingsFiles, after seconds: Int64
    ) throws -> SettingsFiles.Contents? {
        let now = Instant.zero + .seconds(seconds)
        if let update = reader.advance(files, at: now) { return update }
        _ = try Poll.wait(for: [try #require(reader.descriptor)], until: .now + .seconds(20))
        return reader.advance(files, at: now)
    }

    @Test(
        "a changed key file is reported once, and an explicit reload rereads the cluster file too"
    )
    func watchedKeys() throws {
        let directory = try DaemonDirectory()
        func writeKey(_ digit: String) throws -> String {
            try directory.write(String(repeating: digit + "3c", count: 21) + "a\n", to: "key")
        }
        let json = #"{"cluster":"demo","peers":[{"id":1,"address":"127.0.0.1:1"}]}"#
        let files = SettingsFiles(
            id: NodeID(1), configuration: try DaemonDirectory.configuration(port: 1),
            options: DaemonOptions(
                directory: "data", configurationPath: try directory.write(json, to: "cluster.json"),
                keyFile: try writeKey("1")))
        var reader = SettingsReader(watching: files.read())
        #expect(try nextUpdate(&reader, files, after: 1) == SettingsFiles.Contents())
        _ = try writeKey("2")
        guard case .usable? = files.read().keys else { throw Unexpected() }
        #expect(try nextUpdate(&reader, files, after: 2) == .init(keys: files.read().keys))
        #expect(try nextUpdate(&reader, files, after: 3) == SettingsFiles.Contents())
        reader.requestReload()
        #expect(try nextUpdate(&reader, files, after: 3) == files.read())
    }

    @Test("the outcome of a requested reload is reported once, when the server has decided")
    func outcome() throws {
        let directory = try DaemonDirectory()
        let files = SettingsFiles(
            id: NodeID(1), configuration: try DaemonDirectory.configuration(port: 1),
            options: DaemonOptions(directory: "data", keyFile: "/no/such/key"))
        var reader = SettingsReader(watching: files.read())
        _ = try nextUpdate(&reader, files, after: 1)
        #expect(reader.takeOutcome(isAccepted: false) == nil)
        reader.requestReload()
        #expect(reader.takeOutcome(isAccepted: true) == nil)
        _ = try nextUpdate(&reader, files, after: 2)
        #expect(reader.takeOutcome(isAccepted: nil) == nil)
        #expect(reader.outcomeDeadline != nil)
        let refusal = ReloadOutcomeFile.Outcome(readAt: .zero + .seconds(2), isAccepted: false)
        #expect(reader.takeOutcome(isAccepted: false) == refusal)
        #expect(reader.outcomeDeadline == nil)

        let file = ReloadOutcomeFile(in: directory.path)
        #expect(file.read() == nil)
        file.write(refusal)
        #expect(file.read() == refusal)
    }

    @Test("a cluster file whose read hangs does not block the event loop during a reload")
    func hangingFile() async {
        await #expect(processExitsWith: .success) { try SettingsFilesTests().readHangingFile() }
    }

    private func readHangingFile() throws {
        // The thread outlives its reader, as it does at the end of the daemon.
        SignalPipe.ignoreBrokenPipes()
        let directory = try DaemonDirectory()
        let path = directory.file("cluster.json")
        try #require(unsafe mkfifo(path, 0o600) == 0)
        let files = SettingsFiles(
            id: NodeID(1), configuration: try DaemonDirectory.configuration(port: 1),
            options: DaemonOptions(directory: "data", configurationPath: path))
        // A FIFO that has a writer never reaches end of file, so reading it blocks.
        let writer = unsafe open(path, O_RDWR | O_CLOEXEC)
        defer { close(writer) }
        var reader = SettingsReader()
        #expect(reader.deadline == nil)
        reader.requestReload()
        for _ in 1...2 { #expect(reader.advance(files, at: .now) == nil) }
    }

    @Test("if the key file cannot be read during a reload, the error names the file")
    func keys() throws {
        let options = DaemonOptions(directory: "data", keyFile: "/no/such/key")
        let files = SettingsFiles(
            id: NodeID(1), configuration: try DaemonDirectory.configuration(port: 1),
            options: options)
        let inputs = files.inputs(for: files.read(), currentLogLevel: .info)
        guard case .keysRefused(let reason)? = inputs.first else {
            return #expect(Bool(false), "\(inputs)")
        }
        #expect(reason.contains("/no/such/key"))
    }
}
