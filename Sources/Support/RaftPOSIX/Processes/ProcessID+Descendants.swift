import CRaftSystem
import Glibc

extension ProcessID {
    /// Whether the kernel lists the children of each process in `/proc`.
    ///
    /// This requires a kernel that was built with `CONFIG_PROC_CHILDREN`. Without it, ``children``
    /// and ``descendants(except:)`` have to scan all processes on the machine. The scan takes a few
    /// microseconds per process, so do anything urgent first.
    package static let areChildrenListed =
        (try? FileUtilities.text(of: "/proc/thread-self/children")) != nil

    /// The processes that this process has started or adopted, and that have not been reaped yet.
    ///
    /// A child that is being started at this moment may be missing, so check again after the listed
    /// children have ended.
    package var children: [ProcessID] {
        Self.areChildrenListed ? listedChildren : Self.childrenByParent()[self] ?? []
    }

    /// Returns all descendants of this process, with each parent before its children.
    ///
    /// The processes in `spared` are left out, together with their descendants.
    package func descendants(except spared: [ProcessID] = []) -> [ProcessID] {
        Array(DescendantSearch(below: self, except: spared).joined())
    }

    /// Kills this child process, its process group, and any of its descendants in other groups or
    /// sessions.
    ///
    /// The group is first suspended with `SIGSTOP`. Otherwise a script could go on to its next step
    /// when one of its commands is killed. The child itself is killed last, because it adopts the
    /// orphaned descendants (``LaunchConfiguration/adoptsOrphans``), and they could not be found
    /// without it.
    package func killTree() {
        sendToGroup(.stop)
        var killed: Set<ProcessID> = []
        // A killed process cannot start another one, so the search comes to an end. The limit is
        // for processes that this process is not allowed to kill.
        for _ in 0..<16 {
            let found = descendants().filter { killed.insert($0).inserted }
            if found.isEmpty { break }
            for process in found { try? process.send(.kill) }
        }
        sendToGroup(.kill)
    }

    /// Returns whether `ancestor` is an ancestor of this process.
    ///
    /// This only follows the chain of parents, so it does not have to search through other
    /// processes. The processes in `spared` and their descendants do not count as descendants.
    package func descends(from ancestor: ProcessID, except spared: [ProcessID] = []) -> Bool {
        var next = self
        // No real chain is this long. The limit protects against a chain that changes while it is
        // being followed.
        for _ in 0..<256 {
            guard !spared.contains(next), let parent = next.parent else { return false }
            if parent == ancestor { return true }
            next = parent
        }
        return false
    }

    /// The first process found to be stopped by a signal, among this process and its descendants.
    ///
    /// The value is `nil` if none is found. Descendants are included because a program is often
    /// started through another one, such as a shell.
    ///
    /// To stay cheap, the search checks at most 16 processes, and follows only the children of each
    /// process's main thread. If `/proc` does not list children, only this process is checked.
    package var firstStoppedInTree: ProcessID? {
        var unread = [self]
        for _ in 0..<16 {
            guard let next = unread.popLast() else { return nil }
            if next.state == .stopped { return next }
            if Self.areChildrenListed { unread += next.children(ofThread: "\(next)") }
        }
        return nil
    }

    /// Scans `/proc`, and returns the children of every process on the machine.
    static func childrenByParent() -> [ProcessID: [ProcessID]] {
        var children: [ProcessID: [ProcessID]] = [:]
        for process in directoryEntries("/proc").compactMap({ CInt($0).flatMap(ProcessID.init) }) {
            if let parent = process.parent { children[parent, default: []].append(process) }
        }
        return children
    }

    private var listedChildren: [ProcessID] {
        directoryEntries("/proc/\(self)/task").flatMap(children(ofThread:))
    }

    private func children(ofThread thread: String) -> [ProcessID] {
        let text = (try? FileUtilities.text(of: "/proc/\(self)/task/\(thread)/children")) ?? ""
        return text.split(separator: " ").compactMap { CInt($0).flatMap(ProcessID.init) }
    }
}

/// Lists a directory, by default without the names that begin with a dot.
///
/// The result is empty if the directory cannot be read.
func directoryEntries(_ path: String, includingHidden: Bool = false) -> [String] {
    guard let directory = unsafe opendir(path.systemString) else { return [] }
    defer { unsafe closedir(directory) }
    var names: [String] = []
    while let entry = unsafe readdir(directory) {
        let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) { pointer in
            unsafe pointer.withMemoryRebound(to: CChar.self, capacity: 256) { text in
                unsafe String(systemString: text)
            }
        }
        let isSkipped = includingHidden ? name == "." || name == ".." : name.hasPrefix(".")
        if !isSkipped { names.append(name) }
    }
    return names
}

/// Finds and reaps child processes that have ended, including adopted orphans.
package enum ChildReaper {
    /// The result of checking for a child that has ended.
    package enum ChildSearchResult: Hashable, Sendable {
        /// A child has ended in the given way, and keeps its process ID until it is reaped.
        case ended(ProcessID, ChildExit)

        /// The process has children, and none of them has ended.
        case running

        /// The process has no children.
        ///
        /// If it adopts orphans (``ThisProcess/adoptOrphans()``), it has no other descendants
        /// either, in any group or session.
        case none
    }

    /// Checks whether any child has ended, without blocking and without reaping the child.
    package static func findEndedChild() throws(SystemError) -> ChildSearchResult {
        var exit = csystem_exit()
        do throws(SystemError) {
            let child = try systemCall("waitid") { unsafe csystem_ended_child(&exit) }
            return ProcessID(rawValue: child).map { .ended($0, ChildExit(exit)) } ?? .running
        } catch let error where error.number == .noChild {
            return .none
        }
    }

    /// Reaps a child that has ended.
    package static func reap(_ id: ProcessID) {
        _ = retryingOnInterrupt { waitpid(id.rawValue, nil, WNOHANG) }
    }
}
