/// The random choices of a power cut, packed into one mixed-radix number.
///
/// Each number below ``total`` gives different choices, so a small set can be enumerated.
struct Choices {
    private var rest: UInt64

    /// The number of combinations of the choices so far, at most 2⁶³.
    private(set) var total: UInt64 = 1

    init(_ number: UInt64) { rest = number }

    /// Returns a number in `0..<count`.
    mutating func choose(of count: Int) -> Int {
        let count = UInt64(count)
        defer {
            rest /= count
            let (product, isTooMuch) = total.multipliedReportingOverflow(by: count)
            total = isTooMuch ? 1 << 63 : min(product, 1 << 63)
        }
        return Int(rest % count)
    }
}
