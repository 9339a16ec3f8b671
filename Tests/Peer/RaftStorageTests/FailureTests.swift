import RaftPOSIX
import Raft
import Testing

@testable import RaftStorage

@Suite("A disk that fails")
struct FailureTests {
    @Test(
        "a failure of any system call is reported in one line, with exit status 74",
        arguments: [
            ErrorNumber.inputOutput, .noSpace, .readOnlyFileSystem,
        ])
    func everyCall(number: ErrorNumber) {
        let whole = SimulatedDisk()
        _ = whole.run(script)
        for call in whole.calls.indices {
            let disk = SimulatedDisk(DiskImage(), (call, .fail(number)))
            let error = disk.run(script).error
            let name = whole.calls[call]
            guard name != "open peers" else {
                #expect(error == nil, "no promise rests on that file")
                continue
            }
            let refusal = SystemError(call: name, subject: "/simulated", number: number)
            #expect(error == .failed(refusal))
            #expect(error?.exitStatus == .diskFailed)
            #expect(error?.description.hasPrefix("\(name) /simulated: \(number); ") == true)
            #expect(error?.description.contains("\n") == false)
        }
    }

    @Test("after a failed flush, later saves fail without touching the disk")
    func final() throws {
        let made = SimulatedDisk()
        _ = try made.readBack()
        let disk = SimulatedDisk(made.image, (made.callsToOpen + 1, .fail(.inputOutput)))
        var storage = try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk))
        let failure = StorageError.failed(
            SystemError(call: "flush state", subject: "/simulated", number: .inputOutput))
        #expect(throws: failure) { try storage.save(save(.unlimited, term: 1, vote: 1)) }
        let calls = disk.calls.count
        #expect(throws: failure) { try storage.save(save(.unlimited, term: 1, vote: 1)) }
        #expect(throws: failure) { try storage.save(save(entries: [1], from: 1)) }
        #expect(disk.calls.count == calls)
        #expect(storage.state == .empty)
    }

    @Test("a peer that stopped on a full disk resumes where it left off once there is space")
    func roomAgain() throws {
        let whole = SimulatedDisk()
        let promised = whole.run(script).promised
        for call in whole.calls.indices where whole.calls[call].hasPrefix("write") {
            let disk = SimulatedDisk(DiskImage(), (call, .fail(.noSpace)))
            let first = disk.run(script)
            let rest = script.drop { promisedBefore(first, $0) }
            let later = SimulatedDisk(disk.image)
            #expect(later.run(Array(rest), after: first).error == nil)
            #expect(try SimulatedDisk(later.image).readBack() == promised)
        }
    }

    @Test("votes are still saved when the log runs out of space, and a retry loses nothing")
    func roomMeanwhile() throws {
        let whole = SimulatedDisk()
        let promised = whole.run(script).promised
        var count = 0
        for call in whole.calls.indices where whole.calls[call].hasPrefix("write log") {
            let disk = SimulatedDisk(DiskImage(), (call, .fail(.noSpace)))
            var storage: DataDirectory<SimulatedFiles>
            do {
                storage = try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: disk))
            } catch {
                continue
            }
            for change in script {
                do throws(StorageError) {
                    try storage.save(change)
                } catch {
                    let isFull = storage.isFull
                    let state = storage.state
                    #expect(isFull)
                    #expect(state == change.state ?? state)
                    let vote = DurableState(
                        term: state.term, vote: state.vote, votingRights: nil)
                    try storage.save(DurableChange(state: vote, log: nil))
                    try storage.save(DurableChange(state: promised.state, log: nil))
                    try storage.save(change)
                    count += 1
                }
                let isFull = storage.isFull
                #expect(!isFull)
            }
            #expect(SavedState(storage) == promised)
            #expect(try SimulatedDisk(disk.image).readBack() == promised)
        }
        #expect(count >= 8)
    }

    /// Whether this step of the script completed before the fault.
    private func promisedBefore(_ outcome: Outcome, _ step: DurableChange) -> Bool {
        var memory = SavedState()
        for earlier in script {
            if memory == outcome.promised, earlier == step { return false }
            memory = memory.steps(of: earlier)[1]
        }
        return true
    }

    @Test(
        "the message for a failed system call gives advice that matches the error number",
        arguments: [
            (ErrorNumber.noSpace, "make room on the disk and start again"),
            (.quotaExceeded, "make room on the disk and start again"),
            (.readOnlyFileSystem, "mount the file system for writing and start again"),
            (.accessDenied, "let this user write there and start again"),
            (.notADirectory, "name an existing directory, or one that can be created"),
            (
                .inputOutput,
                "check the disk, and start again: the next start reads back what is really there"
            ),
        ])
    func advice(number: ErrorNumber, advice: String) {
        let error = StorageError.failed(
            SystemError(call: "fdatasync", subject: "data/state", number: number))
        #expect(error.description == "fdatasync data/state: \(number); \(advice)")
    }
}

extension SimulatedDisk {
    /// How many calls it takes to open the directory as it is now.
    var callsToOpen: Int {
        let copy = SimulatedDisk(image)
        _ = copy.run([])
        return copy.calls.count
    }
}
