import CRaftSystem

/// A random number generator that gets its numbers from the kernel.
///
/// Use it instead of the standard library's generator, which occasionally crashes the thread
/// sanitizer. That generator has size zero, so a local variable of its type has no address. The
/// crash happens when generic code passes such a variable on.
package struct SystemGenerator: RandomNumberGenerator, Sendable {
    private var last: UInt64 = 0

    package init() {}

    package mutating func next() -> UInt64 {
        if unsafe !csystem_random(&last) { last = UInt64.random(in: .min ... .max) }
        return last
    }
}
