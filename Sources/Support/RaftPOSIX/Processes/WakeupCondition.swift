import Glibc
package import Raft

/// A condition variable on which one thread sleeps until another thread wakes it.
///
/// Unlike ``WakeupPipe``, it needs no file descriptor, but the thread cannot wait for anything else
/// at the same time.
@safe package final class WakeupCondition: @unchecked Sendable {
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
    private var isWakeupPending = false

    package init() {
        var attributes = pthread_condattr_t()
        unsafe pthread_condattr_init(&attributes)
        unsafe pthread_condattr_setclock(&attributes, SystemClock.monotonic.id)
        unsafe pthread_cond_init(condition, &attributes)
        unsafe pthread_condattr_destroy(&attributes)
        unsafe pthread_mutex_init(mutex, nil)
    }

    deinit {
        unsafe pthread_cond_destroy(condition)
        unsafe pthread_mutex_destroy(mutex)
        unsafe condition.deallocate()
        unsafe mutex.deallocate()
    }

    /// Wakes the waiting thread, or makes the next wait return immediately if no thread is waiting.
    package func wake() {
        unsafe pthread_mutex_lock(mutex)
        isWakeupPending = true
        unsafe pthread_mutex_unlock(mutex)
        unsafe pthread_cond_signal(condition)
    }

    /// Blocks until ``wake()`` is called or the deadline has passed.
    ///
    /// If the deadline is `nil`, there is no time limit.
    package func wait(until deadline: Instant? = nil) {
        unsafe pthread_mutex_lock(mutex)
        defer { unsafe pthread_mutex_unlock(mutex) }
        while !isWakeupPending {
            guard let deadline else {
                unsafe pthread_cond_wait(condition, mutex)
                continue
            }
            // The system times the wait with another clock, which may run faster than
            // `Instant.now`, so check the deadline again after each wait.
            let remaining = (deadline - .now).microseconds
            guard remaining > 0 else { return }
            let end = Int(SystemClock.monotonic.nanoseconds / 1_000) + Int(remaining)
            var time = timespec(tv_sec: end / 1_000_000, tv_nsec: end % 1_000_000 * 1_000)
            unsafe pthread_cond_timedwait(condition, mutex, &time)
        }
        isWakeupPending = false
    }
}
