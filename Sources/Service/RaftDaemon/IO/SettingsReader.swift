internal import Raft
internal import RaftHost
internal import RaftPOSIX

/// Reloads the cluster file and the key file after SIGHUP, and periodically with `--watch-config`.
///
/// The files are polled instead of watched. Kubernetes updates them by replacing a symbolic link
/// higher up in their path, and a watch on the files would miss that. The reads run on a separate
/// thread, because a file system may hang.
struct SettingsReader {
    private var jobs = BackgroundJobs<SettingsFiles, SettingsFiles.Contents> { $0.read() }

    /// The contents of the files at the previous read, which are kept to detect changes.
    ///
    /// The value is `nil` without `--watch-config`.
    private var lastContents: SettingsFiles.Contents?

    /// Whether the read in progress was requested by SIGHUP, as opposed to being periodic.
    ///
    /// The value is `nil` if no read is in progress.
    private var isCurrentReadRequested: Bool?
    private var hasPendingRequest = false
    private var nextRead = Instant.zero
    private var readStart = Instant.zero

    /// The start of the last read that SIGHUP requested, from its end until its outcome is reported.
    private var unreportedRead: Instant?

    private static let pollInterval = Duration.milliseconds(500)

    /// The time at which `takeOutcome` should be called, or `nil` if no outcome is expected.
    var outcomeDeadline: Instant? { unreportedRead.map { _ in .now + .milliseconds(10) } }

    /// Creates a reader that polls the files, using `contents` as the baseline for detecting
    /// changes.
    ///
    /// If `contents` is `nil`, the files are read only on request.
    init(watching contents: SettingsFiles.Contents? = nil) { lastContents = contents }

    var descriptor: CInt? { jobs.descriptor }

    /// The time at which the next read should start.
    ///
    /// The value is `nil` if a read is in progress or none is planned.
    var deadline: Instant? {
        guard isCurrentReadRequested == nil else { return nil }
        if hasPendingRequest { return .zero }
        return lastContents == nil ? nil : nextRead
    }

    /// Requests a reload that reports both settings files even if they have not changed.
    ///
    /// A read that is already in progress does not satisfy the request.
    mutating func requestReload() { hasPendingRequest = true }

    /// Starts a background read of the settings files if one is due.
    ///
    /// - Returns: The contents of the changed files once a read has finished, and `nil` otherwise.
    mutating func advance(_ files: SettingsFiles, at now: Instant) -> SettingsFiles.Contents? {
        if isCurrentReadRequested != nil {
            return jobs.nextResult().map { finishRead($0, at: now) }
        }
        guard let deadline, now >= deadline else { return nil }
        isCurrentReadRequested = hasPendingRequest
        hasPendingRequest = false
        readStart = now
        return jobs.start(files).map { finishRead($0, at: now) }
    }

    /// Returns the outcome of a requested reload once, as soon as the server has decided.
    ///
    /// The server must have received everything that `advance` has returned.
    mutating func takeOutcome(isAccepted: Bool?) -> ReloadOutcomeFile.Outcome? {
        guard let isAccepted, let start = unreportedRead.take() else { return nil }
        return ReloadOutcomeFile.Outcome(readAt: start, isAccepted: isAccepted)
    }

    /// Records the end of a read, and returns the contents of the files that have changed.
    ///
    /// After SIGHUP, unchanged files are included too.
    private mutating func finishRead(_ read: SettingsFiles.Contents, at now: Instant)
        -> SettingsFiles.Contents
    {
        let baseline = isCurrentReadRequested == true ? nil : lastContents
        if isCurrentReadRequested == true { unreportedRead = readStart }
        isCurrentReadRequested = nil
        nextRead = now + Self.pollInterval
        if lastContents != nil { lastContents = read }
        return SettingsFiles.Contents(
            configuration: read.configuration == baseline?.configuration ? nil : read.configuration,
            keys: read.keys == baseline?.keys ? nil : read.keys)
    }
}
