internal import RaftCommandLine
internal import RaftStore

/// Checks a file for `import` as its bytes arrive, and so never holds more than a store can.
struct BackupReader {
    /// The most bytes that a file may have, so that an endless one ends: many times a full store.
    static let longestFile = 1 << 26

    /// The file's name in errors.
    private let name: String

    private var reader = LineReader()
    private var lines: [BackupLine] = []
    private var keys: Set<StoreKey> = []
    private var (bytesRead, cost) = (0, 0)

    init(of path: String) { name = path == "-" ? "standard input" : path.printable }

    /// Takes the next bytes of the file.
    ///
    /// - Throws: The first mistake, with its line.
    mutating func take(_ bytes: [UInt8]) throws(StoreProblem) {
        bytesRead += bytes.count
        guard bytesRead <= Self.longestFile else {
            throw StoreProblem(
                .tooLarge, "\(name): the file is longer than \(Self.longestFile >> 20) MiB")
        }
        for line in try split(bytes) { try add(line) }
    }

    /// Ends the file, and returns its lines.
    ///
    /// - Throws: A mistake in the last line, or that lines of an export are missing.
    mutating func finish() throws(StoreProblem) -> [BackupLine] {
        for line in try split(nil) { try add(line) }
        // Several exports may have been joined, and lines may have been added by hand.
        let counts = lines.compactMap(\.exportedKeys)
        let found = Dictionary(counts.map { ($0, UInt64(1)) }, uniquingKeysWith: +)
        guard let count = counts.first(where: { found[$0, default: 0] < $0 }) else { return lines }
        throw StoreProblem(
            .badRequest,
            "\(name): the file is cut: it has \(found[count, default: 0]) of the \(count) keys that "
                + "were exported; to import a part on purpose, pass it through "
                + "jq -c 'del(.\(BackupLine.countField))'")
    }

    private mutating func split(_ bytes: [UInt8]?) throws(StoreProblem) -> [LineReader.Line] {
        do throws(LineReader.Failure) {
            return try reader.take(bytes)
        } catch {
            switch error {
            case .longLine(let number):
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

    private mutating func add(_ text: LineReader.Line) throws(StoreProblem) {
        var place: String { "\(name), line \(text.number)" }
        let line: BackupLine
        do throws(BackupLine.Mistake) {
            line = try BackupLine(text)
        } catch {
            var problem = error.problem
            problem.message = "\(place)\(error.column.map { ", column \($0)" } ?? ""): \(problem)"
            throw problem
        }
        guard keys.insert(line.key).inserted else {
            throw StoreProblem(.badRequest, "\(place): the key comes twice", key: line.key)
        }
        cost += line.cost
        guard cost <= StoreLimits.storeBytes else {
            throw StoreProblem(
                .full,
                "\(place): the keys up to here need more than the \(StoreLimits.storeBytes) bytes "
                    + "of a full store; nothing was written", limit: StoreLimits.storeBytes)
        }
        lines.append(line)
    }
}
