/// A count for each kind, zero by default.
struct Counts<Kind: Hashable & Sendable>: Hashable, Sendable {
    private var numbers: [Kind: Int] = [:]

    subscript(kind: Kind) -> Int {
        get { numbers[kind] ?? 0 }
        set { numbers[kind] = newValue == 0 ? nil : newValue }
    }

    mutating func add(_ other: Self) { numbers.merge(other.numbers, uniquingKeysWith: +) }

    /// For example `crash=2,loss=7`.
    var text: String { numbers.map { "\($0)=\($1)" }.sorted().joined(separator: ",") }

    /// Takes the counts of a ``text``, and returns whether it could read all of it.
    mutating func read(_ text: Substring, _ kind: (String) -> Kind?) -> Bool {
        text.split(separator: ",").allSatisfy { pair in
            let words = pair.split(separator: "=").map(String.init)
            guard words.count == 2, let kind = kind(words[0]), let count = Int(words[1]) else {
                return false
            }
            self[kind] = count
            return true
        }
    }
}

// A histogram of durations in whole milliseconds.
extension Counts<Int> {
    /// The duration that a share of all, from 0 to 1, does not exceed; `nil` if there is none.
    func quantile(_ share: Double) -> Int? {
        var left = Int((Double(numbers.values.reduce(0, +)) * share).rounded(.up))
        return numbers.keys.sorted().first { milliseconds in
            left -= self[milliseconds]
            return left <= 0
        }
    }

    /// For example `median 61 ms, 99 % within 110 ms, worst 140 ms`.
    var summary: String {
        guard let median = quantile(0.5), let most = quantile(0.99), let worst = quantile(1) else {
            return "never needed"
        }
        return "median \(median) ms, 99 % within \(most) ms, worst \(worst) ms"
    }
}
