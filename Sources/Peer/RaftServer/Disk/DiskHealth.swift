internal import Raft
internal import RaftJSON
internal import RaftWire

/// What a shell has found out about the data directory.
@usableFromInline
package enum DiskNews: Hashable, Sendable {
    /// The disk is short of room; `nil` if it no longer is.
    case room(DiskRoom?)

    /// Nothing can be saved, for this reason; the write that is under way ends when that changes.
    case unwritable(String, isReadOnly: Bool)

    case writable

    /// An inspection of the files takes as long as a write that hangs, or it has ended.
    case inspection(isLate: Bool)

    /// These files were lost, and are written anew.
    case rewritten([String])
}

/// Whether the disk is full, hangs or has lost files; each change is worth one line in the log.
struct DiskHealth: Hashable, Sendable {
    /// When the write that is under way began.
    var writingSince: Instant?

    /// Whether the disk has no room for the log.
    private(set) var isFull = false

    /// Whether a write has been under way for longer than any candidate waits for a vote.
    private(set) var isHung = false
    private var isInspectionLate = false

    /// Why nothing can be saved; `nil` if something can.
    private var obstacle: DiskFault?

    /// Until when the peer reports that it has written its files anew.
    private var rewrittenUntil: Instant?

    /// How long it reports that: long enough for an alert, and for a person to ask.
    private static let reportSpan = Duration.seconds(600)

    var isWritable: Bool { obstacle == nil }

    var fault: DiskFault? { obstacle ?? rewrittenUntil.map { _ in .rewritten } }

    /// Notes why the disk has no room; `nil` if it has.
    mutating func noteFull(_ reason: String?) -> LogLine? {
        guard isFull != (reason != nil) else { return nil }
        isFull.toggle()
        guard let reason else { return .diskHasRoom }
        // A new log file waits for a descriptor as it waits for room, but the remedy is another one.
        return reason.contains(text: "open files") ? .outOfDescriptors(reason) : .diskFull(reason)
    }

    mutating func note(_ news: DiskNews, at now: Instant) -> LogLine? {
        switch news {
        case .room: return nil
        case .inspection(let isLate):
            isInspectionLate = isLate
            return advance(to: now)
        case .unwritable(let reason, let isReadOnly):
            let old = obstacle
            obstacle = isReadOnly ? .readOnly : .unwritable
            isHung = false
            return obstacle == old ? nil : .diskUnwritable(reason)
        case .writable:
            writingSince = writingSince.map { _ in now }
            return obstacle.take().map { _ in .diskWritable }
        case .rewritten(let files):
            rewrittenUntil = now + Self.reportSpan
            return .filesRewritten(files)
        }
    }

    mutating func advance(to now: Instant) -> LogLine? {
        if let end = rewrittenUntil, now >= end { rewrittenUntil = nil }
        let isLate = isInspectionLate || now - (writingSince ?? now) >= Timing.longestTimeout
        guard isWritable, isHung != isLate else { return nil }
        isHung.toggle()
        return isHung ? .diskHung : .diskRecovered
    }
}

extension RaftServer {
    var diskFault: DiskFault? { repair == nil ? disk.fault : .damaged }

    mutating func take(_ news: DiskNews, _ turn: inout Turn) {
        if case .room(let room) = news { snapshots.room = room }
        turn.note(disk.note(news, at: turn.now))
        reportStorage(&turn)
    }

    /// Tells the node what the disk can do, so that it saves what its record asks for.
    mutating func reportStorage(_ turn: inout Turn) {
        step(.storage(repair != nil ? .damaged : disk.isWritable ? .writable : .unwritable), &turn)
    }
}
