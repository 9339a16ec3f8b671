internal import Raft
internal import RaftWire

/// A change in the state of the data directory, which the host process reports to the server.
@usableFromInline
package enum DiskEvent: Hashable, Sendable {
    /// The disk is running low on space.
    ///
    /// `nil` means that it has enough space again.
    case lowSpace(LowDiskSpace?)

    /// Nothing can be saved, for the given reason.
    ///
    /// A write that is in progress does not end until the directory is writable again.
    case unwritable(String, isReadOnly: Bool)

    /// The data directory can be written again.
    case writable

    /// Reports whether the periodic check of the data files is hanging.
    ///
    /// `isLate` is true when the check has taken so long that the disk counts as hung, and false
    /// when that check has finally ended.
    case inspection(isLate: Bool)

    /// These data files had disappeared, and the host has written them again.
    case rewritten([String])
}

/// Tracks whether the disk is full, hung or unwritable, or has lost files.
///
/// Each method that changes this state returns a log line for the change, or `nil` if there is
/// nothing to log.
struct DiskHealth: Hashable, Sendable {
    /// When the current write began.
    ///
    /// The value is `nil` if no write is in progress.
    var writeStartTime: Instant?

    /// Whether the disk has no space left for the Raft log.
    private(set) var isFull = false

    /// Whether a write, or a check of the data files, has been running for longer than the longest
    /// possible election timeout.
    private(set) var isHung = false
    private var isInspectionLate = false

    /// Why nothing can be saved.
    ///
    /// The value is `nil` if the data directory is writable.
    private var writeFault: DiskFault?

    /// When the peer stops reporting that it had to rewrite lost data files.
    ///
    /// The value is `nil` if there is no such report.
    private var rewriteReportEnd: Instant?

    /// How long rewritten files are reported as a fault.
    ///
    /// This leaves time for an alert to fire, and for a person to look at the peer's state.
    private static let rewriteReportDuration = Duration.seconds(600)

    var isWritable: Bool { writeFault == nil }

    var fault: DiskFault? { writeFault ?? rewriteReportEnd.map { _ in .rewritten } }

    /// Records that the disk is full for the given reason, or that it has space again if `reason`
    /// is `nil`.
    mutating func setFull(_ reason: String?, isOutOfDescriptors: Bool) -> LogLine? {
        guard isFull != (reason != nil) else { return nil }
        isFull.toggle()
        guard let reason else { return .diskHasRoom }
        // Running out of file descriptors blocks a new log file just as a full disk does, but the
        // operator needs different advice.
        return isOutOfDescriptors ? .outOfDescriptors(reason) : .diskFull(reason)
    }

    mutating func handle(_ event: DiskEvent, at now: Instant) -> LogLine? {
        switch event {
        case .lowSpace: return nil
        case .inspection(let isLate):
            isInspectionLate = isLate
            return updateTimeBasedFaults(at: now)
        case .unwritable(let reason, let isReadOnly):
            let old = writeFault
            writeFault = isReadOnly ? .readOnly : .unwritable
            isHung = false
            return writeFault == old ? nil : .diskUnwritable(reason)
        case .writable:
            writeStartTime = writeStartTime.map { _ in now }
            return writeFault.take().map { _ in .diskWritable }
        case .rewritten(let files):
            rewriteReportEnd = now + Self.rewriteReportDuration
            return .filesRewritten(files)
        }
    }

    /// Updates the state that depends only on time: whether the disk is hung, and whether rewritten
    /// files are still reported.
    mutating func updateTimeBasedFaults(at now: Instant) -> LogLine? {
        if let end = rewriteReportEnd, now >= end { rewriteReportEnd = nil }
        let writeDuration = now - (writeStartTime ?? now)
        let isLate = isInspectionLate || writeDuration >= Timing.longestTimeout
        guard isWritable, isHung != isLate else { return nil }
        isHung.toggle()
        return isHung ? .diskHung : .diskRecovered
    }
}

extension RaftServer {
    var diskFault: DiskFault? { repair == nil ? diskHealth.fault : .damaged }

    mutating func handleDiskEvent(_ event: DiskEvent, _ step: inout ServerStep) {
        if case .lowSpace(let lowSpace) = event { snapshotSchedule.lowSpace = lowSpace }
        step.log(diskHealth.handle(event, at: step.now))
        updateStorageState(&step)
    }

    /// Tells the Raft node whether its storage is writable, unwritable or damaged.
    ///
    /// The node votes only while the storage is writable. Changes to its term that follow from a
    /// new membership record also wait until then.
    mutating func updateStorageState(_ step: inout ServerStep) {
        if repair != nil {
            stepNode(.storage(.damaged), &step)
        } else {
            stepNode(.storage(diskHealth.isWritable ? .writable : .unwritable), &step)
        }
    }
}
