internal import Raft
internal import RaftJSON
internal import RaftStore

/// Writes the lines of a backup into the store.
struct StoreImport {
    let lines: [BackupLine]

    /// Whether a key with another value is replaced; otherwise it is an error.
    var overwrites = false

    /// Writes the keys that differ, in several requests, and returns their number.
    ///
    /// Other store errors mean that nothing changed, so an error here says how many were written.
    func write(to store: any StoreAccess) throws -> Int {
        var written = 0
        do {
            var rest = Self.batches(of: try differences(from: store))[...]
            while let batch = rest.popFirst() {
                let conditions = batch.map { StoreCondition($0.key, .revision(.zero)) }
                do {
                    _ = try store.change(
                        if: overwrites ? [] : conditions,
                        batch.map { .put($0.key, value: $0.value) })
                    written += batch.count
                } catch let problem as StoreProblem where problem.kind == .conflict {
                    // Another client has written one of the keys meanwhile.
                    rest = Self.batches(of: try differences(from: store))[...]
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

    /// The lines to write, if they all fit; those that make room come first.
    private func differences(from store: any StoreAccess) throws -> [BackupLine] {
        let present = try store.listing(of: "", hasValues: true).elements
        let found = Dictionary(uniqueKeysWithValues: present.map { ($0.key, $0) })
        let differing = lines.filter { found[$0.key]?.value != $0.value }
        if !overwrites, let element = differing.lazy.compactMap({ found[$0.key] }).first {
            throw StoreProblem(
                .conflict,
                "the key \("\(element.key)".quoted) has another value; replace it with --overwrite, "
                    + "or leave it out", key: element.key, revision: element.revision)
        }
        func growth(_ line: BackupLine) -> Int { line.cost - (found[line.key]?.cost ?? 0) }
        try Self.checkRoom(for: differing.map(growth).reduce(0, +), beside: present)
        return differing.filter { growth($0) < 0 } + differing.filter { growth($0) >= 0 }
    }

    private static func checkRoom(for bytes: Int, beside present: [StoreListing.Element]) throws {
        let room = StoreLimits.storeBytes - present.map(\.cost).reduce(0, +)
        guard bytes > room else { return }
        throw StoreProblem(
            .full,
            "the file needs \(bytes) more bytes, and the store is full after \(room); delete some "
                + "keys first", limit: StoreLimits.storeBytes)
    }

    /// Divides the lines into requests within the limits: each line takes a condition and a change.
    static func batches(of lines: [BackupLine]) -> [[BackupLine]] {
        var batches: [[BackupLine]] = []
        var room = 0
        for line in lines {
            let bytes = 2 * line.key.bytes.count + line.value.count
            if bytes > room || (batches.last?.count ?? 0) * 2 >= StoreLimits.requestParts {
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
    fileprivate var cost: Int { StoreLimits.cost(of: key, value ?? []) }
}
