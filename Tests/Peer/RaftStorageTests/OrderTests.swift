import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("The order of system calls")
struct OrderTests {
    /// The calls needed to save these changes in an existing directory, except those that only
    /// read.
    private func calls(_ durableChange: DurableChange...) throws -> [String] {
        let made = SimulatedDisk()
        _ = try made.readBack()
        let disk = SimulatedDisk(made.image)
        #expect(disk.run(durableChange).error == nil)
        return disk.calls.dropFirst(made.callsToOpen).filter { !$0.hasPrefix("read") }
    }

    @Test("saving a vote takes one write and one flush")
    func vote() throws {
        #expect(
            try calls(save(.unlimited, term: 1, vote: 1)) == ["write state", "flush state"])
    }

    @Test("saving an unchanged state or log makes no system calls")
    func repeated() throws {
        let vote = save(.unlimited, term: 1, vote: 1)
        let once = try calls(vote)
        #expect(try calls(vote, vote, save(entries: [], from: 1)) == once)
    }

    @Test("the state file is flushed before the log file is written")
    func stateFirst() throws {
        let first = save(.unlimited, term: 1, vote: 1, entries: [1])
        let second = save(.unlimited, term: 2, vote: 1, entries: [2], from: 2)
        let later = try calls(first, second).dropFirst(calls(first).count)
        #expect(later == ["write state", "flush state", "write log", "flush log"])
    }

    @Test("the first entry converts a log of version 1")
    func firstEntryInVersion1() throws {
        let made = SimulatedDisk()
        _ = try made.readBack()
        var image = made.image
        let header = FileHeader(kind: .log, owner: owner).encoded
        image.replace("\(path)/log", with: header)
        image.replace("\(path)/state", with: StateFileFormat(owner: owner).initialContents)
        let disk = SimulatedDisk(image)
        #expect(disk.run([save(entries: [1], from: 1)]).error == nil)
        #expect(disk.calls.contains("rename log.new"))
        #expect(try SimulatedDisk(disk.image).readBack().log.last.index.number == 1)
    }

    @Test("saving a snapshot writes a new file, flushes it and renames it over the log")
    func replacedLog() throws {
        let change = save(snapshot(term: 1, index: 1, bytes: 9))
        // The snapshot's data is written separately, because joining it to the header would need a
        // copy.
        let writes = Array(repeating: "write log.new", count: 3)
        #expect(
            try calls(change) == ["create log.new"] + writes + [
                "flush log.new", "rename log.new", "flush directory", "write state", "flush state",
            ])
    }

    @Test(
        "at the first start, the identity file is written only after all other files and parent directories are flushed"
    )
    func firstStart() throws {
        let disk = SimulatedDisk()
        _ = try disk.readBack()
        let made = disk.calls.filter { !$0.hasPrefix("read") }
        #expect(
            made == [
                "mkdir", "mkdir", "mkdir", "mkdir", "mkdir",
                "open directory", "flock", "open identity", "open state",
                "create state", "write state", "flush state",
                "create log", "write log", "flush log", "flush directory",
                "open directory", "flush directory", "open directory", "flush directory",
                "open directory", "flush directory", "open directory", "flush directory",
                "create identity.new", "write identity.new", "flush identity.new",
                "rename identity.new", "open identity", "flush directory",
                "open state", "open log", "write log", "flush log", "write state", "flush state",
                "remove log.new", "open peers",
            ])
    }

    @Test(
        "the parent of an absolute or relative path is its enclosing directory",
        arguments: [
            ("/var/raft/1", "/var/raft"), ("/var//raft/", "/var"), ("/var", "/"), ("/", "/"),
            ("raft-data/demo/1", "raft-data/demo"), ("raft-data", "."), ("./raft-data", "."),
            (".", "."),
        ])
    func parents(path: String, parent: String) {
        #expect(DirectoryPath(path).parent.text == parent)
    }
}
