import CRaftSystem
import Glibc

extension ProcessID {
    /// Whether the system lists the children of a process.
    ///
    /// A kernel that was built without `CONFIG_PROC_CHILDREN` does not. Then every call of
    /// ``children`` and ``descendants(except:)`` looks at all processes of the machine, which takes
    /// some microseconds for each. Do urgent things before the call.
    package static let areChildrenListed =
        (try? WholeFile.text(of: "/proc/thread-self/children")) != nil

    /// The processes that this one has started or adopted and that have not yet been reaped.
    ///
    /// A process that is started at this moment may be missing. So look again after the ones that
    /// were found have ended.
    package var children: [ProcessID] {
        Self.areChildrenListed ? listedChildren : Self.childrenOfAll()[self] ?? []
    }

    /// The children of this process, their children, and so on; parents come before their children.
    ///
    /// If this process adopts orphans (``ThisProcess/adoptOrphans()``), the result includes those
    /// whose parent ends during the search. The spared processes are left out, with their descendants.
    package func descendants(except spared: [ProcessID] = []) -> [ProcessID] {
        guard !Self.areChildrenListed else {
            return descendants(except: spared) { $0.listedChildren }
        }
        var table: [ProcessID: [ProcessID]] = [:]
        return descendants(except: spared) { process in
            if process == self { table = Self.childrenOfAll() }
            return table[process] ?? []
        }
    }

    func descendants(
        except spared: [ProcessID], _ children: (ProcessID) -> [ProcessID]
    ) -> [ProcessID] {
        var found: [ProcessID] = []
        var seen = Set(spared)
        // The children of a process that ends move to this one, perhaps after its children were
        // read. So look again until there is no new one; the limit is for a command that never
        // stops starting processes.
        for _ in 0..<16 {
            var unread = children(self).filter { !seen.contains($0) }
            if unread.isEmpty { break }
            while let next = unread.popLast() {
                guard seen.insert(next).inserted else { continue }
                found.append(next)
                unread += children(next)
            }
        }
        return found
    }

    /// Kills this child, its group, and its descendants in other groups and sessions.
    ///
    /// The child dies last, because it holds the orphans (``Launch/adoptsOrphans``). Its group is
    /// stopped first, so that a script does not go on to its next step.
    package func killTree() {
        sendToGroup(.stop)
        var killed: Set<ProcessID> = []
        // A killed process starts no other. The limit is for processes that the system protects.
        for _ in 0..<16 {
            let found = descendants().filter { killed.insert($0).inserted }
            if found.isEmpty { break }
            for process in found { try? process.send(.kill) }
        }
        sendToGroup(.kill)
    }

    /// Whether the other process is an ancestor of this one; no search is needed for that.
    package func descends(from ancestor: ProcessID) -> Bool {
        var next = self
        // The limit is for a chain that changes during the search; no real one is this long.
        for _ in 0..<256 {
            guard let parent = next.parent else { return false }
            if parent == ancestor { return true }
            next = parent
        }
        return false
    }

    /// A process that a signal has stopped: this one, or one that it has started through others,
    /// such as a shell.
    ///
    /// The search is cheap. It looks at 16 processes at most, and only at those that main threads
    /// have started. If the kernel has no list of children, it looks at this process alone.
    package var firstStopped: ProcessID? {
        var unread = [self]
        for _ in 0..<16 {
            guard let next = unread.popLast() else { return nil }
            if next.state == .stopped { return next }
            if Self.areChildrenListed { unread += next.children(ofThread: "\(next)") }
        }
        return nil
    }

    /// The children of each process of the machine, found through the parent of every process.
    static func childrenOfAll() -> [ProcessID: [ProcessID]] {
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
        let text = (try? WholeFile.text(of: "/proc/\(self)/task/\(thread)/children")) ?? ""
        return text.split(separator: " ").compactMap { CInt($0).flatMap(ProcessID.init) }
    }
}

/// The names in a directory that do not begin with a dot; none if it cannot be read.
func directoryEntries(_ path: String) -> [String] {
    guard let directory = unsafe opendir(path.systemString) else { return [] }
    defer { unsafe closedir(directory) }
    var names: [String] = []
    while let entry = unsafe readdir(directory) {
        let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) { pointer in
            unsafe pointer.withMemoryRebound(to: CChar.self, capacity: 256) { text in
                unsafe String(cString: text)
            }
        }
        if !name.hasPrefix(".") { names.append(name) }
    }
    return names
}

/// All children of this process, including those that it has adopted.
package enum Children {
    /// The result of ``next()``.
    package enum Outcome: Hashable, Sendable {
        /// This child has ended in this way; it keeps its ID until it is reaped.
        case ended(ProcessID, ChildExit)

        /// There are children, and none has ended.
        case running

        /// There is no child.
        ///
        /// If this process adopts orphans (``ThisProcess/adoptOrphans()``), no descendant is left
        /// either, in whatever group or session.
        case none
    }

    /// Looks for a child that has ended, without reaping it.
    package static func next() throws(SystemError) -> Outcome {
        var exit = csystem_exit()
        do throws(SystemError) {
            let child = try retrying("waitid") { unsafe csystem_ended_child(&exit) }
            return ProcessID(rawValue: child).map { .ended($0, ChildExit(exit)) } ?? .running
        } catch let error where error.number == .noChild {
            return .none
        }
    }

    /// Reaps a child that has ended.
    package static func reap(_ id: ProcessID) {
        _ = uninterrupted { waitpid(id.rawValue, nil, WNOHANG) }
    }
}
