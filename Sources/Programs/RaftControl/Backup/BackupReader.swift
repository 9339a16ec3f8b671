internal import RaftCommandLine
internal import RaftStore

/// Parses and validates a backup for `raftctl import` as its bytes arrive.
///
/// Reading fails as soon as the keys exceed the store's size limit, so the reader never holds more
/// data than a store can.
struct BackupReader {
    /// The maximum size of a backup in bytes, which is many times the size of a full store.
    ///
    /// The limit makes sure that reading an endless stream comes to an end.
    static let maximumFileSize = 1 << 26

    /// The name of the file as it appears in error messages.
    private let name: String

    private var reader = LineReader()
    private var lines: [BackupLine] = []
    /// The keys read so far, for detecting duplicates.
    private var keys: Set<StoreKey> = []
    private var bytesRead = 0

    /// The number of bytes that the lines so far would count towards the store's size limit.
    private var cost = 0

    init(of path: String) { name = path == "-" ? "standard input" : path.printable }

    /// Parses the next chunk of the file.
    ///
    /// - Throws: An error that describes the first problem and gives its line number.
    mutating func parseChunk(_ bytes: [UInt8]) throws(StoreProblem) {
        bytesRead += bytes.count
        guard bytesRead <= Self.maximumFileSize else {
            throw StoreProblem(
                .tooLarge, "\(name): the file is longer than \(Self.maximumFileSize >> 20) MiB")
        }
        for line in try splitIntoLines(bytes) { try parseAndAdd(line) }
    }

    /// Parses the rest of the input at the end of the file, and returns all lines.
    ///
    /// - Throws: An error if the last line is invalid, or if the file has fewer keys than were
    ///   exported.
    mutating func finishParsing() throws(StoreProblem) -> [BackupLine] {
        for line in try splitIntoLines(nil) { try parseAndAdd(line) }
        // Count the lines of each export separately, because several exports may have been
        // concatenated, and lines may have been added by hand.
        let counts = lines.compactMap(\.exportedKeys)
        let found = Dictionary(counts.map { ($0, UInt64(1)) }, uniquingKeysWith: +)
        guard let count = counts.first(where: { found[$0, default: 0] < $0 }) else { return lines }
        throw StoreProblem(
            .badRequest,
            "\(name): the file is cut: it has \(found[count, default: 0]) of the \(count) keys that "
                + "were exported; to import a part on purpose, pass it through "
                + "jq -c 'del(.\(BackupLine.countField))'")
    }

    /// Feeds a chunk of the file to the line reader, and returns the completed lines.
    ///
    /// Pass `nil` at the end of the file.
    private mutating func splitIntoLines(_ bytes: [UInt8]?) throws(StoreProblem) -> [LineReader
        .Line]
    {
        do throws(LineReader.ReadError) {
            return try reader.consume(bytes)
        } catch {
            switch error {
            case .lineTooLong(let number):
                throw StoreProblem(
                    .tooLarge,
                    "\(name), line \(number): the line is longer than any key and value; import "
                        + "takes one object on each line")
            case .utf32:
                throw StoreProblem(.badRequest, "\(name): the file is not UTF-8: save it as UTF-8")
            case .compressed:
                throw StoreProblem(.badRequest, "\(name): the file is compressed: unpack it first")
            }
        }
    }

    /// Parses one line and keeps it, unless its key is a duplicate or would overflow the store.
    private mutating func parseAndAdd(_ text: LineReader.Line) throws(StoreProblem) {
        var location: String { "\(name), line \(text.number)" }
        let line: BackupLine
        do throws(BackupLine.ParseError) {
            line = try BackupLine(text)
        } catch {
            var problem = error.problem
            problem.message =
                "\(location)\(error.column.map { ", column \($0)" } ?? ""): \(problem)"
            throw problem
        }
        guard keys.insert(line.key).inserted else {
            throw StoreProblem(.badRequest, "\(location): the key comes twice", key: line.key)
        }
        cost += line.cost
        guard cost <= StoreLimits.storeBytes else {
            throw StoreProblem(
                .full,
                "\(location): the keys up to here need more than the \(StoreLimits.storeBytes) bytes "
                    + "of a full store; nothing was written", limit: StoreLimits.storeBytes)
        }
        lines.append(line)
    }
}
