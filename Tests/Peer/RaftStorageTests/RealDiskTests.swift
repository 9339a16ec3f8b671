import FoundationEssentials
import RaftPOSIX
import Raft
import RaftStorage
import Testing

@Suite("A real disk")
final class RealDiskTests {
    private let root = FileManager.default.temporaryDirectory
        .appending(path: "raft-storage-tests-\(UInt64.random(in: 0...UInt64.max))").path

    private var directory: String { "\(root)/raft-data/demo/0" }

    deinit { try? FileManager.default.removeItem(atPath: root) }

    init() throws {
        try FileManager.default.createDirectory(atPath: root, withIntermediateDirectories: true)
    }

    @Test("missing directories are created, and saved state is read back")
    func readBack() throws {
        var memory = SavedState()
        for durableChange in script {
            var storage = try openStorage(directory)
            #expect(SavedState(storage) == memory)
            try storage.save(durableChange)
            memory = memory.steps(of: durableChange)[1]
        }
        let storage = try openStorage(directory)
        #expect(SavedState(storage) == memory)
        #expect(storage.repairs == [])
    }

    @Test(
        "the log file preallocates space after large records, so later records do not make it grow")
    func largeRecords() throws {
        let entries = (1...200).map { (index: UInt64) in
            LogEntry(
                term: Term(1), index: LogIndex(index), command: Array(repeating: 7, count: 430))
        }
        var capacities: Set<Int> = []
        for part in [entries[..<1], entries[1..<99], entries[99..<100], entries[100...]] {
            var storage = try openStorage(directory)
            let found = storage.log.entries
            #expect(found == Array(entries[..<part.startIndex]))
            let change = LogChange(start: entries[part.startIndex].index, entries: Array(part))
            try storage.save(DurableChange(state: nil, log: change))
            let size = try LocalFileSystem().status(of: "\(directory)/log")?.size
            let capacity = storage.logCapacity
            let repairs = storage.repairs
            #expect(size == capacity)
            #expect(repairs == [])
            capacities.insert(capacity)
        }
        #expect(capacities.count == 2, "the file grows once")
        #expect(try openStorage(directory).log.entries == entries)
    }

    @Test("a parent directory that cannot be flushed does not prevent a start")
    func unflushable() throws {
        #expect(try openStorage("/proc/self/root\(directory)").state == .empty)
    }

    @Test("a directory cannot be opened while it is locked")
    func locked() throws {
        do {
            let holder = try openStorage(directory)
            #expect(throws: StorageError.locked(directory: directory)) {
                try Storage.open(directory, of: owner, in: LocalFileSystem()).state
            }
            #expect(holder.state == .empty)
        }
        #expect(try openStorage(directory).state == .empty)
    }

    @Test(
        "the data directory's lock and files are opened close-on-exec, so a child process cannot inherit them"
    )
    func closedOnExec() throws {
        let storage = try openStorage(directory)
        var flags: [Int] = []
        for number in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") {
            let link = "/proc/self/fd/\(number)"
            guard let target = try? FileManager.default.destinationOfSymbolicLink(atPath: link),
                target.hasPrefix(directory)
            else { continue }
            flags.append(try flagsOfDescriptor(number))
        }
        #expect(storage.state == .empty)
        #expect(flags.count == 3)
        #expect(flags.allSatisfy { $0 & 0o2_000_000 != 0 })
    }

    private func flagsOfDescriptor(_ number: String) throws -> Int {
        let text = try String(contentsOfFile: "/proc/self/fdinfo/\(number)", encoding: .utf8)
        let line = try #require(text.split(separator: "\n").first { $0.hasPrefix("flags:") })
        return try #require(line.split(separator: "\t").last.flatMap { Int($0, radix: 8) })
    }

    @Test("only the owner can access the data directory and its files")
    func permissions() throws {
        _ = try openStorage(directory).state
        for (name, expected): (String, UInt) in [
            ("", 0o700), ("identity", 0o600), ("state", 0o600), ("log", 0o600),
        ] {
            let attributes = try FileManager.default.attributesOfItem(
                atPath: "\(directory)/\(name)")
            #expect(attributes[.posixPermissions] as? UInt == expected)
        }
    }

    @Test("opening a data directory whose path is a regular file fails with ENOTDIR")
    func notADirectory() throws {
        try Data().write(to: URL(filePath: "\(root)/file"))
        #expect(
            throws: StorageError.failed(
                SystemError(call: "open", subject: "\(root)/file", number: .notADirectory))
        ) {
            try openStorage("\(root)/file").state
        }
    }
}

/// Opens a data directory of this peer.
///
/// A child that a parallel test forks holds a copy of every lock until it calls exec. A lock that
/// was just released can therefore stay held for a moment.
func openStorage(
    _ directory: String, until end: Instant = Instant.now + .seconds(10)
) throws -> Storage {
    let failure: StorageError
    do throws(StorageError) {
        return try Storage.open(directory, of: owner, in: LocalFileSystem())
    } catch {
        failure = error
    }
    guard case .locked = failure, Instant.now < end else { throw failure }
    Poll.sleep(for: .milliseconds(1))
    return try openStorage(directory, until: end)
}
