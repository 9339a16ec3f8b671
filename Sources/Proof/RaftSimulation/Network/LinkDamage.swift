internal import Raft

/// A lasting fault of one direction of a link, with all times in microseconds.
enum LinkDamage: Hashable, Sendable, CustomStringConvertible {
    case cut
    /// Datagrams wait in a queue, which grows to `delay` during the time `growth` after `start`.
    case slow(delay: Int64, start: TrueTime, growth: Int64)
    case lossy(percent: Int)
    /// The link works only for the time `uptime` at the beginning of each period.
    case intermittent(period: Int64, uptime: Int64)

    /// Draws damage that begins now, and whose times are in proportion to the election timeout.
    ///
    /// With a timeout of 3 s, a slow link takes 0.5 to 4 s, and an intermittent one works for 0.3 s
    /// of every 2 to 5 s.
    init(for timing: Timing, at now: TrueTime, using generator: inout SeededGenerator) {
        let timeout = timing.electionTimeout.lowerBound.microseconds
        switch generator.number(below: 5) {
        case 0:
            self = .slow(
                delay: generator.number(in: timeout / 6...timeout * 4 / 3), start: now,
                growth: generator.pick([0, 3_000_000, 10_000_000]))
        case 1: self = .lossy(percent: 60 + generator.number(below: 38))
        case 2:
            self = .intermittent(
                period: generator.number(in: timeout * 2 / 3...timeout * 5 / 3),
                uptime: timeout / 10)
        default: self = .cut
        }
    }

    /// Returns the extra delay of a datagram that is sent now, or `nil` if the datagram is lost.
    func delay(at now: TrueTime, using generator: inout SeededGenerator) -> Int64? {
        switch self {
        case .cut: nil
        case .slow(let delay, let start, let growth):
            now - start < growth ? delay * (now - start) / growth : delay
        case .lossy(let percent): generator.number(below: 100) < percent ? nil : 0
        case .intermittent(let period, let uptime): now.microseconds % period < uptime ? 0 : nil
        }
    }

    var longestDelay: Int64 { if case .slow(let delay, _, _) = self { delay } else { 0 } }

    var description: String {
        switch self {
        case .cut: "is cut"
        case .slow(let delay, _, let growth):
            "slows down to \(delay / 1_000) ms within \(growth / 1_000) ms"
        case .lossy(let percent): "loses \(percent) %"
        case .intermittent(let period, let uptime):
            "works for \(uptime / 1_000) of every \(period / 1_000) ms"
        }
    }
}
