import CRaftSystem
import Glibc

/// Many descriptors to wait for as one.
///
/// ``descriptor`` is readable when any of them is ready. So the time for a wait does not grow with
/// their number.
package struct ReadySet: ~Copyable, Sendable {
    private let owner: FileDescriptor

    /// The descriptor of the set, to wait on with ``Poll``.
    package var descriptor: CInt { owner.rawValue }

    /// A descriptor of the set that is ready.
    package struct Member: Hashable, Sendable {
        /// The number under which it was added.
        package let number: Int

        /// Whether a read does not block: there is data, or the end.
        package let canRead: Bool
    }

    /// The events to wait for.
    package struct Interest: OptionSet, Hashable, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        package static let reading = Interest(rawValue: 1)

        package static let writing = Interest(rawValue: 2)
    }

    /// An empty set.
    ///
    /// - Throws: ``SystemError``, if this process or the machine has too many open files.
    package init() throws(SystemError) {
        owner = try FileDescriptor("epoll_create1") { csystem_ready_set() }
    }

    /// Adds an open descriptor under a number; closing the descriptor removes it.
    package borrowing func add(
        _ descriptor: CInt, as number: Int, for interest: Interest = .reading
    ) throws(SystemError) {
        try watch(descriptor, as: number, isNew: true, interest)
    }

    /// Changes the events to wait for.
    package borrowing func change(
        _ descriptor: CInt, as number: Int, to interest: Interest
    ) throws(SystemError) {
        try watch(descriptor, as: number, isNew: false, interest)
    }

    private borrowing func watch(
        _ descriptor: CInt, as number: Int, isNew: Bool, _ interest: Interest
    ) throws(SystemError) {
        try retrying("epoll_ctl") {
            csystem_ready_set_watch(
                owner.rawValue, descriptor, UInt64(number), isNew, interest.contains(.reading),
                interest.contains(.writing))
        }
    }

    /// Some of the ready descriptors; the next call returns the others.
    package borrowing func next() throws(SystemError) -> [Member] {
        var ready = Array(repeating: csystem_ready(), count: 64)
        let count = try retrying("epoll_wait") {
            unsafe csystem_ready_set_next(owner.rawValue, &ready, 64)
        }
        return ready.prefix(Int(count)).map { Member(number: Int($0.number), canRead: $0.can_read) }
    }
}
