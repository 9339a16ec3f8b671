internal import Raft

/// A random generator that gives the same numbers for the same seed, in every process.
struct SeededGenerator: RandomNumberGenerator, Hashable, Sendable {
    private var source: SplitMix64

    /// The number that the generator always returns, or `nil` if it returns pseudorandom numbers.
    private var constant: UInt64?

    init(seed: UInt64, constant: UInt64? = nil) {
        source = SplitMix64(seed: seed)
        self.constant = constant
    }

    /// A generator that always returns the same number, for starting a server in a scripted test.
    ///
    /// The number is chosen to minimize the random part of the nodes' timeouts. Because it never
    /// changes, a run does not depend on how many numbers were drawn before.
    static let constantForStarts: SeededGenerator = {
        var inStep = SplitMix64(seed: constantSeed)
        return SeededGenerator(seed: 0, constant: inStep.next())
    }()

    /// A generator that always returns the same number, for the steps of a server in a scripted
    /// test.
    ///
    /// In each step, the server draws the seed for its node from this generator.
    static let constantForSteps = SeededGenerator(seed: 0, constant: constantSeed)

    private static let constantSeed: UInt64 = 32

    mutating func next() -> UInt64 { constant ?? source.next() }

    /// Returns a random number in `0..<limit`, distributed as uniformly as 64 bits allow.
    mutating func number(below limit: Int) -> Int {
        precondition(limit > 0, "there is a number below the limit")
        return Int(next().multipliedFullWidth(by: UInt64(limit)).high)
    }

    mutating func number(in range: ClosedRange<Int64>) -> Int64 {
        range.lowerBound + Int64(number(below: Int(range.upperBound - range.lowerBound) + 1))
    }

    /// Returns `true` with a probability of one in `count`.
    mutating func oneIn(_ count: Int) -> Bool { number(below: count) == 0 }

    mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[number(below: elements.count)]
    }

    /// Returns `true` with a probability of `times` in 10,000.
    mutating func happens(inTenThousand times: Int) -> Bool {
        times > 0 && number(below: 10_000) < times
    }

    /// Returns a random number of at least `smallest` from a long-tailed distribution.
    ///
    /// The scale starts at `smallest` and is doubled up to `doublings` times, each further time
    /// with a probability of one half. The result lies between the scale and twice the scale. For
    /// example, `longTailedNumber(from: 100, doublings: 2)` is in `100...200` half of the time, and
    /// in `200...400` and `400...800` a quarter of the time each.
    ///
    /// This method avoids a logarithm, whose last bit can differ between machines.
    mutating func longTailedNumber(from smallest: Int64, doublings: Int) -> Int64 {
        let scale = smallest << Int64(min(next().trailingZeroBitCount, doublings))
        return scale + Int64(number(below: Int(scale) + 1))
    }
}
