internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftStore

extension Command {
    static let `import` = Command(
        syntax: CommandSyntax(
            "import", "write keys from a file into the cluster's store",
            explanation: """
                Writes the keys and values that raftctl export printed, with new revisions. It skips keys that
                have the same value, so an interrupted import can be repeated. If a key has another
                value, it exits with 1: delete the key first.

                FILE may be a hyphen for standard input.
                """,
            flags: [.term, .unfenced], operands: [.init("FILE")],
            examples: ["raftctl import store.jsonl"])
    ) { context in
        let path = context.arguments.operands[0]
        let content: [UInt8]
        do {
            content =
                try path == "-"
                ? context.standardInput(atMost: StoreImport.longestFile)
                : WholeFile.read(path, atMost: StoreImport.longestFile + 1)
        } catch let error as SystemError {
            throw StoreProblem(.badRequest, "cannot read \(path.printable): \(error.number)")
        }
        let entries = try StoreImport.entries(in: content, of: path)
        try StoreImport.write(entries, to: context.store())
        return .done
    }
}

/// Writes the keys and values of a file into the store.
enum StoreImport {
    /// One line of the file.
    struct Entry: Hashable {
        let key: StoreKey
        let value: [UInt8]
    }

    /// The most bytes that a file may have: many times the size of a full store.
    static let longestFile = 1 << 26

    /// Parses the lines of a file; the error names the first invalid one.
    static func entries(in content: [UInt8], of path: String) throws -> [Entry] {
        guard content.count <= longestFile else {
            throw StoreProblem(
                .tooLarge, "\(path.printable): the file is longer than \(longestFile >> 20) MiB")
        }
        var keys: Set<StoreKey> = []
        return try content.split(separator: 0x0A, omittingEmptySubsequences: false).enumerated()
            .compactMap { index, line in
                guard line.contains(where: { ![0x20, 0x09, 0x0D].contains($0) }) else { return nil }
                let place = "\(path.printable), line \(index + 1)"
                guard let object = try? JSONParser.value(of: Array(line)),
                    let name = object["key"]?.text, let value = object.storedValue
                else {
                    throw StoreProblem(.badRequest, #"\#(place): expected {"key":"…","value":"…"}"#)
                }
                let key = try Self.key(name, of: value, at: place)
                guard keys.insert(key).inserted else {
                    throw StoreProblem(.badRequest, "\(place): the key comes twice", key: key)
                }
                return Entry(key: key, value: value)
            }
    }

    /// The key of a line, if it and its value are within the limits.
    private static func key(_ name: String, of value: [UInt8], at place: String) throws -> StoreKey
    {
        do throws(StoreProblem) {
            let key = try StoreKey(checking: Array(name.utf8))
            let request = StoreRequest(term: nil, changes: [.put(key, value: value)])
            if let problem = request.problem { throw problem }
            return key
        } catch {
            throw StoreProblem(error.kind, "\(place): \(error.message)", limit: error.limit)
        }
    }

    /// Writes the entries that are missing, in several requests.
    ///
    /// Other store errors mean that nothing changed, so an error here says how many were written.
    static func write(_ entries: [Entry], to store: any StoreAccess) throws {
        var written = 0
        do {
            var rest = Self.batches(of: try missing(entries, in: store))[...]
            while let batch = rest.popFirst() {
                do {
                    _ = try store.change(
                        if: batch.map { StoreCondition($0.key, .revision(.zero)) },
                        batch.map { .put($0.key, value: $0.value) })
                    written += batch.count
                } catch let problem as StoreProblem where problem.kind == .conflict {
                    // Another client has written one of the keys meanwhile.
                    rest = Self.batches(of: try missing(entries, in: store))[...]
                }
            }
        } catch var problem as StoreProblem where written > 0 {
            problem.message +=
                "; the import is incomplete: it has written \(written) of \(entries.count) keys, and "
                + "can be repeated"
            throw problem
        }
    }

    /// The entries whose keys are not there; a key with another value is an error.
    private static func missing(_ entries: [Entry], in store: any StoreAccess) throws -> [Entry] {
        let listing = try store.listing(of: "", hasValues: true)
        let found = Dictionary(uniqueKeysWithValues: listing.elements.map { ($0.key, $0) })
        return try entries.filter { entry in
            guard let element = found[entry.key] else { return true }
            guard element.value == entry.value else {
                throw StoreProblem(
                    .conflict,
                    "the key \("\(entry.key)".quoted) has another value; delete it first, or leave it out",
                    key: entry.key, revision: element.revision)
            }
            return false
        }
    }

    /// Divides the entries into requests within the limits: each entry takes a condition and a
    /// change.
    static func batches(of entries: [Entry]) -> [[Entry]] {
        var batches: [[Entry]] = []
        var room = 0
        for entry in entries {
            let bytes = 2 * entry.key.bytes.count + entry.value.count
            if bytes > room || (batches.last?.count ?? 0) * 2 >= StoreLimits.requestParts {
                batches.append([])
                room = StoreLimits.requestBytes
            }
            batches[batches.count - 1].append(entry)
            room -= bytes
        }
        return batches
    }
}
