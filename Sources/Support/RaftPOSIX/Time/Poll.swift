import CRaftSystem
import Glibc
package import Raft

/// The events that `poll` has reported for a file descriptor.
package struct Readiness: OptionSet, Hashable, Sendable {
    /// The event bits, as in the `revents` field of `poll(2)`.
    package let rawValue: Int16

    package init(rawValue: Int16) { self.rawValue = rawValue }

    /// A read would not block, because data is available or the stream has ended.
    package static let readable = Readiness(rawValue: Int16(POLLIN))

    /// An error is pending on the descriptor.
    ///
    /// For a ``UDPSocket``, this means that its error queue is not empty.
    package static let failed = Readiness(rawValue: Int16(POLLERR))

    /// The other end of a pipe has been closed.
    package static let hungUp = Readiness(rawValue: Int16(POLLHUP))
}

/// Waits until one of several file descriptors is ready, or until a deadline.
///
/// The event loops block here when they have nothing to do. Every kind of input is therefore
/// available as a descriptor: datagrams (``UDPSocket``), signals (``SignalPipe``), the results of
/// background jobs (``WorkerThread``), the exit of a process (``ProcessExitMonitor``), and wake-ups
/// from other threads (``WakeupPipe``).
///
/// A loop that waits often uses a ``PollList`` to reuse its array of descriptors. A server with
/// many connections collects them in an ``EpollSet``, and waits for that set as a single
/// descriptor.
package enum Poll {
    /// Waits until a descriptor is ready or the deadline has been reached.
    ///
    /// Ready descriptors are reported even if the deadline has already passed, so that a caller
    /// that is running late handles its inputs before its timeouts. Signals do not end the wait,
    /// unless they arrive through a ``SignalPipe``. The wait never times out early, and on an idle
    /// machine it ends about 50 µs late.
    ///
    /// The timeout does not advance while the machine sleeps. If the deadline passes during the
    /// sleep, this method returns only when the rest of the timeout has elapsed or a descriptor is
    /// ready. Use a ``SuspendAwareTimer`` to avoid this delay.
    ///
    /// - Parameters:
    ///   - descriptors: The open descriptors to watch for input.
    ///   - output: An output descriptor, such as a pipe. The wait also ends if its reader closes
    ///     the other end.
    ///   - deadline: When to stop waiting, or `nil` to wait without a limit.
    /// - Returns: The readiness of each descriptor in order, followed by that of `output` if it was
    ///   given. All elements are empty if the wait timed out.
    /// - Throws: ``SystemError``, if the system is out of memory.
    package static func wait(
        for descriptors: [CInt], hangUpOf output: CInt? = nil, until deadline: Instant?
    ) throws(SystemError) -> [Readiness] {
        var entries = descriptors.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        // The kernel reports a lost reader even if no events are requested.
        if let output { entries.append(pollfd(fd: output, events: 0, revents: 0)) }
        try wait(for: &entries, until: deadline)
        return entries.map { Readiness(rawValue: $0.revents) }
    }

    /// Blocks the calling thread for this duration.
    package static func sleep(for duration: Duration) {
        _ = try? wait(for: [], until: .now + duration)
    }

    /// Tests a condition every 20 ms, and returns false if it does not hold before the time is up.
    package static func wait(upTo limit: Duration, _ isDone: () throws -> Bool) rethrows -> Bool {
        let deadline = Instant.now + limit
        while try !isDone() {
            guard .now < deadline else { return false }
            sleep(for: .milliseconds(20))
        }
        return true
    }

    /// Waits until a write to the descriptor would not block, and returns false if that does not
    /// happen before the deadline.
    static func isWritable(_ descriptor: CInt, until deadline: Instant?) -> Bool {
        var entries = [pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)]
        try? wait(for: &entries, until: deadline)
        return entries[0].revents & Int16(POLLOUT) != 0
    }

    fileprivate static func wait(
        for entries: inout [pollfd], until deadline: Instant?
    ) throws(SystemError) {
        let count = entries.count
        var ready: CInt
        repeat {
            ready = try systemCall("ppoll") {
                unsafe csystem_poll(&entries, count, nanoseconds(until: deadline))
            }
            // The kernel times the wait with another clock, which may run faster than
            // `Instant.now`, so wait again if the deadline has not been reached.
        } while ready == 0 && isInFuture(deadline)
        let isClosed = entries.contains { $0.revents & Int16(POLLNVAL) != 0 }
        precondition(!isClosed, "waiting on a descriptor that is not open")
    }

    /// Returns whether the deadline has not been reached yet, which is always true if it is `nil`.
    private static func isInFuture(_ deadline: Instant?) -> Bool {
        guard let deadline else { return true }
        return Instant.now < deadline
    }

    /// Returns the time until the deadline in nanoseconds, or −1 if there is no deadline.
    ///
    /// The timeout is computed again after each interruption, so that signals do not extend the
    /// wait.
    private static func nanoseconds(until deadline: Instant?) -> Int64 {
        guard let deadline else { return -1 }
        let (rest, overflow) = deadline.microsecondsLeft.multipliedReportingOverflow(by: 1_000)
        return overflow ? .max : Int64(clamping: rest)
    }
}

