import Raft
import RaftWire
import Testing

@Suite("Outages in datagrams")
struct OutagePageTests {
    private let codec = DatagramCodec(cluster: String(repeating: "c", count: 64))

    private func longRecord(_ number: UInt64) -> OutageRecord {
        let id = LeaderTime(Term(1 << 33), sequence: Limits.maximumNumber - number)
        var outage = Outage(.init(.systemdSilent, on: NodeID(1)), id: id, bound: .atLeast)
        outage.laterFailure = .init(.checkTimeout, on: NodeID(2))
        outage.length = .seconds(1_000_000)
        outage.timeWithoutMajority = outage.length
        outage.wereAllPeersDown = true
        outage.isFromFailedCheck = true
        var record = OutageRecord(
            outage, endDate: .seconds(2_000_000_000), term: id.term, leader: NodeID(3))
        record.electionCause = .leadershipTransfer
        for peer in record.namedPeers {
            record.addresses[peer] = String(repeating: "h", count: OutageRecord.maximumAddressBytes)
        }
        return record
    }

    @Test("the pages hold every outage once, also if they are short", arguments: [650, 1_100])
    func pages(bytes: Int) throws {
        var all = OutagePage(date: .seconds(2_000_000_000), time: longRecord(0).outage.id)
        all.current = longRecord(0)
        all.current?.addresses = [:]
        all.records = (1...5).map(longRecord)
        var pages: [OutagePage] = []
        while let next = pages.isEmpty ? 0 : pages.last?.next, pages.count < 9 {
            let reply = try codec.encodeOutagePage(
                all, after: next, from: NodeID(1), sequence: Limits.maximumNumber,
                maximumBytes: bytes)
            guard case .reply(.outages(let page), _, _) = try codec.decode(reply) else { break }
            pages.append(page)
        }
        #expect(pages.compactMap(\.current) == [all.current])
        #expect(pages.flatMap(\.records).map(\.outage) == all.records.map(\.outage))
        #expect(bytes < 1_000 || pages.flatMap(\.records) == all.records)
    }

    @Test(
        "a malformed update does not cost the message",
        arguments: [
            "7", "{}", #"{"leader":1,"term":1,"at":1,"ago":9007199254740991}"#,
        ])
    func malformed(update: String) throws {
        let probe = Datagram.peer(
            from: NodeID(1), to: NodeID(2), sequence: 3, .probe(Probe(term: Term(4))))
        let bytes = try Array(codec.encode(probe).dropLast()) + #","service":\#(update)}"#.utf8
        let decoded = try codec.decodeWithUpdate(bytes)
        #expect(decoded.datagram == probe && decoded.update == nil)
    }

    @Test("a leader's time keeps its order when the sequence numbers wrap")
    func wrap() {
        #expect(
            LeaderTime(Term(1), sequence: Limits.maximumNumber) < LeaderTime(Term(1), sequence: 5))
    }
}
