internal import Raft
internal import RaftHost

/// Reads the configuration and the keys after SIGHUP, and again and again with `--watch-config`.
///
/// It reads the files by their paths, because Kubernetes replaces a symbolic link above them, which
/// no watch of a file would see. It reads on a thread, because a file system may hang.
struct SettingsReader {
    private var jobs = Jobs<SettingsFiles, SettingsFiles.Contents> { $0.read() }

    /// The contents that the peer has seen last; `nil` without `--watch-config`.
    private var last: SettingsFiles.Contents?

    /// Whether SIGHUP has asked for the read that is under way; `nil` if there is no read.
    private var isAnswering: Bool?
    private var isAsked = false
    private var nextRead = Instant.zero

    private static let pause = Duration.milliseconds(500)

    /// - Parameter contents: Those of the start, if the files are watched.
    init(watching contents: SettingsFiles.Contents? = nil) { last = contents }

    var descriptor: CInt? { jobs.descriptor }

    var deadline: Instant? {
        isAnswering != nil ? nil : isAsked ? .zero : last.map { _ in nextRead }
    }

    /// Asks for a read that begins after this call, and that reports both files even if unchanged.
    mutating func ask() { isAsked = true }

    /// Starts a read if one is due, and returns the news of a read that has ended.
    mutating func advance(_ files: SettingsFiles, at now: Instant) -> SettingsFiles.Contents? {
        if isAnswering != nil { return jobs.next().map { news(in: $0, at: now) } }
        guard let deadline, now >= deadline else { return nil }
        isAnswering = isAsked
        isAsked = false
        return jobs.start(files).map { news(in: $0, at: now) }
    }

    private mutating func news(in read: SettingsFiles.Contents, at now: Instant)
        -> SettingsFiles.Contents
    {
        let seen = isAnswering == true ? nil : last
        isAnswering = nil
        nextRead = now + Self.pause
        last = last.map { _ in read }
        return SettingsFiles.Contents(
            configuration: read.configuration == seen?.configuration ? nil : read.configuration,
            keys: read.keys == seen?.keys ? nil : read.keys)
    }
}
