internal import RaftPOSIX
internal import RaftWire

/// The file `history` in a data directory.
///
/// The other peers have the same records, so errors are ignored, and the next save tries again.
struct HistoryFile {
    private let directory: String
    /// The records that this process has written, and the file as it was afterwards.
    private var written: Set<OutageRecord> = []
    private var status: FileStatus?

    private static let name = "history"
    private static let temporaryName = "history.new"
    /// Above this size, the file is replaced by one without the outdated records.
    static let maximumBytes = 192 << 10

    init(in directory: String) { self.directory = directory }

    private var path: String { "\(directory)/\(Self.name)" }

    func read() -> SavedHistory? {
        // A pipe or a device has no size, and reading it could block the start.
        guard let status = try? LocalFileSystem().status(of: path), status.size > 0 else {
            return nil
        }
        return try? SavedHistory(FileUtilities.read(path, atMost: 2 * Self.maximumBytes))
    }

    mutating func save(_ history: SavedHistory) {
        guard let folder = try? LocalFileSystem().openDirectory(directory) else { return }
        do {
            if let status, status.size < Self.maximumBytes,
                status == (try LocalFileSystem().status(of: path)),
                !written.isDisjoint(with: history.records) || written.isEmpty,
                let file = try folder.open(Self.name)
            {
                try write(history, to: file, appendingAt: status.size)
            } else {
                try replaceFile(in: folder, with: history)
            }
            written = Set(history.records)
        } catch {
            try? folder.remove(Self.temporaryName)
        }
    }

    private mutating func write(_ history: SavedHistory, to file: some File, appendingAt end: Int)
        throws
    {
        let new = history.records.filter { !written.contains($0) }
        try file.write(history.header(), at: 0)
        try file.write(SavedHistory.lines(for: new), at: end)
        try file.flush()
        status = try file.status()
    }

    private mutating func replaceFile(in folder: some Directory, with history: SavedHistory) throws
    {
        try folder.remove(Self.temporaryName)
        let file = try folder.create(Self.temporaryName)
        try file.write(history.header() + SavedHistory.lines(for: history.records), at: 0)
        try file.flush()
        try folder.rename(Self.temporaryName, to: Self.name)
        try folder.flush()
        status = try file.status()
    }
}
