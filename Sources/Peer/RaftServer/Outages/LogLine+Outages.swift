internal import Raft
internal import RaftWire

extension LogLine {
    static func outageEnded(_ record: OutageRecord, isLibrary: Bool) -> LogLine {
        let outage = record.outage
        let fields: [LogField?] = [
            .term(record.term), .reason(outage.reason.cause.rawValue),
            outage.reason.peer.map { .otherPeer($0) },
            outage.knownLength.map { .duration("down", $0) },
            outage.bound.map { .text("bound", $0.rawValue) },
        ]
        let length = outage.bound == .unknown ? "an unknown time" : outage.lengthInWords
        let why = outage.explanation(isLibrary: isLibrary) { record.host(of: $0) ?? "peer \($0)" }
        return LogLine(
            .info, "outageEnded", fields.compactMap(\.self),
            "the service was down for \(length): \(why)")
    }
}
