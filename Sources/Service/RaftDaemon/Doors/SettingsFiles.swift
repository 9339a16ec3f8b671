internal import RaftAuthentication
internal import Raft
internal import RaftConfiguration
internal import RaftHost
internal import RaftServer

/// The files that SIGHUP reloads: the configuration and the keys.
struct SettingsFiles: Sendable {
    let id: NodeID

    /// The configuration that the peer was started with.
    let configuration: ClusterConfiguration
    let options: DaemonOptions

    /// Reads the files, and compares their log level with the present one.
    func read(at level: LogLevel) -> [ServerInput] {
        let configuration = options.configurationPath.map { readConfiguration($0, at: level) }
        return [configuration, options.keyFile.map(readKeys)].compactMap(\.self)
    }

    private func readConfiguration(_ path: String, at level: LogLevel) -> ServerInput {
        do throws(ConfigurationError) {
            let other = try ClusterConfiguration.load(path)
            let wanted = options.logLevel(under: other)
            var change = configuration.change(to: other, for: id)
            change.logLevel = wanted == level ? nil : wanted
            return .configurationRead(change)
        } catch {
            return .configurationRefused("\(error)")
        }
    }

    private func readKeys(_ path: String) -> ServerInput {
        do throws(ConfigurationError) {
            return .keysRead(try KeyFile.load(path))
        } catch {
            return .keysRefused("\(error)")
        }
    }
}

extension DaemonOptions {
    /// The least severe level to log: the option's, otherwise the configuration's.
    func logLevel(under configuration: ClusterConfiguration) -> LogLevel {
        logLevel ?? configuration.logLevel ?? .info
    }
}
