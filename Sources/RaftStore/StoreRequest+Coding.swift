internal import Raft

// The format in the log: numbers are little-endian, and each text follows its length.
extension StoreRequest {
    /// The request as a command of the log.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.add(once == nil ? 0 : 1)
        if let once {
            writer.add(once.number)
            writer.add(once.since.number)
        }
        writer.add(term?.number ?? .max)
        writer.add(UInt64(conditions.count))
        for condition in conditions {
            writer.add(text: condition.key.bytes)
            let (kind, revision) = condition.expected.code
            writer.add(kind)
            writer.add(revision.number)
        }
        for change in changes {
            writer.add(text: change.key.bytes)
            switch change {
            case .put(_, let value):
                writer.add(1)
                writer.add(text: value)
            case .delete: writer.add(0)
            }
        }
        return writer.bytes
    }

    /// Decodes a command of the log; `nil` if it is no valid request, or exceeds a limit.
    package init?(_ command: [UInt8]) {
        var reader = ByteReader(command)
        var once: Once?
        switch reader.number() {
        case 0: break
        case 1:
            guard let number = reader.number(), let since = reader.number() else { return nil }
            once = Once(number: number, since: LogIndex(since))
        case _: return nil
        }
        guard let term = reader.number(), let count = reader.number() else { return nil }
        var conditions: [StoreCondition] = []
        while conditions.count < count {
            guard let condition = StoreCondition(&reader) else { return nil }
            conditions.append(condition)
        }
        var changes: [StoreChange] = []
        while !reader.isAtEnd {
            guard let change = StoreChange(&reader) else { return nil }
            changes.append(change)
        }
        self.init(
            once: once, term: term == .max ? nil : Term(term), conditions: conditions,
            changes: changes)
        guard exceededLimit == nil, repeatedKey == nil else { return nil }
    }
}

extension StoreCondition {
    fileprivate init?(_ reader: inout ByteReader) {
        guard let key = reader.text().flatMap({ StoreKey($0) }), let kind = reader.number(),
            let revision = reader.number(), let expected = Expectation(kind, LogIndex(revision))
        else { return nil }
        self.init(key, expected)
    }
}

extension StoreCondition.Expectation {
    fileprivate var code: (kind: UInt64, revision: LogIndex) {
        switch self {
        case .revision(let revision): (0, revision)
        case .present: (1, .zero)
        }
    }

    fileprivate init?(_ kind: UInt64, _ revision: LogIndex) {
        switch kind {
        case 0: self = .revision(revision)
        case 1: self = .present
        default: return nil
        }
    }
}

extension StoreChange {
    fileprivate init?(_ reader: inout ByteReader) {
        guard let key = reader.text().flatMap({ StoreKey($0) }), let kind = reader.number() else {
            return nil
        }
        switch kind {
        case 0: self = .delete(key)
        case 1:
            guard let value = reader.text() else { return nil }
            self = .put(key, value: value)
        default: return nil
        }
    }
}

/// Encodes numbers and texts, one after the other.
struct ByteWriter {
    private(set) var bytes: [UInt8] = []

    mutating func add(_ number: UInt64) {
        unsafe withUnsafeBytes(of: number.littleEndian) { unsafe bytes += $0 }
    }

    mutating func add(text: [UInt8]) {
        add(UInt64(text.count))
        bytes += text
    }
}

/// Decodes numbers and texts; `nil` if the next one is not complete.
struct ByteReader {
    private let bytes: [UInt8]
    private var position = 0

    var isAtEnd: Bool { position == bytes.count }

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    mutating func number() -> UInt64? {
        guard bytes.count - position >= 8 else { return nil }
        defer { position += 8 }
        return (0..<8).reduce(0) { $0 | UInt64(bytes[position + $1]) << (8 * $1) }
    }

    mutating func text() -> [UInt8]? {
        guard let count = number(), count <= UInt64(bytes.count - position) else { return nil }
        defer { position += Int(count) }
        return Array(bytes[position..<position + Int(count)])
    }
}
