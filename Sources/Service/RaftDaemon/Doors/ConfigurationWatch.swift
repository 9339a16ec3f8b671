internal import Raft
internal import RaftConfiguration
internal import RaftHost

/// Notices that `cluster.json` has changed, for `--watch-config`.
///
/// It reads the file by its path, because Kubernetes replaces a symbolic link above the file, which
/// no watch of the file would see. It reads on a thread, because a file system may hang.
struct ConfigurationWatch {
    private enum Content: Equatable {
        case usable(ClusterConfiguration)
        case mistake(String)
    }

    private var reader = Jobs<String, Content> { path in
        do { return .usable(try ClusterConfiguration.load(path)) } catch {
            return .mistake("\(error)")
        }
    }

    private let path: String
    private var last: Content
    private var isReading = false
    private(set) var deadline = Instant.zero

    private static let pause = Duration.milliseconds(250)

    init(_ path: String, from configuration: ClusterConfiguration) {
        (self.path, last) = (path, .usable(configuration.asListed))
    }

    /// Whether the file has changed since the last call that said so.
    mutating func hasChanged(at now: Instant) -> Bool {
        guard now >= deadline else { return false }
        deadline = now + Self.pause
        let read = isReading ? reader.next() : reader.start(path)
        isReading = read == nil
        guard let read, read != last else { return false }
        last = read
        return true
    }
}
