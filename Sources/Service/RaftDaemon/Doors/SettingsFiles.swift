internal import RaftAuthentication
internal import Raft
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftResources
internal import RaftServer

/// The files that SIGHUP reloads: the configuration and the keys.
struct SettingsFiles: Sendable {
    let id: NodeID

    /// The configuration that the peer was started with.
    let configuration: ClusterConfiguration
    let options: DaemonOptions

    /// What a file has, or why it cannot be used.
    enum Content<Value: Equatable & Sendable>: Equatable {
        case usable(Value)
        case mistake(String)

        fileprivate init(_ load: () throws -> Value) {
            do { self = .usable(try load()) } catch { self = .mistake("\(error)") }
        }
    }

    /// Each is `nil` if the peer has no such file, or if there is no news about it.
    struct Contents: Equatable {
        var configuration: Content<ClusterConfiguration>?
        var keys: Content<KeyRing>?
    }

    /// Reads both files, which may block.
    func read() -> Contents {
        Contents(
            configuration: options.configurationPath.map { path in
                Content { try ClusterConfiguration.load(path) }
            }, keys: options.keyFile.map { path in Content { try KeyFile.load(path) } })
    }

    /// The contents as inputs for a peer that logs at this level.
    func inputs(of contents: Contents, at level: LogLevel) -> [ServerInput] {
        let keys: ServerInput? =
            switch contents.keys {
            case .usable(let ring): .keysRead(ring)
            case .mistake(let reason): .keysRefused(reason)
            case nil: nil
            }
        return [contents.configuration.map { input(of: $0, at: level) }, keys].compactMap(\.self)
    }

    private func input(of content: Content<ClusterConfiguration>, at level: LogLevel) -> ServerInput
    {
        switch content {
        case .mistake(let reason): return .configurationRefused(reason)
        case .usable(let other):
            let wanted = options.logLevel(under: other)
            var change = configuration.change(to: other, for: id)
            change.logLevel = wanted == level ? nil : wanted
            let mark = Environment.inherited["INVOCATION_ID"].map(ServiceOptions.restartMark)
            if let mark, WholeFile.exists(mark) {
                change.restartKeys.append(ServiceOptions.restartKey)
            }
            return .configurationRead(change)
        }
    }
}

extension DaemonOptions {
    /// The least severe level to log: the option's, otherwise the configuration's.
    func logLevel(under configuration: ClusterConfiguration) -> LogLevel {
        logLevel ?? configuration.logLevel ?? .info
    }
}