/// The descriptors that an event loop waits for, and their readiness after the wait.
///
/// The loop reuses the same list in every iteration.
package struct PollList: Sendable {
    private var entries: [pollfd] = []

    package init() {}

    package mutating func removeAll() { entries.removeAll(keepingCapacity: true) }

    /// Adds an open descriptor to watch for input, and does nothing if the descriptor is `nil`.
    package mutating func add(_ descriptor: CInt?) {
        guard let descriptor else { return }
        entries.append(pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0))
    }

    /// Waits until a descriptor in the list is ready or the deadline has been reached, in the same
    /// way as ``Poll``.
    package mutating func wait(until deadline: Instant?) throws(SystemError) {
        try Poll.wait(for: &entries, until: deadline)
    }

    /// The readiness of a descriptor after the last wait, which is empty if the descriptor is not
    /// in the list.
    package subscript(descriptor: CInt?) -> Readiness {
        Readiness(rawValue: entries.first { $0.fd == descriptor }?.revents ?? 0)
    }

    package func isReady(_ descriptor: CInt?) -> Bool { !self[descriptor].isEmpty }

    /// Clears the poll result of a descriptor, after the caller has handled its events.
    ///
    /// Pass true for `isReadable` if the descriptor may still have data, so that it stays marked as
    /// readable. The error flag is cleared in either case.
    package mutating func resetReadiness(of descriptor: CInt, isReadable: Bool) {
        guard let index = entries.firstIndex(where: { $0.fd == descriptor }) else { return }
        entries[index].revents = isReadable ? Int16(POLLIN) : 0
    }
}

/// A timer that can be waited on with ``Poll``, and that keeps counting while the machine sleeps.
///
/// If its deadline passes during the sleep, the timer fires as soon as the machine wakes up. The
/// timeout of ``Poll`` itself would be late in that case.
package struct SuspendAwareTimer: ~Copyable {
    private let ownedDescriptor: FileDescriptor

    /// The descriptor to wait on with ``Poll``, which is readable once the timer has fired.
    package var descriptor: CInt { ownedDescriptor.rawValue }

    /// Creates a timer that is not set.
    ///
    /// - Throws: ``SystemError``, if this process or the machine has too many open files.
    package init() throws(SystemError) {
        ownedDescriptor = try FileDescriptor("timerfd_create") { csystem_timer() }
    }

    /// Sets the timer to fire no later than the deadline, or stops it if the deadline is `nil`.
    ///
    /// The timer may fire early. When it fires, check `Instant.now`, and set the timer again if
    /// necessary.
    ///
    /// A time service may slow down the clock of the kernel's timers by 10%. To make up for that,
    /// the timer is set early by an eighth of the remaining time. For example, with 800 ms to go it
    /// is set to 700 ms, which takes 778 ms on the slow clock.
    package borrowing func set(to deadline: Instant?) {
        let result = csystem_set_timer(descriptor, deadline.map(Self.bootClockNanoseconds) ?? 0)
        precondition(result == 0, "timerfd_settime: \(ErrorNumber.last)")
    }

    /// Returns the reading of `CLOCK_BOOTTIME`, in nanoseconds, at which the timer must fire for
    /// this deadline.
    static func bootClockNanoseconds(for deadline: Instant) -> Int64 {
        let remaining = deadline.microsecondsLeft
        let wait = (remaining - remaining / 8).multipliedReportingOverflow(by: 1_000)
        guard !wait.overflow else { return .max }
        let (time, overflow) = SystemClock.sinceBoot.nanoseconds
            .addingReportingOverflow(wait.partialValue)
        return overflow ? .max : Int64(clamping: time)
    }
}

extension Instant {
    /// The number of microseconds from now until this instant, or 0 if the instant has passed.
    fileprivate var microsecondsLeft: UInt64 { microseconds - min(self, .now).microseconds }
}
