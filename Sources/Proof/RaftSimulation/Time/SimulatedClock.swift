internal import Raft

/// The clock of one simulated machine, which runs at its own changeable rate and never goes
/// backwards.
///
/// The rates of two clocks never differ by more than 1 %, which is the bound that leases rely on.
struct SimulatedClock: Hashable, Sendable {
    /// The reading with which the clock started when its machine booted, in microseconds.
    let firstReading: Int64

    /// The true time at which the clock showed `reading`.
    private var anchor: TrueTime
    private var reading: Int64
    private var partsPerMillion: Int64
    private var isStopped = false

    /// The greatest permitted difference between a clock's rate and true time, in parts per
    /// million.
    ///
    /// Two clocks that drift this much in opposite directions still agree within 1 %.
    static let greatestDrift: Int64 = 4_500

    /// Creates a clock that shows `reading` at `time`, and runs `partsPerMillion` faster than true
    /// time.
    init(reading: Int64, at time: TrueTime = .zero, partsPerMillion: Int64 = 0) {
        precondition(abs(partsPerMillion) <= Self.greatestDrift, "clocks agree within 1 %")
        firstReading = reading
        anchor = time
        self.reading = reading
        self.partsPerMillion = partsPerMillion
    }

    func instant(at time: TrueTime) -> Instant {
        let elapsed = isStopped ? 0 : time - anchor
        let shown = reading + elapsed + elapsed * partsPerMillion / 1_000_000
        return Instant(microseconds: UInt64(shown))
    }

    func timeSinceBoot(at time: TrueTime) -> Duration {
        .microseconds(Int64(instant(at: time).microseconds) - firstReading)
    }

    /// Returns the first true time at which the clock shows this instant or a later one.
    func time(of instant: Instant) -> TrueTime {
        let missing = Int64(instant.microseconds) - reading
        guard missing > 0 else { return anchor }
        var elapsed = missing * 1_000_000 / (1_000_000 + partsPerMillion)
        while elapsed + elapsed * partsPerMillion / 1_000_000 < missing { elapsed += 1 }
        return anchor + elapsed
    }

    /// Stops the clock until `resume(at:)` is called, as happens in a suspended virtual machine.
    mutating func stop(at now: TrueTime) {
        reading = Int64(instant(at: now).microseconds)
        anchor = now
        isStopped = true
    }

    /// Restarts a stopped clock from the reading at which it stopped.
    mutating func resume(at now: TrueTime) {
        anchor = now
        isStopped = false
    }

    /// Changes the clock's rate from now on, without changing its current reading.
    mutating func setDrift(to partsPerMillion: Int64, at now: TrueTime) {
        precondition(abs(partsPerMillion) <= Self.greatestDrift, "clocks agree within 1 %")
        reading = Int64(instant(at: now).microseconds)
        anchor = now
        self.partsPerMillion = partsPerMillion
    }
}
