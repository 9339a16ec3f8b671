import CRaftSystem

/// The system's source of randomness.
///
/// The standard library's generator is an empty value, which has no address as a local variable. The
/// thread sanitizer then crashes now and then, when generic code passes it on.
package struct SystemGenerator: RandomNumberGenerator, Sendable {
    private var last: UInt64 = 0

    package init() {}

    package mutating func next() -> UInt64 {
        if unsafe !csystem_random(&last) { last = UInt64.random(in: .min ... .max) }
        return last
    }
}
