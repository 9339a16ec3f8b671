internal import Raft
internal import RaftServer
internal import RaftWire

// The file `history`, and the wall clocks that date its records.
extension SimulatedCluster {
    mutating func saveHistory(_ history: SavedHistory?, at index: Int) {
        guard let history, now >= peers[index].fullUntil else { return }
        do {
            peers[index].disk.history =
                try history.header() + SavedHistory.lines(for: history.records)
        } catch {
            reportViolation("its history cannot be encoded: \(error)", by: index)
        }
    }

    /// Sets a machine's wall clock, which a running peer notices at once.
    mutating func setWallClock(of index: Int, behindBy lag: Duration) {
        peers[index].wallClockLag = lag
        if peers[index].isUp { handle(.wallClock(since1970: wallClockDate(of: index)), at: index) }
    }

    /// Returns what a machine's wall clock shows, as the time since 1970.
    ///
    /// The clocks are up to a day apart, and drift with the monotonic clocks. They are correct in a
    /// run that changes the members, because a recovery derives its term from the date.
    func wallClockDate(of index: Int) -> Duration {
        let start = WallClockReading.startOf2026 - peers[index].wallClockLag
        guard settings.hasSkewedClocks, !settings.changesMachines else {
            return start + .seconds(now.microseconds / 1_000_000)
        }
        var generator = SeededGenerator(seed: settings.seed ^ UInt64(index + 1) << 48)
        let offset = generator.number(in: 0...86_400_000)
        let elapsed = peers[index].timeBeforeBoot + peers[index].clock.timeSinceBoot(at: now)
        return start + .milliseconds(offset + elapsed.milliseconds)
    }
}
