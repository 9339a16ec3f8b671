import Raft
import RaftJSON
import RaftPOSIX
import RaftWire

/// What the playground has observed, as JSON records for the page.
///
/// Each record has a time `at`, in microseconds since the start, and no two records have the same
/// time. There are three kinds:
///
/// ```json
/// {"at":10,"from":1,"to":2,"lostAt":null,"datagram":"the datagram's text"}
/// {"at":11,"peer":2,"fault":null,"report":{"role":"follower","term":1,"timer":3900}}
/// {"at":12,"peer":1,"fault":"kill"}
/// ```
///
/// The timeline keeps only the latest seconds, for a page that opens late, and the seconds around
/// the latest election, for its replay.
struct Timeline {
    /// How far back the kept records go, which covers the width of the live view.
    private static let keptDuration = Duration.seconds(15)

    /// The most records in either list.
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

    mutating func add(_ datagram: Relay.ObservedDatagram) {
        addRecord { json in
            json.write(datagram.sender.number, "from")
            json.write(datagram.receiver.number, "to")
            json.write(datagram.lostAt?.number, "lostAt")
            json.write(String(decoding: datagram.bytes, as: UTF8.self), "datagram")
        }
    }

    /// Adds a peer's fault, together with its report if it has just answered a query.
    mutating func add(_ peer: PlaygroundPeer, report: StateReport?) {
        if let report, report.role == .leader, report.term > leaderTerm {
            leaderTerm = report.term
            electionRecords = recentRecords
            electionEnd = .now + Self.electionTail
        }
        addRecord { json in
            json.write(peer.id.number, "peer")
            json.write(peer.fault?.rawValue, "fault")
            guard let report else { return }
            json.writeObject("report") { json in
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
        if time < electionEnd {
            electionRecords.append(record)
            if electionRecords.count > Self.maximumRecords { electionRecords.removeFirst() }
        }
    }
}
