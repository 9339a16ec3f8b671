internal import Raft
internal import RaftWire

/// The state reports that a peer has sent shortened, and whose pieces clients may still fetch.
struct LongReportCache: Hashable, Sendable {
    private struct Entry: Hashable {
        let id: UInt64
        let payload: [UInt8]
        let hasCheckOutput: Bool
        let expiry: Instant
    }

    /// The reports, oldest first.
    private var entries: [Entry] = []

    /// The most reports that are kept.
    ///
    /// Two clients that poll 100 times a second each add 200 reports a second. A distant client then
    /// still has more than a second to fetch its own.
    private static let capacity = 256

    private static let lifetime = Duration.seconds(5)

    /// Keeps a report under `firstID` or the next free number, unless it exceeds the limit.
    mutating func add(_ report: StateReport, firstID: UInt64, at now: Instant) -> LongReport? {
        guard let payload = report.payload, payload.count <= LongReport.maximumBytes else {
            return nil
        }
        entries.removeAll { $0.expiry <= now }
        if entries.count == Self.capacity { entries.removeFirst() }
        var id = firstID
        while entries.contains(where: { $0.id == id }) { id += 1 }
        entries.append(
            Entry(
                id: id, payload: payload, hasCheckOutput: report.command?.hasCheckOutput == true,
                expiry: now + Self.lifetime))
        return LongReport(id: id, totalBytes: payload.count)
    }

    /// Returns a piece of a report.
    ///
    /// An id can be guessed, so each query needs its own right to the output of a health check.
    func piece(of id: UInt64, from offset: Int, _ access: CheckOutputAccess, at now: Instant)
        -> StatePiece
    {
        guard let entry = entries.last(where: { $0.id == id }), now < entry.expiry,
            access == .granted || !entry.hasCheckOutput,
            offset < entry.payload.count, offset.isMultiple(of: LongReport.pieceBytes)
        else { return .gone }
        return .piece(PayloadPiece(of: entry.payload, at: offset, in: LongReport.pieceBytes))
    }
}
