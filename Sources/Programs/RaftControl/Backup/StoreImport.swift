internal import Raft
internal import RaftJSON
internal import RaftStore

/// Writes the keys and values of a backup into the store, for `raftctl import`.
struct StoreImport {
    let lines: [BackupLine]

    /// Whether to replace a key that already exists with a different value.
    ///
    /// If this is false, such a key is an error.
    var overwrites = false

    /// Writes the new and changed keys to the store in batches, and returns how many were written.
    ///
    /// An import can fail halfway, so its error says how many keys were already written. Without
    /// that, an error from the store would suggest that nothing was changed.
    func write(to store: any StoreAccess) throws -> Int {
        var written = 0
        do {
            var rest = Self.batches(of: try linesToWrite(to: store))[...]
            while let batch = rest.popFirst() {
                let conditions = batch.map { StoreCondition($0.key, .revision(.zero)) }
                do {
                    _ = try store.change(
                        if: overwrites ? [] : conditions,
                        batch.map { .put($0.key, value: $0.value) })
                    written += batch.count
                } catch let problem as StoreProblem where problem.kind == .conflict {
                    // Another client has written one of the keys in the meantime, so compare with
                    // the store again.
                    rest = Self.batches(of: try linesToWrite(to: store))[...]
                }
            }
        } catch var problem as StoreProblem where written > 0 {
            problem.message +=
                "; the import is incomplete: it has written \(written) of \(lines.count) keys, and "
                + "can be repeated"
            throw problem
        }
        return written
    }

    /// Returns the backup's lines that are new or differ from the store, in the order in which to
    /// write them.
    ///
    /// Lines that shrink a value come first, so that the store does not fill up halfway through the
    /// import.
    ///
    /// - Throws: `StoreProblem` if the backup does not fit in the store, or if it would change an
    ///   existing key although `overwrites` is false.
    private func linesToWrite(to store: any StoreAccess) throws -> [BackupLine] {
        let present = try store.listKeys(withPrefix: "", hasValues: true).elements
        let existing = Dictionary(uniqueKeysWithValues: present.map { ($0.key, $0) })
        let differing = lines.filter { existing[$0.key]?.value != $0.value }
        if !overwrites, let element = differing.lazy.compactMap({ existing[$0.key] }).first {
            throw StoreProblem(
                .conflict,
                "the key \("\(element.key)".quoted) has another value; replace it with --overwrite, "
                    + "or leave it out", key: element.key, revision: element.revision)
        }
        func bytesAdded(_ line: BackupLine) -> Int { line.cost - (existing[line.key]?.cost ?? 0) }
        try Self.checkStoreHasRoom(for: differing.map(bytesAdded).reduce(0, +), existing: present)
        return differing.filter { bytesAdded($0) < 0 } + differing.filter { bytesAdded($0) >= 0 }
    }

    /// Throws if the store cannot grow by `bytes` in addition to the keys that it already has.
    private static func checkStoreHasRoom(for bytes: Int, existing present: [StoreListing.Element])
        throws
    {
        let room = StoreLimits.storeBytes - present.map(\.cost).reduce(0, +)
        guard bytes > room else { return }
        throw StoreProblem(
            .full,
            "the file needs \(bytes) more bytes, and the store is full after \(room); delete some "
                + "keys first", limit: StoreLimits.storeBytes)
    }

    /// Divides the lines into batches that each fit in one store request.
    ///
    /// In a request, a line becomes a write, and possibly a condition that the key does not exist
    /// yet. Each line is therefore counted as two operations, and the size of its key is counted
    /// twice.
    static func batches(of lines: [BackupLine]) -> [[BackupLine]] {
        var batches: [[BackupLine]] = []
        var room = 0
        for line in lines {
            let bytes = 2 * line.key.bytes.count + line.value.count
            let partsInBatch = (batches.last?.count ?? 0) * 2
            if bytes > room || partsInBatch >= StoreLimits.requestParts {
                batches.append([])
                room = StoreLimits.requestBytes
            }
            batches[batches.count - 1].append(line)
            room -= bytes
        }
        return batches
    }
}

extension StoreListing.Element {
    /// The number of bytes that this key and value count towards the store's size limit.
    fileprivate var cost: Int { StoreLimits.storageCost(of: key, value ?? []) }
}
