internal import RaftPOSIX
internal import Raft

/// The processes of the service's command that must get the stop signal one by one, because they
/// have left the command's process group.
///
/// Finding and signaling thousands of processes can take longer than the service has to stop. So
/// the work is interrupted at the guard's deadlines, and does not delay the kill.
struct StopSignalRecipients {
    private let signaledGroups: [ProcessID]
    private var search: DescendantSearch

    /// How many of the known processes have been returned or skipped.
    private var handledCount = 0

    /// Whether every recipient has been returned.
    private(set) var isComplete = false

    /// Creates the recipients from a search, leaving out the members of groups that have already
    /// got the signal.
    init(foundBy search: DescendantSearch, outside signaledGroups: [ProcessID]) {
        self.search = search
        self.signaledGroups = signaledGroups
    }

    /// All processes of the command that have been found so far, in any group.
    var knownProcesses: [ProcessID] { search.found }

    /// Returns the next process to signal, or `nil` if none is left or `deadline` has come.
    ///
    /// The search is completed first. Otherwise it would also find a program that a process starts
    /// in order to shut down, and that program would get the stop signal too.
    ///
    /// `spared` are the guard's other children, such as a health check.
    mutating func next(before deadline: Instant?, except spared: [ProcessID]) -> ProcessID? {
        while deadline.map({ Instant.now < $0 }) ?? true {
            if search.next() != nil { continue }
            isComplete = handledCount == knownProcesses.count
            if isComplete { return nil }
            let process = knownProcesses[handledCount]
            handledCount += 1
            if signaledGroups.contains(where: { $0 == process.group }) { continue }
            if process.mayDescend(from: .current, except: spared) { return process }
        }
        return nil
    }
}
