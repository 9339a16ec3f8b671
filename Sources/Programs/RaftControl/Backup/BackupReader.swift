internal import RaftCommandLine
internal import RaftStore
internal import RaftText

/// Parses and validates a backup for `raftctl import`.
///
/// Parsing fails as soon as the keys exceed the store's size limit.
struct BackupReader {
    /// The maximum size of a backup in bytes, which is many times the size of a full store.
    ///
    /// The limit makes sure that reading an endless stream comes to an end.
    static let maximumFileSize = 1 << 26

    /// The maximum length of a line in bytes.
    ///
    /// The longest key and value together take 0.4 MiB if every byte is escaped.
    private static let maximumLineLength = 1 << 20

    /// The first bytes of a gzip, zstd, xz, bzip2 and zip file.
    private static let signatures: [[UInt8]] = [
        [0x1F, 0x8B], [0x28, 0xB5, 0x2F, 0xFD], [0xFD, 0x37, 0x7A, 0x58], Array("BZh".utf8),
        Array("PK\u{3}\u{4}".utf8),
    ]

    /// The name of the file as it appears in error messages.
    private let name: String

    private(set) var lines: [BackupLine] = []
    /// The keys read so far, for detecting duplicates.
    private var keys: Set<StoreKey> = []

    /// The number of bytes that the lines so far would count towards the store's size limit.
    private var cost = 0

    /// Parses the bytes of a file, and skips its blank lines.
    ///
    /// - Throws: An error that describes the first problem and gives its line number.
    init(_ bytes: [UInt8], of path: String) throws(StoreProblem) {
        name = path == "-" ? "standard input" : path.printable
        guard !Self.signatures.contains(where: { bytes.starts(with: $0) }) else {
            throw StoreProblem(.badRequest, "\(name): the file is compressed: unpack it first")
        }
        guard bytes.count <= Self.maximumFileSize else {
            throw StoreProblem(
                .tooLarge, "\(name): the file is longer than \(Self.maximumFileSize >> 20) MiB")
        }
        guard let text = bytes.decodedText else {
            throw StoreProblem(
                .badRequest, "\(name): the file was cut short, or is not UTF-8: save it as UTF-8")
        }
        for (number, line) in zip(1..., text.lines) where !line.isEmpty {
            // Any line may have a byte-order mark, because files may have been concatenated.
            let content = Array(line).withoutByteOrderMark
            if content.allSatisfy(\.isBlank) { continue }
            try parseAndAdd(content, number: number, hasTerminator: line.endIndex < text.count)
        }
        try throwIfCut()
    }

    /// Throws if the file has fewer keys than were exported.
    private func throwIfCut() throws(StoreProblem) {
        // Count the lines of each export separately, because several exports may have been
        // concatenated, and lines may have been added by hand.
        let counts = lines.compactMap(\.exportedKeys)
        let found = Dictionary(counts.map { ($0, UInt64(1)) }, uniquingKeysWith: +)
        guard let count = counts.first(where: { found[$0, default: 0] < $0 }) else { return }
        throw StoreProblem(
            .badRequest,
            "\(name): the file is cut: it has \(found[count, default: 0]) of the \(count) keys that "
                + "were exported; to import a part on purpose, pass it through "
                + "jq -c 'del(.\(BackupLine.countField))'")
    }

    /// Parses one line and keeps it, unless its key is a duplicate or would overflow the store.
    private mutating func parseAndAdd(
        _ text: [UInt8], number: Int, hasTerminator: Bool
    ) throws(StoreProblem) {
        var location: String { "\(name), line \(number)" }
        guard text.count <= Self.maximumLineLength else {
            throw StoreProblem(
                .tooLarge,
                "\(location): the line is longer than \(Self.maximumLineLength >> 20) MiB; import takes "
                    + "one object on each line")
        }
        let line: BackupLine
        do throws(BackupLine.ParseError) {
            line = try BackupLine(text, hasTerminator: hasTerminator)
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
