import CRaftSystem
import Glibc

/// The system's number for a process.
package struct ProcessID: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    /// The number, above zero.
    package let rawValue: CInt

    /// The process with this number; `nil` for 0 and below, which stand for groups.
    package init?(rawValue: CInt) {
        guard rawValue > 0 else { return nil }
        self.rawValue = rawValue
    }

    init(certain rawValue: CInt) {
        precondition(rawValue > 0, "no process has the number \(rawValue)")
        self.rawValue = rawValue
    }

    package static var current: ProcessID { ProcessID(certain: getpid()) }

    /// Whether this process has the rights of root.
    package static var isRoot: Bool { geteuid() == 0 }

    /// The name that `ps` and `top` show for it, at most 15 bytes; `nil` if there is no such
    /// process.
    package var name: String? {
        (try? WholeFile.text(of: "/proc/\(self)/comm")).map { String($0.prefix { $0 != "\n" }) }
    }

    /// Whether a process has this number, even one that has ended and is not yet reaped.
    package var exists: Bool { kill(rawValue, 0) == 0 || ErrorNumber.last == .notPermitted }

    /// Sends a signal to the process alone.
    ///
    /// - Throws: ``SystemError``; its number is ``ErrorNumber/noSuchProcess`` if there is none.
    package func send(_ signal: Signal) throws(SystemError) { try send(number: signal.rawValue) }

    /// Sends the signal with this number to the process alone, like ``send(_:)``.
    package func send(number: CInt) throws(SystemError) {
        try retrying("kill", "\(self)") { kill(rawValue, number) }
    }

    /// Sends a signal to all processes in the group that this process leads; false if there is
    /// none.
    ///
    /// The process must be a child of the caller that is not yet reaped. Otherwise another process
    /// may have its ID.
    @discardableResult
    package func sendToGroup(_ signal: Signal) -> Bool { sendToGroup(number: signal.rawValue) }

    /// Sends the signal with this number to the group, like ``sendToGroup(_:)``.
    @discardableResult
    package func sendToGroup(number: CInt) -> Bool { kill(-rawValue, number) == 0 }

    /// The leader of the group that the process is in; `nil` if there is no such process.
    package var group: ProcessID? { ProcessID(rawValue: getpgid(rawValue)) }

    /// The process that started or adopted this one; `nil` if there is no such process.
    package var parent: ProcessID? { look().flatMap { ProcessID(rawValue: $0.parent) } }

    /// The state of the process; `nil` if there is no such process.
    package var state: State? {
        look().map { State(rawValue: UInt8(bitPattern: $0.state)) ?? .other }
    }

    /// The state of a process, as far as it explains why the process does nothing.
    package enum State: UInt8, Hashable, Sendable {
        /// It waits in the kernel, and no signal reaches it.
        case waitingInKernel = 0x44
        /// A signal has stopped it.
        case stopped = 0x54
        /// A debugger has stopped it.
        case traced = 0x74
        /// It has ended, and its parent has not yet reaped it.
        case ended = 0x5A
        /// It runs, or waits for something else.
        case other = 0
    }

    private func look() -> csystem_process? {
        var found = csystem_process()
        return unsafe csystem_look_at_process(rawValue, &found) == 0 ? found : nil
    }

    package var description: String { "\(rawValue)" }
}

/// The signals that this project sends or handles, with their numbers on every Linux machine that
/// Swift supports.
package enum Signal: CInt, Hashable, Sendable, CaseIterable {
    /// The terminal is closed; for a daemon, a request to reload its configuration.
    case hangUp = 1
    /// The user pressed control-C.
    case interrupt = 2
    /// End at once; cannot be caught.
    case kill = 9
    /// Free for the program to define.
    case user1 = 10
    /// Free for the program to define.
    case user2 = 12
    /// A request to end.
    case terminate = 15
    /// A child has ended, stopped or resumed.
    case childChanged = 17
    /// Continues after ``stop``.
    case resume = 18
    /// Stops the process until ``resume``; cannot be caught.
    case stop = 19
}
