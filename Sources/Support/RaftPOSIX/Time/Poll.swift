import CRaftSystem
import Glibc
package import Raft

/// The state of a descriptor.
package struct Readiness: OptionSet, Hashable, Sendable {
    /// The bits of `poll(2)`.
    package let rawValue: Int16

    package init(rawValue: Int16) { self.rawValue = rawValue }

    /// A read does not block: there is data, or the end.
    package static let readable = Readiness(rawValue: Int16(POLLIN))

    /// An error is pending; for a ``UDPSocket``, its error queue is not empty.
    package static let failed = Readiness(rawValue: Int16(POLLERR))

    /// The other end of a pipe is closed.
    package static let hungUp = Readiness(rawValue: Int16(POLLHUP))
}

/// Waiting for several descriptors at once, and for a point in time.
package enum Poll {
    /// Waits until a descriptor is ready or the clock has reached the deadline.
    ///
    /// Ready descriptors are reported even if the deadline has already passed, so that a late
    /// caller takes its inputs first. Signals do not end the wait; a ``SignalPipe`` does. The wait
    /// is never too short, and about 50 µs too long on an idle machine.
    ///
    /// The wait stops while the machine sleeps. If the deadline passes meanwhile, the caller learns
    /// that only when the rest of the wait is over, or when a descriptor is ready. ``WakeTimer`` is
    /// not late in this way.
    ///
    /// - Parameters:
    ///   - descriptors: open descriptors to read from.
    ///   - output: an open descriptor to write to; the wait ends as soon as its reader is gone.
    ///   - deadline: when to stop waiting; `nil` is never.
    /// - Returns: one state for each descriptor, in their order, and the state of the output last;
    ///   all empty if the time is up.
    /// - Throws: ``SystemError``, if the system has no memory left.
    package static func wait(
        for descriptors: [CInt], hangUpOf output: CInt? = nil, until deadline: Instant?
    ) throws(SystemError) -> [Readiness] {
        var entries = descriptors.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        // The system reports a lost reader even if no events are asked for.
        if let output { entries.append(pollfd(fd: output, events: 0, revents: 0)) }
        try wait(for: &entries, until: deadline)
        return entries.map { Readiness(rawValue: $0.revents) }
    }

    package static func pause(for span: Duration) { _ = try? wait(for: [], until: .now + span) }

    /// Whether a write would not block; waits for that until the deadline.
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
            ready = try retrying("ppoll") {
                unsafe csystem_poll(&entries, count, nanoseconds(until: deadline))
            }
            // The system measures the wait with another clock, which may be faster than ours.
        } while ready == 0 && deadline.map { .now < $0 } ?? true
        let isClosed = entries.contains { $0.revents & Int16(POLLNVAL) != 0 }
        precondition(!isClosed, "waiting on a descriptor that is not open")
    }

    /// The rest of the wait, computed anew after each interruption; negative for no limit.
    private static func nanoseconds(until deadline: Instant?) -> Int64 {
        guard let deadline else { return -1 }
        let (rest, overflow) = deadline.microsecondsLeft.multipliedReportingOverflow(by: 1_000)
        return overflow ? .max : Int64(clamping: rest)
    }
}

/// The descriptors of an event loop's wait, and their states; one list serves turn after turn.
package struct PollList: Sendable {
    private var entries: [pollfd] = []

    package init() {}

    package mutating func removeAll() { entries.removeAll(keepingCapacity: true) }

    /// Adds an open descriptor to read from, if there is one.
    package mutating func add(_ descriptor: CInt?) {
        guard let descriptor else { return }
        entries.append(pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0))
    }

    /// Waits as ``Poll`` does.
    package mutating func wait(until deadline: Instant?) throws(SystemError) {
        try Poll.wait(for: &entries, until: deadline)
    }

    /// The state of a descriptor after the wait; empty if it is not in the list.
    package subscript(descriptor: CInt?) -> Readiness {
        Readiness(rawValue: entries.first { $0.fd == descriptor }?.revents ?? 0)
    }

    package func isReady(_ descriptor: CInt?) -> Bool { !self[descriptor].isEmpty }

    /// Notes that a descriptor has no error left, and whether it may still have data.
    package mutating func settle(_ descriptor: CInt, isReadable: Bool) {
        guard let index = entries.firstIndex(where: { $0.fd == descriptor }) else { return }
        entries[index].revents = isReadable ? Int16(POLLIN) : 0
    }
}

/// Something to wait on with ``Poll`` that is ready from an instant on.
///
/// Unlike the deadline of ``Poll``, it counts the time that the machine sleeps: if its own deadline
/// passes meanwhile, it is ready as soon as the machine wakes up.
package struct WakeTimer: ~Copyable {
    private let owner: FileDescriptor

    /// The descriptor to wait on with ``Poll``: readable from the deadline on.
    package var descriptor: CInt { owner.rawValue }

    /// A timer that is not set.
    ///
    /// - Throws: ``SystemError``, if this process or the machine has too many open files.
    package init() throws(SystemError) {
        owner = try FileDescriptor("timerfd_create") { csystem_timer() }
    }

    /// Sets the timer; `nil` is never.
    ///
    /// The system's timers use a clock whose rate a time service may change by 10 %. So the timer
    /// is set an eighth of the remaining time too early, and is never late for that reason. When it
    /// is ready, look at the clock, and set the timer again if necessary.
    package borrowing func set(to deadline: Instant?) {
        let result = csystem_set_timer(descriptor, deadline.map(Self.systemTime) ?? 0)
        precondition(result == 0, "timerfd_settime: \(ErrorNumber.last)")
    }

    /// The time of the system's clock, in nanoseconds, at which the timer has to be ready.
    static func systemTime(of deadline: Instant) -> Int64 {
        let left = deadline.microsecondsLeft
        let wait = (left - left / 8).multipliedReportingOverflow(by: 1_000)
        guard !wait.overflow else { return .max }
        let (time, overflow) = SystemClock.sinceBoot.nanoseconds
            .addingReportingOverflow(wait.partialValue)
        return overflow ? .max : Int64(clamping: time)
    }
}

extension Instant {
    /// The time until this instant; 0 if it has passed.
    fileprivate var microsecondsLeft: UInt64 { microseconds - min(self, .now).microseconds }
}
