/// A counter for each value of `Kind`, all of which start at zero.
struct Counts<Kind: Hashable & Sendable>: Hashable, Sendable {
    private var numbers: [Kind: Int] = [:]

    subscript(kind: Kind) -> Int {
        get { numbers[kind] ?? 0 }
        set { numbers[kind] = newValue == 0 ? nil : newValue }
    }

    mutating func add(_ other: Self) { numbers.merge(other.numbers, uniquingKeysWith: +) }

    /// The nonzero counts as text, such as `crash=2,loss=7`.
    var text: String { numbers.map { "\($0)=\($1)" }.sorted().joined(separator: ",") }

    /// Sets the counts from a string in the format of `text`, and returns whether the whole string
    /// was valid.
    mutating func parse(_ text: Substring, _ kind: (String) -> Kind?) -> Bool {
        text.split(separator: ",").allSatisfy { pair in
            let parts = pair.split(separator: "=").map(String.init)
            guard parts.count == 2, let kind = kind(parts[0]), let count = Int(parts[1]) else {
                return false
            }
            self[kind] = count
            return true
        }
    }
}

// With integer keys, the counts form a histogram of durations in whole milliseconds.
extension Counts<Int> {
    /// Returns a quantile of the recorded durations in milliseconds, or `nil` if there are none.
    ///
    /// `fraction` is between 0 and 1. For example, 0.5 gives the median.
    func quantile(_ fraction: Double) -> Int? {
        var remaining = Int((Double(numbers.values.reduce(0, +)) * fraction).rounded(.up))
        return numbers.keys.sorted().first { milliseconds in
            remaining -= self[milliseconds]
            return remaining <= 0
        }
    }

    /// A summary of the histogram, such as `median 61 ms, 99 % within 110 ms, worst 140 ms`.
    var summary: String {
        guard let median = quantile(0.5), let most = quantile(0.99), let worst = quantile(1) else {
            return "never needed"
        }
        return "median \(median) ms, 99 % within \(most) ms, worst \(worst) ms"
    }
}
