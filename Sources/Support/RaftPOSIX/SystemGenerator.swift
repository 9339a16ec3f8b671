import CRaftSystem

/// A random number generator that gets its numbers from the kernel.
///
/// It replaces the standard library's system generator, which is an empty value and
/// therefore has no address as a local variable. The thread sanitizer occasionally crashes when
/// generic code passes such a value on.
package struct SystemGenerator: RandomNumberGenerator, Sendable {
    private var last: UInt64 = 0

    package init() {}

    package mutating func next() -> UInt64 {
        if unsafe !csystem_random(&last) { last = UInt64.random(in: .min ... .max) }
        return last
    }
}
