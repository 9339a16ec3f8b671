import Raft
import RaftJSON
import RaftPOSIX
import RaftWire

/// What the playground has observed, as JSON records for the page.
///
/// Each record has a time `at`, in microseconds since the start, and no two records have the same
/// time. There are four kinds:
///
/// ```json
/// {"at":10,"from":1,"to":2,"blockedBy":2,"datagram":"the datagram's text","loss":"split"}
/// {"at":11,"peer":2,"fault":null,"log":{…},"report":{"role":"follower","term":1,"timer":3900,…}}
/// {"at":12,"peer":1,"fault":"kill","log":{…},"lastReport":{"role":"leader","term":1,…}}
/// {"at":13,"experiments":{…}}
/// ```
///
/// A datagram has a `log` too if it reveals a change of its sender's log. The third kind says that a
/// peer's fault has changed, or else that the peer does not answer. ``Experiments`` describes the
/// fourth.
///
/// The timeline keeps only the latest seconds, for a page that opens late, and the seconds around
/// the latest election, for its replay.
struct Timeline {
    /// How far back the kept records go, which covers the width of the live view.
    private static let keptDuration = Duration.seconds(15)

    /// How many recent records are kept at most.
    ///
    /// A calm cluster makes about 20 in a second, but a client that writes to the store can cause
    /// thousands.
    private static let maximumRecords = 2_000

    /// How long the record of an election continues after its winner was seen, so that it includes
    /// the replies to the first heartbeats.
    private static let electionTail = Duration.milliseconds(500)

    private let start = Instant.now
    private var recent: [(time: Instant, json: String)] = []
    private var unpublished: [String] = []
    private var electionEnd = Instant.zero

    /// The records that lead up to the latest election, and those just after it.
    private(set) var electionRecords: [String] = []

    /// The latest term in which a peer was seen to lead.
    private(set) var leaderTerm = Term.zero

    var recentRecords: [String] { recent.map(\.json) }

    /// Returns the records that were added since the previous call.
    mutating func takeUnpublishedRecords() -> [String] {
        defer { unpublished = [] }
        return unpublished
    }

    /// Adds a datagram, and its sender's log if `hasChangedLog`.
    mutating func add(_ datagram: PeerDatagram, _ logs: ObservedLogs, hasChangedLog: Bool) {
        // A leader may fail before its first report, and the votes must still be among the records.
        if case .appendEntries(let request) = datagram.message { keepElection(of: request.term) }
        addRecord { json in
            json.write(datagram.sender.number, "from")
            json.write(datagram.receiver.number, "to")
            json.write(datagram.blockedBy?.number, "blockedBy")
            json.write(String(decoding: datagram.bytes, as: UTF8.self), "datagram")
            if let loss = datagram.loss { json.write(loss.rawValue, "loss") }
            if datagram.wasHeld { json.write(true, "wasHeld") }
            if hasChangedLog { logs.writeLog(of: datagram.sender, to: &json) }
        }
    }

    /// Adds the report with which a peer has just answered.
    mutating func add(_ peer: PlaygroundPeer, report: StateReport, _ logs: ObservedLogs) {
        if report.role == .leader { keepElection(of: report.term) }
        addRecord(of: peer, report, under: "report", logs)
    }

    /// Adds a peer's fault or silence.
    ///
    /// The record repeats the peer's last report. A page that has forgotten that report would
    /// otherwise mistake a restored peer's old term and vote for new ones.
    mutating func add(_ peer: PlaygroundPeer, lastReport: StateReport?, _ logs: ObservedLogs) {
        addRecord(of: peer, lastReport, under: "lastReport", logs)
    }

    mutating func addExperiments(_ writeFields: (inout JSONWriter) -> Void) {
        addRecord { $0.writeObject("experiments", writeFields) }
    }

    /// Keeps the recent records for the replay, if this term has not been seen to have a leader.
    private mutating func keepElection(of term: Term) {
        guard term > leaderTerm else { return }
        leaderTerm = term
        electionRecords = recentRecords
        electionEnd = .now + Self.electionTail
    }

    private mutating func addRecord(
        of peer: PlaygroundPeer, _ report: StateReport?, under key: String, _ logs: ObservedLogs
    ) {
        addRecord { json in
            json.write(peer.id.number, "peer")
            json.write(peer.fault?.rawValue, "fault")
            logs.writeLog(of: peer.id, to: &json)
            guard let report else { return }
            json.writeObject(key) { json in
                json.write(report.role.rawValue, "role")
                json.write(report.term.number, "term")
                json.write(report.votedFor?.number, "vote")
                json.write(report.leader?.number, "leader")
                json.write(report.holdsLease, "holdsLease")
                json.write(report.electionTimer.map { UInt64($0.milliseconds) }, "timer")
            }
        }
    }

    private mutating func addRecord(_ writeFields: (inout JSONWriter) -> Void) {
        let time = max(.now, (recent.last?.time ?? start) + .microseconds(1))
        var json = JSONWriter()
        json.write(UInt64((time - start).microseconds), "at")
        writeFields(&json)
        let record = String(decoding: json.finish(), as: UTF8.self)
        unpublished.append(record)
        recent.append((time, record))
        while recent.count > Self.maximumRecords || time - recent[0].time > Self.keptDuration {
            recent.removeFirst()
        }
        if time < electionEnd, electionRecords.count < 2 * Self.maximumRecords {
            electionRecords.append(record)
        }
    }
}
