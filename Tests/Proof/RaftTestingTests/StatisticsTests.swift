import RaftCommandLine
import RaftTesting
import Testing

@Suite("Statistics of measured durations")
struct StatisticsTests {
    private static let hundred = DurationSample((1...100).shuffled().map { .milliseconds($0) })

    @Test(
        "the nth percentile is the shortest duration that n percent of the samples do not exceed",
        arguments: [(1, 1), (50, 50), (90, 90), (99, 99), (100, 100)])
    func percentiles(percent: Int, milliseconds: Int) {
        #expect(Self.hundred.percentile(percent) == .milliseconds(milliseconds))
    }

    @Test("a percentile of a small sample is always one of the sampled durations")
    func smallSample() {
        let sample = DurationSample([.milliseconds(30), .milliseconds(10), .milliseconds(20)])
        #expect(sample.median == .milliseconds(20))
        #expect(sample.percentile(33) == .milliseconds(10))
        #expect(sample.percentile(34) == .milliseconds(20))
        #expect(sample.percentile(99) == .milliseconds(30))
        #expect(sample.minimum == .milliseconds(10))
        #expect(sample.maximum == .milliseconds(30))
    }

    @Test(
        "a histogram picks the smallest round bucket width that fits the row limit"
    )
    func rows() {
        let histogram = Histogram(Self.hundred, rows: 12)
        #expect(histogram.width == .milliseconds(10))
        #expect(histogram.start == .zero)
        #expect(histogram.counts == [9, 10, 10, 10, 10, 10, 10, 10, 10, 10, 1])
        #expect(Histogram(Self.hundred, rows: 10).width == .milliseconds(20))
    }

    @Test("a histogram begins at the bucket that holds the shortest duration")
    func start() {
        let histogram = Histogram(
            DurationSample([.microseconds(1_234), .microseconds(1_236)]), rows: 2)
        #expect(histogram.width == .microseconds(2))
        #expect(histogram.start == .microseconds(1_234))
        #expect(histogram.counts == [1, 1])
    }

    @Test("a histogram of identical durations has a single bucket")
    func oneRow() {
        #expect(Histogram(DurationSample([.milliseconds(5), .milliseconds(5)])).counts == [2])
        #expect(Histogram(DurationSample([.zero])).counts == [1])
    }

    @Test(
        "a histogram's longest bar fills the width, and a bucket with a single sample is still visible"
    )
    func bars() {
        let durations = [Duration](repeating: .milliseconds(10), count: 999) + [.milliseconds(12)]
        let lines = Histogram(DurationSample(durations), rows: 3).chartLines(columns: 34)
        #expect(lines[0] == "      10.0 ms  ██████████ 999")
        #expect(lines.last == "      12.0 ms  █ 1")
    }

    @Test(
        "a duration is printed in milliseconds, rounded to one decimal place",
        arguments: [(0, "0.0"), (49, "0.0"), (50, "0.1"), (61_349, "61.3"), (1_000_000, "1000.0")])
    func milliseconds(microseconds: Int, text: String) {
        #expect(Duration.microseconds(microseconds).inMilliseconds == text)
    }
}
