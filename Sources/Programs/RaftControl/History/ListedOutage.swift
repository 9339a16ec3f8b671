internal import Raft
internal import RaftCommandLine
internal import RaftJSON
internal import RaftVerdict
internal import RaftWire

/// An outage as `raftctl history` and the live page show it.
struct ListedOutage: Equatable {
    enum State { case over, unchecked, down }

    /// The groups into which the field `cause` of `raftctl history --json` sorts the exact reasons.
    enum Cause: String { case failed, lease, stopped, lostGuard, systemdSilent }

    var outage: Outage
    let since: EventTime
    let state: State
    var why: String
    var times: UInt64 = 1
    /// Whether the service may well be up, on machines that have not answered.
    private(set) var isUnconfirmed = false

    /// Reduces the outage to what a peer without a leader has observed.
    mutating func markUnconfirmed(seenOn machine: String) {
        isUnconfirmed = true
        why = "\(machine) still hears no leader"
    }

    /// An outage that still lasts has no upper bound.
    var lengthInWords: String {
        if isUnconfirmed { return "unknown" }
        guard state != .over, let length = outage.knownLength else { return outage.lengthInWords }
        return "\(outage.bound == .atLeast ? outage.lengthInWords : length.inWords) so far"
    }

    var whyWithState: String {
        switch state {
        case .over: why
        case .unchecked: why + "; it has started, but is not checked yet"
        case .down: why + "; it is still down"
        }
    }

    /// Writes an element of `gaps`.
    func write(to json: inout JSONWriter, clock: (EventTime) -> String) {
        json.write(clock(since), "since")
        json.write(milliseconds: outage.knownLength ?? .zero, "milliseconds")
        if let bound = outage.bound { json.write(bound == .atMost ? "atMost" : "atLeast", "is") }
        json.write(state == .over, "isOver")
        json.write(Cause(of: outage).rawValue, "cause")
        json.write(why, "why")
        if isUnconfirmed { json.write(true, "unconfirmed") }
        writeDetails(to: &json)
    }

    /// Writes the fields of the leader that has inherited this outage.
    func writeAsGapBefore(to json: inout JSONWriter, clock: (EventTime) -> String) {
        if let length = outage.knownLength {
            json.write(milliseconds: length, "noServiceBeforeMilliseconds")
            if let bound = outage.bound { json.write(bound.rawValue, "noServiceBeforeIs") }
        }
        json.write(clock(since), "noServiceSince")
        if state != .over { json.write(true, "stillDown") }
        writeDetails(to: &json)
    }

    private func writeDetails(to json: inout JSONWriter) {
        if outage.isFromFailedCheck { json.write(true, "fromFailedCheck") }
        json.write(outage.reason.cause.rawValue, "reason")
        json.write(outage.reason.peer?.number, "reasonPeer")
        if outage.wereAllPeersDown { json.write(true, "allDown") }
        if outage.lackedMajority { json.write(true, "noMajority") }
        if times > 1 { json.write(times, "times") }
    }
}

extension ListedOutage {
    init(
        _ record: OutageRecord, _ state: State, isLibrary: Bool, _ machines: MachineNames,
        _ clock: HistoryClock
    ) {
        self.init(
            outage: record.outage, since: clock.time(of: record.startDate), state: state,
            why: record.outage.explanation(isLibrary: isLibrary) {
                record.host(of: $0)?.printable ?? machines.name(of: $0)
            },
            times: record.repeats + 1)
        if state == .unchecked { outage.bound = outage.bound ?? .atMost }
        if times > 1 { why += ", \(times) times in \((record.endDate - record.startDate).inWords)" }
    }
}

extension ListedOutage.Cause {
    fileprivate init(of outage: Outage) {
        self =
            switch outage.reason.cause {
            case .failed, .start, .check, .checkTimeout, .address: .failed
            case .lease, .silent, .died: .lease
            case .lostGuard: .lostGuard
            case .systemdSilent: .systemdSilent
            case .paused where outage.isFromFailedCheck: .failed
            default: .stopped
            }
    }
}
