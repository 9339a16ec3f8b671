internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftText

/// A backup that is kept under a dated name, because a much smaller export is about to replace it.
///
/// Suppose that the store loses its 200 keys, and that the service then saves its cursor. The store
/// is not empty, so the next nightly export would replace the only backup with that one key.
struct PreservedBackup {
    let path: String
    let keyCount: Int

    /// Keeps the backup at `backupPath`, unless the export has at least half as many keys.
    init?(_ backupPath: String, beforeExportOf newKeyCount: Int) throws {
        guard FileUtilities.hasContentsToReplace(backupPath) else { return nil }
        let original = FileUtilities.realPath(backupPath)
        let bytes = try? FileUtilities.read(original, atMost: BackupReader.maximumFileSize)
        // The lines are not parsed, because a damaged backup is worth keeping too.
        keyCount = bytes?.lines.count { $0.contains(UInt8(ascii: "{")) } ?? 0
        guard newKeyCount * 2 < keyCount else { return nil }
        path = Self.unusedDatedPath(for: original)
        do throws(SystemError) {
            try FileUtilities.preserve(original, as: path)
        } catch {
            throw CommandError(
                "the store has fewer than half as many keys as \(backupPath.printable), which stays "
                    + "as it is, because it cannot be kept as \(path.printable): \(error.number)",
                status: .systemCallFailed)
        }
    }

    /// Returns a path with the time of the backup in UTC, such as `store.jsonl.2026-01-31T235959Z`.
    private static func unusedDatedPath(for original: String) -> String {
        let date = FileUtilities.modificationTime(of: original) ?? .zero
        // Some file systems allow no colon in a name.
        let time = WallClock.timestamp(of: date).prefix { $0 != "." }.filter { $0 != ":" }
        let dated = "\(original).\(time)Z"
        guard FileUtilities.exists(dated) else { return dated }
        return (2...).lazy.map { "\(dated).\($0)" }.first { !FileUtilities.exists($0) } ?? dated
    }
}
