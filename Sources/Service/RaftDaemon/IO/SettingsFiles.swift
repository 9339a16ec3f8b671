internal import RaftAuthentication
internal import Raft
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftResources
internal import RaftServer

/// The two files that `raftd` reloads on SIGHUP: the cluster file and the key file.
struct SettingsFiles: Sendable {
    let id: NodeID

    /// The configuration that the peer was started with.
    let configuration: ClusterConfiguration
    let options: DaemonOptions

    /// The result of loading one settings file.
    enum LoadResult<Value: Equatable & Sendable>: Equatable {
        /// The file is valid, and contains this value.
        case usable(Value)
        /// The file cannot be used, for the given reason.
        case invalid(String)

        fileprivate init(_ load: () throws -> Value) {
            do { self = .usable(try load()) } catch { self = .invalid("\(error)") }
        }
    }

    /// The results of loading the cluster file and the key file.
    ///
    /// A property is `nil` if the peer has no such file, or if the file has not changed since the
    /// previous read.
    struct Contents: Equatable {
        var configuration: LoadResult<ClusterConfiguration>?
        var keys: LoadResult<KeyRing>?
    }

    /// Reads the cluster file and the key file.
    ///
    /// This call blocks if the file system hangs.
    func read() -> Contents {
        Contents(
            configuration: options.configurationPath.map { path in
                LoadResult { try ClusterConfiguration.load(path) }
            }, keys: options.keyFile.map { path in LoadResult { try KeyFile.load(path) } })
    }

    /// Converts the loaded files into inputs for the server.
    ///
    /// `level` is compared with the log level in the cluster file, to detect a change.
    func inputs(for contents: Contents, currentLogLevel level: LogLevel) -> [ServerInput] {
        let keys: ServerInput? =
            switch contents.keys {
            case .usable(let ring): .keysRead(ring)
            case .invalid(let reason): .keysRefused(reason)
            case nil: nil
            }
        return [
            contents.configuration.map { configurationInput(for: $0, currentLogLevel: level) },
            keys,
        ]
        .compactMap(\.self)
    }

    private func configurationInput(
        for content: LoadResult<ClusterConfiguration>, currentLogLevel level: LogLevel
    ) -> ServerInput {
        switch content {
        case .invalid(let reason): return .configurationRefused(reason)
        case .usable(let other):
            let wanted = options.logLevel(under: other)
            var change = configuration.configurationChange(to: other, for: id)
            change.logLevel = wanted == level ? nil : wanted
            // `raftctl` creates this file if it has changed the service since `raftd` started.
            let mark = Environment.inherited["INVOCATION_ID"].map(ServiceOptions.restartMarkerPath)
            if let mark, FileUtilities.exists(mark) {
                change.markServiceAsOutdated()
            }
            return .configurationRead(change)
        }
    }
}

extension DaemonOptions {
    /// Returns the least severe level to log.
    ///
    /// `--log-level` takes precedence over the cluster file, and the default is `info`.
    func logLevel(under configuration: ClusterConfiguration) -> LogLevel {
        logLevel ?? configuration.logLevel ?? .info
    }
}
