import Raft
import RaftSafetyChecker
import Testing

@Suite("Linearizability")
struct LinearizabilityTests {
    @Test(
        "a history is linearizable even if a write's response arrives long after the write took effect"
    )
    func concurrent() {
        let history: [KeyOperation] = [
            .write("a", from: 0, to: 9), .read("a", from: 1, to: 2), .read("a", from: 3, to: 4),
            .write("b", from: 3, to: 12), .read("b", from: 10, to: 11),
        ]
        #expect(Linearizability.counterexample(in: history) == nil)
    }

    @Test(
        "a stale read is reported as not linearizable, and the report omits unrelated operations")
    func staleRead() {
        let history: [KeyOperation] = [
            .write("a", from: 0, to: 1), .read("a", from: 2, to: 3), .write("b", from: 4, to: 9),
            .read("b", from: 5, to: 6), .read("a", from: 7, to: 8), .write("c", from: 20, to: 21),
        ]
        #expect(
            Linearizability.counterexample(in: history)?.map(\.description) == [
                "from 0 to 1: writes a", "from 4 on, without an answer: writes b",
                "from 5 to 6: finds b", "from 7 to 8: finds a",
            ])
    }

    @Test(
        "a history that a single copy of a key could not produce is reported as not linearizable",
        arguments: [
            // An acknowledged change is lost.
            [.write("a", from: 0, to: 1), .read(nil, from: 2, to: 3)],
            // A value comes from nowhere.
            [.write("a", from: 0, to: 1), .read("b", from: 2, to: 3)],
            // A value is read before it is written.
            [.read("a", from: 0, to: 1), .write("a", from: 2, to: 3)],
            // Two clients replace the same value.
            [
                .write("a", from: 0, to: 1), .write("b", if: .value("a"), from: 2, to: 5),
                .write("c", if: .value("a"), from: 3, to: 6),
            ],
            // A write without a response takes effect twice.
            [
                .write("a", from: 0, to: nil), .read("a", from: 1, to: 2),
                .write("b", from: 3, to: 4), .read("a", from: 5, to: 6),
            ],
            // A change is refused although its condition holds.
            [.write("a", from: 0, to: 1), .rejectedWrite(expecting: "a", from: 2, to: 3)],
            // A key that was deleted comes back.
            [
                .write("a", from: 0, to: 1), .write(nil, from: 2, to: 3),
                .read("a", from: 4, to: 5),
            ],
        ] as [[KeyOperation]])
    func wrong(history: [KeyOperation]) {
        #expect(Linearizability.counterexample(in: history) != nil)
    }

    @Test("the linearizability checker agrees with a brute-force search on 5,000 small histories")
    func everyOrder() {
        var generator = SplitMix64(seed: 27)
        var contradictions = 0
        for _ in 0..<5_000 {
            let history = randomHistory(&generator)
            let isWrong = Linearizability.counterexample(in: history) != nil
            guard isWrong == !hasOrder(history[...], nil) else {
                Issue.record("\(history)")
                return
            }
            contradictions += isWrong ? 1 : 0
        }
        #expect((1_000...4_000).contains(contradictions))
    }

    /// Returns up to six random operations on only a few values, so that many histories are
    /// borderline.
    private func randomHistory(_ generator: inout SplitMix64) -> [KeyOperation] {
        func below(_ limit: UInt64) -> Int64 { Int64(generator.next() % limit) }
        let values = [nil, "a", "b", "c"]
        return (0..<2 + below(5)).map { _ in
            let start = below(12)
            let end = start + 1 + below(8)
            let one = values[Int(below(4))]
            let other = values[Int(below(4))]
            let answer = below(3) == 0 ? nil : end
            return switch below(6) {
            case 0, 1: .read(one, from: start, to: end)
            case 2, 3: .write(one, from: start, to: answer)
            case 4: .write(one, if: .value(other), from: start, to: answer)
            default: .rejectedWrite(expecting: one, from: start, to: end)
            }
        }
    }

    /// Returns whether a history is linearizable, by trying each operation that could come first
    /// and recursing on the rest.
    private func hasOrder(_ history: ArraySlice<KeyOperation>, _ value: String?) -> Bool {
        guard let firstEnd = history.compactMap(\.end).min() else { return true }
        return history.indices.contains { index in
            let operation = history[index]
            guard operation.start <= firstEnd, operation.condition.isMet(by: value) else {
                return false
            }
            let rest = history[..<index] + history[(index + 1)...]
            guard case .value(let written) = operation.effect else { return hasOrder(rest, value) }
            return hasOrder(rest, written)
        }
    }

    @Test("a long history with hundreds of writes of unknown outcome is checked within 20 s")
    func unknownOutcomes() {
        var history: [KeyOperation] = []
        for round in 0..<3_000 as Range<Int64> {
            let time = round * 10
            let last = "\(round - 1)"
            // One write in three gets no response, and some of those writes are read.
            let isSeen = round % 9 != 0
            history.append(
                .write("\(round)", from: time, to: round % 3 == 0 ? nil : time + 25))
            if isSeen { history.append(.read("\(round)", from: time + 26, to: time + 27)) }
            history.append(
                .write("x\(round)", if: .value(last), from: time, to: nil))
        }
        let clock = ContinuousClock()
        let duration = clock.measure { #expect(Linearizability.counterexample(in: history) == nil) }
        #expect(duration < .seconds(20))
        history.append(.read("7", from: 40_000, to: 40_001))
        #expect(Linearizability.counterexample(in: history)?.count ?? .max < 6)
    }
}

extension KeyOperation.Condition {
    fileprivate func isMet(by value: String?) -> Bool {
        switch self {
        case .anything: true
        case .value(let needed): value == needed
        case .anythingBut(let refused): value != refused
        }
    }
}
