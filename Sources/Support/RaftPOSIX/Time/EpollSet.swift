import CRaftSystem
import Glibc

/// An epoll instance, which lets an event loop wait for many descriptors as if they were one.
///
/// ``descriptor`` is readable when any descriptor in the set is ready, so the cost of a wait does
/// not grow with the size of the set.
package struct EpollSet: ~Copyable, Sendable {
    private let ownedDescriptor: FileDescriptor

    /// The descriptor to wait on with ``Poll``, which is readable when any descriptor in the set is
    /// ready.
    package var descriptor: CInt { ownedDescriptor.rawValue }

    /// A report that one of the descriptors in the set is ready.
    package struct Event: Hashable, Sendable {
        /// The number that the caller gave the descriptor when adding it to the set.
        package let number: Int

        /// Whether a read would not block, because data is available, the stream has ended, or an
        /// error is pending.
        package let canRead: Bool
    }

    /// The kinds of readiness that the set watches a descriptor for.
    package struct Interest: OptionSet, Hashable, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        package static let reading = Interest(rawValue: 1)

        package static let writing = Interest(rawValue: 2)
    }

    /// Creates an empty set.
    ///
    /// - Throws: ``SystemError``, if this process or the machine has too many open files.
    package init() throws(SystemError) {
        ownedDescriptor = try FileDescriptor("epoll_create1") { csystem_ready_set() }
    }

    /// Adds an open descriptor to the set, with a number that identifies it in events.
    ///
    /// Closing the descriptor removes it from the set.
    package borrowing func addDescriptor(
        _ descriptor: CInt, as number: Int, for interest: Interest = .reading
    ) throws(SystemError) {
        try addOrModifyDescriptor(descriptor, as: number, isNew: true, interest)
    }

    /// Changes the kinds of readiness to watch for on a descriptor that is already in the set.
    package borrowing func changeInterest(
        _ descriptor: CInt, as number: Int, to interest: Interest
    ) throws(SystemError) {
        try addOrModifyDescriptor(descriptor, as: number, isNew: false, interest)
    }

    private borrowing func addOrModifyDescriptor(
        _ descriptor: CInt, as number: Int, isNew: Bool, _ interest: Interest
    ) throws(SystemError) {
        try systemCall("epoll_ctl") {
            csystem_ready_set_watch(
                ownedDescriptor.rawValue, descriptor, UInt64(number), isNew,
                interest.contains(.reading),
                interest.contains(.writing))
        }
    }

    /// Returns events for up to 64 ready descriptors, without blocking.
    ///
    /// If more descriptors are ready, the next call returns them.
    package borrowing func readyEvents() throws(SystemError) -> [Event] {
        var ready = Array(repeating: csystem_ready(), count: 64)
        let count = try systemCall("epoll_wait") {
            unsafe csystem_ready_set_next(ownedDescriptor.rawValue, &ready, 64)
        }
        return ready.prefix(Int(count)).map { Event(number: Int($0.number), canRead: $0.can_read) }
    }
}
